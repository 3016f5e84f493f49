//! Nodes of real Elasticsearch or OpenSearch, with the settings and the readiness probe of `examples/elasticsearch`.

use std::fs;
use std::io;
use std::path::Path;

use serde_json::{Value, json};

use super::example::Example;
use super::{SetOptions, set};
use crate::elasticsearch::{Installed, Server};

/// Returns the example's set, with its API recorded on port 9200.
///
/// The file `bootstrap` in `directory` stands in for the example's optional `ConfigMap`. A test deletes it once the
/// cluster has formed.
pub fn elasticsearch(options: &SetOptions<'_>, directory: &Path, installed: &Installed) -> io::Result<Value> {
    let (script, bootstrap) = (directory.join("pod.sh"), directory.join("bootstrap"));
    fs::create_dir_all(directory)?;
    fs::write(&script, include_str!("../../../tools/elasticsearch/pod.sh"))?;
    fs::write(&bootstrap, format!("{}-0", options.name))?;
    let example = Example::read("elasticsearch")?;
    let mut container = example.container("containers", "elasticsearch");
    // The image turns variables into settings. `pod.sh` sets those that depend on the pod.
    let settings = container["env"]
        .as_array()
        .into_iter()
        .flatten()
        .filter_map(|variable| {
            let (name, value) = (variable["name"].as_str()?, variable["value"].as_str()?);
            let is_unknown = name.starts_with("xpack.") && installed.server == Server::OpenSearch;
            (!is_unknown && name != "discovery.seed_hosts").then(|| format!("-E{name}={value}"))
        });
    container["args"] = settings.collect();
    container["command"] = json!(["/bin/sh", script, installed.start]);
    container["env"] =
        json!([{"name": "JAVA_HOME", "value": installed.java}, {"name": "BOOTSTRAP", "value": bootstrap}]);
    container["readinessProbe"]["periodSeconds"] = json!(1);
    let mut set = set(
        options,
        &container,
        &json!({"testkit.metricautoscaler.dev/record": "9200"}),
    );
    set["spec"]["template"]["spec"]["volumes"] = json!([{"name": "run", "emptyDir": {}}]);
    set["spec"]["podManagementPolicy"] = example.management();
    Ok(set)
}
