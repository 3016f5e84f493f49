//! The source that the flags describe.

use autoscaler_promql::{ClientCertificate, SourceConfig, typed};

use crate::args::Args;

/// A source at this URL, with the limits that the flags give every source.
pub(super) fn limited(url: String, args: &Args) -> SourceConfig {
    SourceConfig {
        max_answer_bytes: args.max_answer_bytes,
        query_timeout: args.query_timeout,
        ..SourceConfig::new(url)
    }
}

/// None if no URL is given.
pub(super) fn config(args: &Args) -> Option<SourceConfig> {
    let mut config = limited(args.prometheus_url.clone()?, args);
    config.bearer_token_file.clone_from(&args.prometheus_bearer_token_file);
    config.certificate_authority_file.clone_from(&args.prometheus_ca_file);
    config.client_certificate = args
        .prometheus_client_certificate_file
        .clone()
        .zip(args.prometheus_client_key_file.clone())
        .map(|(certificate_file, key_file)| ClientCertificate {
            certificate_file,
            key_file,
        });
    let pairs = |texts: &[String]| texts.iter().flat_map(|text| typed::pairs(text)).collect();
    config.headers = pairs(&args.prometheus_header);
    config.query_parameters = pairs(&args.prometheus_query_parameter);
    let files = pairs(&args.prometheus_header_file).into_iter();
    config.header_files = files.map(|(name, file)| (name, file.into())).collect();
    Some(config)
}
