//! The built-in profiles, embedded from the files in `config/profiles`.

use std::sync::LazyLock;

use autoscaler_api::profile::Workload;
use serde_json::Value;

use crate::profile::Compiled;

/// The names of the built-in profiles.
pub const BUILT_IN: [&str; 5] = ["vernemq", "etcd", "rabbitmq", "elasticsearch", "opensearch"];

static COMPILED: LazyLock<[Compiled; 5]> = LazyLock::new(|| {
    let elasticsearch = compiled(include_str!("../../../config/profiles/elasticsearch.yaml"));
    [
        compiled(include_str!("../../../config/profiles/vernemq.yaml")),
        compiled(include_str!("../../../config/profiles/etcd.yaml")),
        compiled(include_str!("../../../config/profiles/rabbitmq.yaml")),
        elasticsearch.clone(),
        elasticsearch,
    ]
});

/// Returns the built-in profile with this name, if there is one.
pub fn built_in(name: &str) -> Option<Compiled> {
    let at = BUILT_IN.iter().position(|built_in| *built_in == name)?;
    COMPILED.get(at).cloned()
}

/// Returns the name of the built-in profile without which a scale-down of this workload would lose data (M25).
pub fn built_in_for(workload: &Workload) -> Option<&'static str> {
    let profiles = BUILT_IN.into_iter().zip(&*COMPILED);
    let names = profiles.filter_map(|(name, profile)| profile.spec().is_needed_by(workload).then_some(name));
    // Several names share a profile, so prefer the one that is named like the image.
    names.min_by_key(|name| !workload.images.iter().any(|image| image == name))
}

fn compiled(file: &str) -> Compiled {
    let mut object: Value = serde_saphyr::from_str(file).expect("a shipped profile is YAML");
    let spec = serde_json::from_value(object["spec"].take()).expect("a shipped profile has a valid spec");
    Compiled::compile(&spec).expect("a shipped profile compiles")
}
