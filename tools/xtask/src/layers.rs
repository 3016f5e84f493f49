//! Checks that the operator's modules import only the lower layers that they are allowed to.

use std::path::Path;

use anyhow::Result;

use crate::sources;

const OPERATOR: &str = "crates/operator/src";

/// Each layer, from the top down, with the lower layers that it may import. A top-level module is the layer of its name.
const LAYERS: &str = "
    controller: reconcile busy_pods report act evaluate autoscaler context profiles scrape_phases sources metrics_api workload leader admin api_server health own_metrics args clock
    reconcile: busy_pods report act evaluate membership lowering autoscaler forecasts context throttle own_metrics
    lowering: autoscaler context api_server
    busy_pods: act evaluate queueing autoscaler context workload api_server
    report: act evaluate queueing status_store autoscaler forecasts context workload api_server own_metrics
    act: evaluate queueing status_store autoscaler context workload api_server own_metrics
    evaluate: autoscaler forecasts context sources metrics_api workload api_server args
    membership: status_store autoscaler context profiles workload api_server own_metrics clock
    queueing: autoscaler context api_server
    status_store: autoscaler context api_server
    autoscaler: forecasts profiles sources metrics_api workload api_server args clock
    forecasts:
    context: throttle scrape_phases profiles member_client sources metrics_api workload api_server own_metrics args clock
    throttle:
    scrape_phases: clock
    profiles: api_server clock
    member_client:
    sources: own_metrics args
    metrics_api: workload api_server args
    workload: api_server clock
    leader: api_server health own_metrics clock
    admin: health
    api_server: own_metrics clock
    health: clock
    own_metrics: clock
    telemetry: args
    args:
    clock:
";

/// The parts of a feature's folder that belong to another layer than the rest of that folder.
const PARTS: [(&str, &str); 8] = [
    ("busy_pods::status", "report"),
    ("busy_pods::evaluate", "evaluate"),
    ("busy_pods::state", "autoscaler"),
    ("membership::reconcile", "reconcile"),
    ("membership::status", "report"),
    ("membership::state", "autoscaler"),
    ("membership::profiles", "profiles"),
    ("membership::member_client", "member_client"),
];

/// The layers that write to workloads or send credentials. They must not use `workload::pods`, which may return pods
/// that the target does not own (R10). `busy_pods` uses it, but gets the UIDs only of pods that the target controls.
const WRITERS: [&str; 2] = ["act", "membership"];
const PODS: &str = "workload::pods";

fn layers() -> impl Iterator<Item = (&'static str, Vec<&'static str>)> {
    let rows = LAYERS.lines().filter_map(|line| line.split_once(':'));
    rows.map(|(module, allowed)| (module.trim(), allowed.split_whitespace().collect()))
}

/// Returns a message for each import that is not allowed. Test code may import anything.
pub(crate) fn violations(root: &Path) -> Result<Vec<String>> {
    let (folder, mut found) = (root.join(OPERATOR), Vec::new());
    for file in sources::files(&folder)? {
        let path = file.strip_prefix(&folder)?.to_string_lossy();
        if !path.contains("tests") && path != "fixtures.rs" {
            let source = sources::read(&file)?;
            let describe = |other| format!("{OPERATOR}/{path} may not import `{other}`: see tools/xtask/src/layers.rs");
            found.extend(forbidden(&path, &source).into_iter().map(describe));
        }
    }
    Ok(found)
}

fn forbidden<'a>(path: &str, source: &'a str) -> Vec<&'a str> {
    let module = path.trim_end_matches(".rs").replace('/', "::");
    let own = layer_of(&module);
    let (_, allowed) = layers().find(|(layer, _)| *layer == own).unwrap_or_default();
    let lines = source.lines().take_while(|line| *line != "mod tests {");
    let mut code = lines.filter(|line| !line.trim_start().starts_with("//"));
    let paths = code.clone().flat_map(|line| line.split("crate::").skip(1));
    let imported = paths.map(|path| {
        if WRITERS.contains(&own) && path.starts_with(PODS) {
            return PODS;
        }
        layer_of(path)
    });
    let mut found: Vec<&str> = imported
        .filter(|layer| *layer != own && !allowed.contains(layer))
        .collect();
    // A relative path to another part of the feature would hide the layer of that part.
    if let Some((top, rest)) = module.split_once("::") {
        let to_top = "super::".repeat(rest.split("::").count());
        if is_feature(top) && code.any(|line| line.contains(&to_top)) {
            found.push("super");
        }
    }
    found
}

/// Returns the layer of a path from the crate's root. A grouped import of several layers, such as `crate::{a, b}`, does
/// not yield a layer's name, so it is rejected.
fn layer_of(path: &str) -> &str {
    if let Some((_, layer)) = PARTS.iter().find(|(part, _)| path.starts_with(part)) {
        return layer;
    }
    match path.split_once("::{") {
        Some((top, _)) if is_feature(top) => path,
        _ => path.split([':', ';', ')']).next().unwrap_or_default(),
    }
}

fn is_feature(module: &str) -> bool {
    PARTS.iter().any(|(part, _)| part.split("::").next() == Some(module))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_allowed_import_points_to_a_lower_layer() {
        let modules: Vec<_> = layers().map(|(module, _)| module).collect();
        for (place, (module, allowed)) in layers().enumerate() {
            assert!(
                allowed.iter().all(|other| modules[place + 1..].contains(other)),
                "{module}"
            );
        }
    }

    #[test]
    fn evaluate_and_membership_may_not_import_each_other() {
        let source = "//! crate::run\nuse crate::evaluate::read;\nuse crate::membership;\nmod tests {\nuse crate::run;";
        assert_eq!(forbidden("evaluate/observe.rs", source), ["membership"]);
        assert_eq!(forbidden("membership.rs", source), ["evaluate"]);
        let source = "use crate::membership::state::Intent;\nuse crate::membership::status;";
        assert_eq!(forbidden("busy_pods/evaluate.rs", source), ["report"]);
        assert_eq!(forbidden("membership/steps/driver.rs", source), ["report"]);
        assert_eq!(forbidden("membership/state.rs", "use super::steps;"), ["super"]);
        let grouped = forbidden("membership/steps.rs", "use crate::membership::{state, status};");
        assert_eq!(grouped, ["membership::{state, status};"]);
    }

    #[test]
    fn r10_modules_that_scale_or_drain_must_not_import_the_pod_data_used_for_metrics() {
        let source = "use crate::workload::pods::OwnPod;\nuse crate::workload::scale_target::Shape;";
        assert_eq!(forbidden("membership/steps/member_check.rs", source), [PODS]);
        assert_eq!(forbidden("act.rs", source), [PODS]);
        assert_eq!(forbidden("evaluate/read.rs", source), [""; 0]);
    }
}
