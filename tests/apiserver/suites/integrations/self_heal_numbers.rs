//! Measures for how long a workload is overloaded while Argo CD's self-heal keeps resetting it, with the operator and
//! with the HPA. Both have their default settings, and read the same metrics API. `make bench OF=self-heal` runs this.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use autoscaler_testkit::metrics_api::{Answer, MetricRequest, MetricsApi, PodUsage, Subject};
use autoscaler_testkit::plane::ControlPlane;
use futures::future::join_all;
use k8s_openapi::api::core::v1::Pod;
use kube::ResourceExt;
use kube::api::{Api, ListParams};
use serde_json::{Value, json};

use super::application::{Application, Source, start_argo_cd};
use crate::shared::own_plane;
use crate::test_env::TestEnv;

const SECONDS: u32 = 900;

/// The load in thousandths, of which a pod serves 100. Seven pods are beyond the tolerance.
const LOAD: usize = 780;
const NEEDED: usize = 8;

/// The Ready pods of each namespace.
type ReadyPods = Arc<Mutex<BTreeMap<String, Vec<String>>>>;

fn answer(pods: &ReadyPods, asked: &MetricRequest) -> Answer {
    if asked.subject == Subject::External {
        return Answer::value(format!("{LOAD}m"));
    }
    let ready = pods.lock().unwrap().get(&asked.namespace).cloned().unwrap_or_default();
    let usage = |name: &String| PodUsage {
        name: name.clone(),
        containers: vec![["main".to_owned(), format!("{}m", LOAD / ready.len()), "1Mi".to_owned()]],
        age: Duration::ZERO,
    };
    Answer::Usage(ready.iter().map(usage).collect())
}

async fn ready_pods(env: &TestEnv) -> Vec<String> {
    let pods: Api<Pod> = Api::namespaced(env.client.clone(), &env.namespace);
    let is_ready = |pod: &&Pod| {
        let mut conditions = pod.status.iter().flat_map(|it| it.conditions.iter().flatten());
        pod.metadata.deletion_timestamp.is_none() && conditions.any(|it| it.type_ == "Ready" && it.status == "True")
    };
    let listed = pods.list(&ListParams::default()).await.unwrap();
    listed.iter().filter(is_ready).map(ResourceExt::name_any).collect()
}

/// Returns the overloaded seconds and the writes to the scale, for an autoscaler of this kind.
async fn measure(plane: &Arc<ControlPlane>, pods: &ReadyPods, kind: &str, metric: &Value) -> (u32, usize) {
    let application = Application::create(TestEnv::on(plane, "heal").await, Source::Manifests, 2, &json!({})).await;
    let env = &application.env;
    let (_operator, api_version) = match kind {
        "MetricAutoscaler" => (Some(env.operator().await), "metricautoscaler.dev/v1beta1"),
        _ => (None, "autoscaling/v2"),
    };
    let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
    let spec = json!({"scaleTargetRef": target, "minReplicas": 2, "maxReplicas": 10, "metrics": [metric]});
    let metadata = json!({"name": "web", "namespace": env.namespace});
    let autoscaler = json!({"apiVersion": api_version, "kind": kind, "metadata": metadata, "spec": spec});

    let mut each_second = tokio::time::interval(Duration::from_secs(1));
    let mut overloaded = 0;
    for second in 0..SECONDS {
        each_second.tick().await;
        let ready = ready_pods(env).await;
        overloaded += u32::from(ready.len() < NEEDED);
        pods.lock().unwrap().insert(env.namespace.clone(), ready);
        if second == 0 {
            env.create(&autoscaler.to_string()).await;
        }
    }
    let mut writes = env.audit_log().containing_since(env.began, &env.namespace).unwrap();
    writes.retain(|it| it.namespace == env.namespace && it.subresource == "scale" && it.verb != "get");
    (overloaded, writes.len())
}

#[tokio::test]
#[ignore = "a measurement: make bench OF=self-heal"]
async fn r22_overloaded_time_under_self_heal_is_close_to_that_of_the_hpa() {
    let plane = &own_plane().await;
    let pods = ReadyPods::default();
    let served = pods.clone();
    let _metrics = MetricsApi::start(plane, move |asked| answer(&served, asked))
        .await
        .unwrap();
    let _argo_cd = start_argo_cd(plane).await;

    let target = json!({"type": "AverageValue", "averageValue": "100m"});
    let metrics = [
        json!({"type": "Resource", "resource": {"name": "cpu", "target": target}}),
        json!({"type": "External", "external": {"metric": {"name": "requests"}, "target": target}}),
    ];
    let compare = async |metric: &Value| {
        let ((ours, our_writes), (hpa, hpa_writes)) = tokio::join!(
            measure(plane, &pods, "MetricAutoscaler", metric),
            measure(plane, &pods, "HorizontalPodAutoscaler", metric)
        );
        println!(
            "{}: of {SECONDS} s, overloaded for {ours} s with {our_writes} writes; the HPA for {hpa} s with {hpa_writes}",
            metric["type"]
        );
        (ours, hpa, our_writes)
    };
    for (ours, hpa, writes) in join_all(metrics.iter().map(compare)).await {
        // One reset more or less within the time makes a large difference, so the bound is loose.
        assert!(ours <= 2 * hpa, "{ours} s, and the HPA {hpa} s");
        assert!(writes > 2, "Argo CD has reset nothing");
    }
}
