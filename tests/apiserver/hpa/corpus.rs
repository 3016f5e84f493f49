//! Other people's HPAs as they saved them, from `../shared/corpus/hpa`, with `apiVersion` and `kind` changed.
//!
//! Each that is taken then decides once under a high load and once under a low one, and so does the HPA controller for the same pods
//! and readings. For that both get a target of ours and windows of 0; windows are `tests/apiserver/side_by_side`'s.
#![expect(clippy::print_stdout, reason = "the table is what one wants to know")]

use std::collections::BTreeMap;
use std::fs;

use autoscaler_api::KIND;
use autoscaler_core::Quantity;
use autoscaler_testkit::metrics_api::{Answer, Asked, Measured, Subject};
use autoscaler_testkit::wait::patiently;
use kube::api::DeleteParams;
use serde_json::{Value, json};

use super::using;
use crate::shared::repository;
use crate::test_env::{DEADLINE, TestEnv, assert_contains};

const HPA: &str = "HorizontalPodAutoscaler";
const OLD_NAMES: [&str; 4] = [
    "targetCPUUtilizationPercentage",
    "targetAverageUtilization",
    "targetAverageValue",
    "metricName",
];

#[tokio::test]
async fn every_hpa_of_the_corpus_is_taken_and_decides_as_the_controller_or_has_old_names() {
    let directory = repository().join("../shared/corpus/hpa");
    let Ok(files) = fs::read_dir(&directory) else {
        return println!("NOT TRIED: there is no {}", directory.display());
    };
    let env = TestEnv::measured("corpus").await;
    let (mut taken, mut refused) = (BTreeMap::new(), BTreeMap::new());
    for path in files.map(|file| file.unwrap().path()) {
        for (number, pasted) in pasted(&fs::read_to_string(&path).unwrap()).into_iter().enumerate() {
            let name = format!("hpa{}-{number}", path.file_stem().unwrap().display());
            match env.typed("apply --dry-run=server -f -", &pasted.to_string()).await {
                Ok(_) => drop(taken.insert(name, pasted["spec"].clone())),
                Err(why) => drop(refused.insert(name, (pasted["spec"].to_string(), why))),
            }
        }
    }
    for (name, (spec, why)) in &refused {
        println!("{name} refused: {}", why.trim());
        // Without a maximum it is no HPA either.
        if spec.contains("maxReplicas") {
            assert!(OLD_NAMES.iter().any(|old| spec.contains(old)), "{name}: {why}");
            assert_contains(why, "write ");
        }
    }
    for (name, spec) in &taken {
        assert!(
            !OLD_NAMES.iter().any(|old| spec.to_string().contains(old)),
            "{name} has lost a field"
        );
    }
    // Percent of each target; no product with them is a whole number, which the HPA may round otherwise.
    let changes = Box::pin(compare(&taken, 173)).await + Box::pin(compare(&taken, 37)).await;
    println!(
        "{} taken, {} refused, {changes} changes as the HPA's",
        taken.len(),
        refused.len()
    );
    assert!(changes > taken.len());
}

/// The HPAs of a file as ours, in whatever namespace.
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

/// One HPA with its pods.
#[derive(Clone)]
struct Case {
    name: String,
    spec: Value,
    replicas: u32,
    percent: i128,
}

/// Asserts that both decide the same at so many percent of the targets. Returns how many of the decisions are changes.
async fn compare(specs: &BTreeMap<String, Value>, percent: i128) -> usize {
    let env = TestEnv::measured("twins").await;
    let cases: Vec<Case> = specs
        .iter()
        .map(|(name, spec)| Case::new(name, spec, percent))
        .collect();
    let served = cases.clone();
    env.serve(move |asked| answer(&served, asked));
    for case in &cases {
        env.requesting(&case.name, case.replicas, &case.containers()).await;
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
            "{} at {percent} %: from {} ours {ours}, the HPA {theirs}",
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

/// The first count that the HPA controller writes for each, or the one that it leaves.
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
        patiently(&format!("the HPA {name} has decided"), 3 * DEADLINE, || async {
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

    /// What its metric of this name reads; an average for so many pods.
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

fn answer(cases: &[Case], Asked { subject, metric, .. }: &Asked) -> Answer {
    let selected = |selector: &str| -> Vec<&Case> {
        cases
            .iter()
            .filter(|case| selector.is_empty() || selector == format!("app={}", case.name))
            .collect()
    };
    let usage = |case: &Case| {
        let [cpu, memory] = ["cpu", "memory"].map(|resource| case.load(resource, 1).unwrap_or("1".to_owned()));
        using(&case.name, case.replicas, &case.containers(), [&cpu, &memory])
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
