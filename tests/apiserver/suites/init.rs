//! Lets the autoscalers of `kubectl mas init` scale, at real speed, with only their mode changed. `make test-init` runs
//! these tests.

mod cost;
mod programs;

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

use autoscaler_testkit::exporter::Exporter;
use autoscaler_testkit::metrics_api::{Answer, PodUsage};
use autoscaler_testkit::prometheus::Prometheus;
use autoscaler_testkit::wait::eventually_slowly;
use kube::ResourceExt;
use kube::api::ListParams;
use rstest::rstest;

use crate::plugin::init::workloads::{self, Workload, series_of};
use crate::plugin::init::{Printed, right_autoscaler};
use crate::test_env::TestEnv;

/// Enough for the range of a rate, a stabilization window, and the start-up period of CPU.
const SLOWEST_CHANGE: Duration = Duration::from_mins(20);
/// The time between two changes of the generated load.
const TICK: Duration = Duration::from_millis(100);

/// A scrape target, which is removed when this is dropped.
struct Scraped(Arc<Prometheus>, SocketAddr);

impl Scraped {
    fn new(env: &TestEnv, address: SocketAddr, pod: Option<&str>) -> Self {
        let labels = pod.map(|pod| [("namespace", env.namespace.as_str()), ("pod", pod)]);
        env.prometheus
            .add_target("web", address, labels.as_ref().map_or(&[], |it| it))
            .unwrap();
        Self(env.prometheus.clone(), address)
    }
}

impl Drop for Scraped {
    fn drop(&mut self) {
        drop(self.0.remove_target("web", self.1));
    }
}

/// Keeps one entry in `running` for each pod of the namespace.
async fn run_pods<P>(
    env: &TestEnv,
    running: &RefCell<BTreeMap<String, P>>,
    start: impl AsyncFn(&str) -> P,
) -> Infallible {
    let mut pace = tokio::time::interval(10 * TICK);
    loop {
        pace.tick().await;
        let pods = env.api("Pod").list(&ListParams::default()).await.unwrap().items;
        let names: Vec<_> = pods.iter().map(ResourceExt::name_any).collect();
        running.borrow_mut().retain(|name, _| names.contains(name));
        for name in names {
            if !running.borrow().contains_key(&name) {
                let pod = start(&name).await;
                running.borrow_mut().insert(name, pod);
            }
        }
    }
}

/// Activates the autoscaler, raises the load until it needs two more pods, and then lowers it. `each` is the load for
/// which the target value stands.
async fn follow_rise_and_fall(env: &TestEnv, kind: &str, printed: &Printed, load: &Cell<f64>, each: f64) {
    let before = env.replicas(kind, "web").await;
    load.set((f64::from(before) + 1.8) * each);
    env.typed("apply -f -", &printed.yaml.replace("mode: DryRun", "mode: Active"))
        .await
        .unwrap();
    let _operator = env.operator().await;
    for (wanted, next) in [(before + 2, 0.5 * each), (2, 0.0)] {
        let began = Instant::now();
        eventually_slowly(&format!("{wanted} replicas"), SLOWEST_CHANGE, || async {
            let replicas = env.replicas(kind, "web").await;
            let summary = env.status("web").await.summary;
            (replicas == wanted)
                .then_some(())
                .ok_or(format!("{replicas}: {summary:?}"))
        })
        .await;
        println!(
            "{}: {wanted} replicas after {} s",
            env.namespace,
            began.elapsed().as_secs()
        );
        load.set(next);
    }
    let changes = env.status("web").await.change_log.unwrap().changes();
    assert!(changes.iter().all(|change| change.to <= before + 2), "{changes:?}");
}

#[rstest]
#[case::http(workloads::HTTP)]
#[case::grpc(workloads::GRPC)]
#[case::model_server(workloads::MODEL_SERVER)]
#[case::behind_ingress(workloads::BEHIND_INGRESS)]
#[case::without_metrics(workloads::WITHOUT_METRICS)]
#[case::spring(workloads::SPRING)]
#[case::in_mesh(workloads::IN_MESH)]
#[case::behind_traefik(workloads::BEHIND_TRAEFIK)]
#[case::game_server(workloads::GAME_SERVER)]
#[tokio::test]
#[ignore = "takes ten minutes: make test-init"]
async fn autoscaler_of_a_generated_workload_follows_a_rise_and_a_fall(#[case] workload: Workload) {
    let env = TestEnv::on_second_plane("init-loop").await;
    let printed = right_autoscaler(&env, &workload).await;
    let each = match workload.right {
        Some((_, factor)) => printed.target() / factor,
        None => workload.right_load,
    };
    let (load, pods) = (
        Cell::new(0.0),
        RefCell::new(BTreeMap::<String, (Scraped, Exporter)>::new()),
    );
    let start = async |pod: &str| {
        let exporter = Exporter::start();
        (Scraped::new(&env, exporter.address(), Some(pod)), exporter)
    };
    let proxy = Exporter::start();
    let _scraped = Scraped::new(&env, proxy.address(), None);
    let export = async {
        let mut pace = tokio::time::interval(10 * TICK);
        loop {
            pace.tick().await;
            let pods = pods.borrow();
            let share = load.get() / f64::from(u32::try_from(pods.len().max(1)).unwrap());
            let of_pods = pods
                .iter()
                .map(|(pod, (_, exporter))| (exporter, pod.as_str(), workload.series, share));
            for (exporter, pod, series, load) in of_pods.chain([(&proxy, "", workload.proxy, load.get())]) {
                for (text, value) in series {
                    let set = if value.is_counter() {
                        Exporter::set_rate
                    } else {
                        Exporter::set
                    };
                    set(
                        exporter,
                        &series_of(text, &env.namespace, pod),
                        value.at(load, Duration::ZERO),
                    );
                }
            }
            let usage = |name: &String| PodUsage {
                name: name.clone(),
                containers: vec![[
                    "main".to_owned(),
                    format!("{:.0}m", 1000.0 * workload.cores(share)),
                    "1Mi".to_owned(),
                ]],
                age: Duration::ZERO,
            };
            let answer = Answer::Usage(pods.keys().map(usage).collect());
            env.serve(move |_| answer.clone());
        }
    };
    tokio::select! {
        _ = run_pods(&env, &pods, start) => {}
        () = export => {}
        () = follow_rise_and_fall(&env, workload.kind, &printed, &load, each) => {}
    }
}
