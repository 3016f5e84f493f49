//! Real-world HPA manifests from `../shared/corpus/hpa`, with only `apiVersion` and `kind` changed.
//!
//! For each accepted manifest, the operator and the HPA controller decide once under a high load and once under a low
//! load, with the same pods and readings. Both get a test StatefulSet as the target, and stabilization windows of 0.
//! `tests/apiserver/suites/side_by_side` compares the windows.

use std::collections::BTreeMap;
use std::fs;

use autoscaler_api::KIND;
use autoscaler_core::Quantity;
use autoscaler_testkit::metrics_api::{Answer, Measured, MetricRequest, Subject};
use autoscaler_testkit::wait::eventually_slowly;
use kube::api::DeleteParams;
use serde_json::{Value, json};

use crate::scaling::hpa::pod_usage;
use crate::shared::repository;
use crate::test_env::{DEADLINE, TestEnv};

const HPA: &str = "HorizontalPodAutoscaler";
const OLD_NAMES: [&str; 4] = [
    "targetCPUUtilizationPercentage",
    "targetAverageUtilization",
    "targetAverageValue",
    "metricName",
];

#[tokio::test]
#[ignore = "needs ../shared: make test-shared"]
async fn operator_decides_like_the_hpa_controller_on_real_hpa_manifests() {
    let directory = repository().join("../shared/corpus/hpa");
    let files = fs::read_dir(&directory).unwrap_or_else(|error| panic!("{}: {error}", directory.display()));
    let env = TestEnv::with_metrics_apis("corpus").await;
    let (mut accepted, mut rejected) = (BTreeMap::new(), BTreeMap::new());
    for path in files.map(|file| file.unwrap().path()) {
        for (number, pasted) in pasted(&fs::read_to_string(&path).unwrap()).into_iter().enumerate() {
            let name = format!("hpa{}-{number}", path.file_stem().unwrap().display());
            match env.typed("apply --dry-run=server -f -", &pasted.to_string()).await {
                Ok(_) => drop(accepted.insert(name, pasted["spec"].clone())),
                Err(why) => drop(rejected.insert(name, (pasted["spec"].to_string(), why))),
            }
        }
    }
    for (name, (spec, why)) in &rejected {
        println!("{name} rejected: {}", why.trim());
        // A manifest without `maxReplicas` is not a valid HPA either.
        if spec.contains("maxReplicas") {
            assert!(OLD_NAMES.iter().any(|old| spec.contains(old)), "{name}: {why}");
            // The error must show the replacement, which always has a `target`.
            assert!(why.contains("target: {"), "{name}: {why}");
        }
    }
    for (name, spec) in &accepted {
        assert!(
            !OLD_NAMES.iter().any(|old| spec.to_string().contains(old)),
            "{name} has lost a field"
        );
    }
    // The loads are percentages of each target. They are chosen so that no product is a whole number, which the HPA
    // might round differently.
    let changes = Box::pin(compare(&accepted, 173)).await + Box::pin(compare(&accepted, 37)).await;
    println!(
        "{} accepted, {} rejected, {changes} replica changes equal to the HPA's",
        accepted.len(),
        rejected.len()
    );
    assert!(changes > accepted.len());
}

/// Converts the HPAs in a YAML file to `MetricAutoscaler` objects without a namespace.
fn pasted(text: &str) -> Vec<Value> {
    let options = serde_saphyr::options! { duplicate_keys: serde_saphyr::DuplicateKeyPolicy::LastWins };
    let documents: Vec<Value> = serde_saphyr::from_multiple_with_options(text, options).unwrap();
    let objects = documents
        .into_iter()
        .flat_map(|document| document["items"].as_array().cloned().unwrap_or(vec![document]));
    let paste = |mut object: Value| {
        (object["apiVersion"], object["kind"]) = (json!("metricautoscaler.dev/v1beta1"), json!(KIND));
        object["metadata"].as_object_mut().unwrap().remove("namespace");
        object
    };
    objects.filter(|object| object["kind"] == HPA).map(paste).collect()
}

/// One HPA of the corpus, with its initial replica count and its load as a percentage of the targets.
#[derive(Clone)]
struct Case {
    name: String,
    spec: Value,
    replicas: u32,
    percent: i128,
}

/// Asserts that the operator and the HPA controller choose the same replica counts at `percent` of each target. Returns
/// how many of those counts differ from the initial ones.
async fn compare(specs: &BTreeMap<String, Value>, percent: i128) -> usize {
    let env = TestEnv::with_metrics_apis("twins").await;
    let cases: Vec<Case> = specs
        .iter()
        .map(|(name, spec)| Case::new(name, spec, percent))
        .collect();
    let served = cases.clone();
    env.serve(move |asked| answer(&served, asked));
    for case in &cases {
        env.create_set_with_requests(&case.name, case.replicas, &case.containers())
            .await;
    }
    let operator = env.operator().await;
    let mut ours = Vec::new();
    for case in &cases {
        env.wait_replicas("StatefulSet", &case.name, case.replicas).await;
    }
    for Case { name, spec, .. } in &cases {
        let mut spec = spec.clone();
        (spec["mode"], spec["intervalSeconds"]) = (json!("DryRun"), json!(5));
        env.create(&env.beta("StatefulSet", name, spec)).await;
    }
    for Case { name, .. } in &cases {
        let decided = env.wait_status(name, "every metric is read", |status| {
            let are_read = status.current_metrics.iter().all(|metric| metric.reading == "Fresh");
            status.desired_replicas.filter(|_| are_read)
        });
        ours.push(u32::try_from(decided.await).unwrap());
    }
    drop(operator);
    let theirs = decided_by_the_controller(&env, &cases).await;
    for ((case, ours), theirs) in cases.iter().zip(&ours).zip(&theirs) {
        println!(
            "{} at {percent} %: from {}, the operator chose {ours} and the HPA {theirs}",
            case.name, case.replicas
        );
    }
    assert_eq!(ours, theirs);
    cases
        .iter()
        .zip(ours)
        .filter(|(case, ours)| case.replicas != *ours)
        .count()
}

/// Returns the first replica count that the HPA controller writes for each case, or the initial count if it writes
/// none.
async fn decided_by_the_controller(env: &TestEnv, cases: &[Case]) -> Vec<u32> {
    for Case { name, spec, .. } in cases {
        let metadata = json!({"name": name, "namespace": env.namespace});
        env.create(
            &json!({"apiVersion": "autoscaling/v2", "kind": HPA, "metadata": metadata, "spec": spec}).to_string(),
        )
        .await;
    }
    let api = env.api(HPA);
    for Case { name, .. } in cases {
        eventually_slowly(&format!("the HPA {name} has decided"), DEADLINE, || async {
            let status = api.get(name).await.unwrap().data["status"].to_string();
            (status.contains("ValidMetricFound") && !status.contains("Failed"))
                .then_some(())
                .ok_or(status)
        })
        .await;
        api.delete(name, &DeleteParams::default()).await.unwrap();
    }
    let mut writes = env.audit_log().since(env.began).unwrap();
    writes.retain(|request| request.namespace == env.namespace && request.code == 200);
    let first = |case: &Case| {
        writes
            .iter()
            .filter(|write| write.name == case.name)
            .find_map(|write| write.replicas)
    };
    cases.iter().map(|case| first(case).unwrap_or(case.replicas)).collect()
}

impl Case {
    fn new(name: &str, spec: &Value, percent: i128) -> Self {
        let mut spec = spec.clone();
        spec["scaleTargetRef"] = json!({"apiVersion": "apps/v1", "kind": "StatefulSet", "name": name});
        if spec.get("behavior").is_some() {
            for direction in ["scaleUp", "scaleDown"] {
                spec["behavior"][direction]["stabilizationWindowSeconds"] = json!(0);
            }
        }
        let bound = |field: &str| u32::try_from(spec[field].as_u64().unwrap_or(1)).unwrap();
        let room = if percent < 100 { 2 } else { 0 };
        let replicas = (bound("minReplicas").max(1) + room).min(bound("maxReplicas"));
        Self {
            name: name.to_owned(),
            spec,
            replicas,
            percent,
        }
    }

    fn sources(&self) -> impl Iterator<Item = &Value> {
        let metrics = self.spec["metrics"].as_array().into_iter().flatten();
        metrics
            .flat_map(|metric| metric.as_object().unwrap().values())
            .filter(|source| source.is_object())
    }

    fn containers(&self) -> Vec<&str> {
        let named: Vec<&str> = self
            .sources()
            .filter_map(|source| source["container"].as_str())
            .collect();
        if named.is_empty() { vec!["app"] } else { named }
    }

    /// Returns the quantity to serve for a metric. An average target is multiplied by `pods`.
    fn load(&self, metric: &str, pods: u32) -> Option<String> {
        let source = self
            .sources()
            .find(|source| source["name"] == metric || source["metric"]["name"] == metric)?;
        let nanos = |field: &str| {
            source["target"][field]
                .to_string()
                .trim_matches('"')
                .parse()
                .ok()
                .map(Quantity::nanos)
        };
        let request = if metric == "memory" { 1_000_000_000 } else { 1 };
        let average = nanos("averageValue").or(nanos("averageUtilization").map(|percent| percent * request / 100));
        let target = average.map(|average| average * i128::from(pods)).or(nanos("value"))?;
        Some(format!("{}m", target * self.percent / 100 / 1_000_000))
    }
}

fn answer(cases: &[Case], MetricRequest { subject, metric, .. }: &MetricRequest) -> Answer {
    let selected = |selector: &str| -> Vec<&Case> {
        cases
            .iter()
            .filter(|case| selector.is_empty() || selector == format!("app={}", case.name))
            .collect()
    };
    let usage = |case: &Case| {
        let [cpu, memory] = ["cpu", "memory"].map(|resource| case.load(resource, 1).unwrap_or("1".to_owned()));
        pod_usage(&case.name, case.replicas, &case.containers(), [&cpu, &memory])
    };
    let values = |case: &Case| -> Vec<Measured> {
        let of = |ordinal| {
            Some(Measured {
                name: format!("{}-{ordinal}", case.name),
                quantity: case.load(metric, 1)?,
            })
        };
        (0..case.replicas).filter_map(of).collect()
    };
    match subject {
        Subject::Usage { selector } => Answer::Usage(selected(selector).into_iter().flat_map(usage).collect()),
        Subject::Pods { selector } => Answer::Values(selected(selector).into_iter().flat_map(values).collect()),
        Subject::External | Subject::Object { .. } => {
            let metric = metric.replace("%7C", "|");
            Answer::value(
                cases
                    .iter()
                    .find_map(|case| case.load(&metric, case.replicas))
                    .unwrap_or_default(),
            )
        }
    }
}
