//! Builds the configuration of the default source from the `--prometheus-*` flags.

use autoscaler_promql::{ClientCertificate, SourceConfig, user_input};

use crate::args::Args;

/// Returns a configuration for `url` with the response size limit and query timeout that apply to every source.
pub(super) fn limited(url: String, args: &Args) -> SourceConfig {
    SourceConfig {
        max_answer_bytes: args.max_answer_bytes,
        query_timeout: args.query_timeout,
        ..SourceConfig::new(url)
    }
}

/// Returns the configuration of the default source, or `None` if `--prometheus-url` is not set.
pub(super) fn config(args: &Args) -> Option<SourceConfig> {
    let mut config = limited(args.prometheus_url.clone()?, args);
    config.url_setting = "the operator's PROMETHEUS_URL, or prometheus.url in the chart";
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
    let pairs = |texts: &[String]| texts.iter().flat_map(|text| user_input::pairs(text)).collect();
    config.headers = pairs(&args.prometheus_header);
    config.query_parameters = pairs(&args.prometheus_query_parameter);
    let files = pairs(&args.prometheus_header_file).into_iter();
    config.header_files = files.map(|(name, file)| (name, file.into())).collect();
    Some(config)
}
