//! Runs the operator with a real Prometheus next to the HPA controller, on two Deployments with the same spec and load.
//!
//! While the load changes, the two can be a scrape and an evaluation apart. So only their steady states are compared.

use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use autoscaler_testkit::metrics_api::{Answer, MetricsApi};
use autoscaler_testkit::plane::PlaneOptions;
use k8s_openapi::api::apps::v1::Deployment;
use kube::Api;
use kube::api::ListParams;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::shared::own_plane_with;
use crate::suites::side_by_side::random::Random;
use crate::test_env::TestEnv;

const MAX: i64 = 12;
const PHASES: usize = 6;

/// The number of evaluations without a change after which the replicas count as settled. It exceeds every window and
/// period.
const SETTLED_EVALUATIONS: usize = 8;

/// The timeout of a phase. It is generous because the machine may be busy.
const PHASE: Duration = Duration::from_mins(3);

const POLL: Duration = Duration::from_millis(250);

/// One spec that is applied to two Deployments.
struct Pair {
    name: &'static str,
    value: bool,
    behavior: &'static str,
}

static PAIRS: [Pair; 7] = [
    Pair {
        name: "free",
        value: false,
        behavior: r#"{"scaleDown": {"stabilizationWindowSeconds": 0, "policies": [{"type": "Pods", "value": 100, "periodSeconds": 1}]},
            "scaleUp": {"policies": [{"type": "Pods", "value": 100, "periodSeconds": 1}]}}"#,
    },
    Pair {
        name: "windows",
        value: false,
        behavior: r#"{"scaleDown": {"stabilizationWindowSeconds": 4, "policies": [{"type": "Percent", "value": 100, "periodSeconds": 1}]},
            "scaleUp": {"stabilizationWindowSeconds": 2, "policies": [{"type": "Pods", "value": 100, "periodSeconds": 1}]}}"#,
    },
    Pair {
        name: "pods",
        value: false,
        behavior: r#"{"scaleDown": {"stabilizationWindowSeconds": 0, "policies": [{"type": "Pods", "value": 2, "periodSeconds": 2}]},
            "scaleUp": {"policies": [{"type": "Pods", "value": 3, "periodSeconds": 3}]}}"#,
    },
    Pair {
        name: "percent",
        value: false,
        behavior: r#"{"scaleDown": {"stabilizationWindowSeconds": 2, "policies": [{"type": "Percent", "value": 50, "periodSeconds": 2}]},
            "scaleUp": {"policies": [{"type": "Percent", "value": 100, "periodSeconds": 3}, {"type": "Pods", "value": 2, "periodSeconds": 3}]}}"#,
    },
    Pair {
        name: "least",
        value: false,
        behavior: r#"{"scaleDown": {"stabilizationWindowSeconds": 0, "selectPolicy": "Min", "policies": [{"type": "Percent", "value": 50, "periodSeconds": 2}, {"type": "Pods", "value": 3, "periodSeconds": 2}]},
            "scaleUp": {"selectPolicy": "Min", "policies": [{"type": "Percent", "value": 50, "periodSeconds": 2}, {"type": "Pods", "value": 3, "periodSeconds": 2}]}}"#,
    },
    Pair {
        name: "tolerant",
        value: false,
        behavior: r#"{"scaleDown": {"stabilizationWindowSeconds": 0, "tolerance": "0.30", "policies": [{"type": "Percent", "value": 100, "periodSeconds": 1}]},
            "scaleUp": {"tolerance": "0.05", "policies": [{"type": "Pods", "value": 100, "periodSeconds": 1}]}}"#,
    },
    Pair {
        name: "ratio",
        value: true,
        behavior: r#"{"scaleDown": {"stabilizationWindowSeconds": 2, "policies": [{"type": "Percent", "value": 100, "periodSeconds": 1}]},
            "scaleUp": {"policies": [{"type": "Pods", "value": 4, "periodSeconds": 2}]}}"#,
    },
];

impl Pair {
    fn series(&self) -> String {
        format!("twin_{}", self.name)
    }

    /// Returns the name of the Deployment of one side, `hpa` or `ours`.
    fn deployment(&self, side: &str) -> String {
        format!("{}-{side}", self.name)
    }

    fn query(&self, env: &TestEnv) -> String {
        format!("sum({}{{namespace=\"{}\"}})", self.series(), env.namespace)
    }

    /// Picks the load of a phase. Loads for a `value` target stay near the target.
    fn load(&self, random: &mut Random) -> i64 {
        if self.value {
            random.pick(&[40, 60, 95, 105, 150, 220])
        } else {
            random.between(0, MAX * 105)
        }
    }

    fn hpa(&self, env: &TestEnv) -> Value {
        let (name, amount) = if self.value {
            ("Value", "value")
        } else {
            ("AverageValue", "averageValue")
        };
        json!({
            "apiVersion": "autoscaling/v2", "kind": "HorizontalPodAutoscaler",
            "metadata": {"name": self.name, "namespace": env.namespace},
            "spec": {
                "scaleTargetRef": target(&self.deployment("hpa")), "minReplicas": 1, "maxReplicas": MAX,
                "behavior": self.behavior(),
                "metrics": [{"type": "External", "external": {
                    "metric": {"name": self.series()}, "target": {"type": name, amount: 100},
                }}],
            },
        })
    }

    fn autoscaler(&self, env: &TestEnv) -> Value {
        let amount = if self.value { "value" } else { "averageValue" };
        json!({
            "apiVersion": "metricautoscaler.dev/v1beta1", "kind": "MetricAutoscaler",
            "metadata": {"name": self.name, "namespace": env.namespace},
            "spec": {
                "scaleTargetRef": target(&self.deployment("ours")), "minReplicas": 1, "maxReplicas": MAX,
                "intervalSeconds": 1, "behavior": self.behavior(),
                "metrics": [{"name": "load", "prometheus": {"query": self.query(env)}, "target": {amount: 100}}],
            },
        })
    }

    /// Returns the tolerance of one direction, in percent.
    fn tolerance(&self, direction: &str) -> i64 {
        let behavior = self.behavior();
        let hundredths = behavior[direction]["tolerance"]
            .as_str()
            .unwrap_or("0.10")
            .strip_prefix("0.");
        hundredths.unwrap().parse().unwrap()
    }

    fn behavior(&self) -> Value {
        serde_json::from_str(self.behavior).expect("the behavior is JSON")
    }
}

fn target(name: &str) -> Value {
    json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": name})
}

/// The running Deployments of all pairs, and the metrics API that the HPA reads.
struct LivePairs {
    pairs: &'static [Pair],
    env: TestEnv,
    metrics: MetricsApi,
    deployments: Api<Deployment>,
}

impl LivePairs {
    /// Starts the pairs on a control plane of their own, because it can have only one metrics API.
    async fn start(pairs: &'static [Pair]) -> Self {
        let options = PlaneOptions::default().with_controller_manager_arg("--horizontal-pod-autoscaler-sync-period=1s");
        let plane = &own_plane_with(options).await;
        let env = TestEnv::on(plane, "twins").await;
        let exporter = Arc::clone(&env.exporter);
        let metrics = MetricsApi::start(plane, move |asked| match exporter.value(&asked.metric) {
            Some(value) => Answer::value(format!("{value}")),
            None => Answer::Values(Vec::new()),
        });
        let live = Self {
            pairs,
            metrics: metrics.await.unwrap(),
            deployments: Api::namespaced(env.client.clone(), &env.namespace),
            env,
        };
        for pair in pairs {
            live.env.exporter.set(&pair.series(), 100.0);
            live.env.workload("Deployment", &pair.deployment("hpa"), 1).await;
            live.env.workload("Deployment", &pair.deployment("ours"), 1).await;
        }
        live
    }

    /// Returns the replica count of each Deployment, or `None` unless all pods are Ready.
    async fn sizes(&self) -> Option<BTreeMap<String, i32>> {
        let deployments = self.deployments.list(&ListParams::default()).await.unwrap();
        let sizes = deployments.items.into_iter().map(|deployment| {
            let size = deployment.spec?.replicas?;
            let ready = deployment.status?.ready_replicas.unwrap_or(0);
            (size == ready).then_some((deployment.metadata.name?, size))
        });
        sizes.collect()
    }

    /// Counts the evaluations of each side of each pair.
    fn evaluations(&self) -> Vec<usize> {
        let queries = self.env.proxy.queries();
        let evaluations = self.pairs.iter().flat_map(|pair| {
            let (series, query) = (pair.series(), pair.query(&self.env));
            let hpa = self.metrics.count(|served| served.asked.metric == series);
            let ours = queries.iter().filter(|sent| **sent == query).count();
            [hpa, ours]
        });
        evaluations.collect()
    }

    /// Waits for the steady state, and returns the replica counts.
    async fn settled(&self) -> BTreeMap<String, i32> {
        let deadline = Instant::now() + PHASE;
        let (mut last, mut since) = (None, self.evaluations());
        loop {
            assert!(Instant::now() < deadline, "the replicas never settled: {last:?}");
            let sizes = self.sizes().await;
            let evaluations = self.evaluations();
            if sizes.is_none() || sizes != last {
                (last, since) = (sizes, evaluations);
            } else if evaluations
                .iter()
                .zip(&since)
                .all(|(now, then)| now - then >= SETTLED_EVALUATIONS)
                && let Some(sizes) = sizes
            {
                return sizes;
            }
            sleep(POLL).await;
        }
    }
}

/// The replica counts of one pair at the end of a phase.
pub(crate) struct End {
    pair: &'static Pair,
    phase: usize,
    load: i64,
    hpa: i32,
    ours: i32,
}

impl End {
    /// Returns whether the two sides disagree. The HPA computes with `status.replicas` (R7). If that lags on a busy
    /// machine, the HPA can settle at another count that also fits the load, which is not a disagreement.
    pub(crate) fn is_apart(&self) -> bool {
        self.hpa != self.ours && !(self.is_steady_at(self.hpa) && self.is_steady_at(self.ours))
    }

    /// Returns whether the load recommends exactly `replicas`, or is within the pair's tolerances at that count.
    fn is_steady_at(&self, replicas: i32) -> bool {
        let (pair, replicas) = (self.pair, i64::from(replicas));
        let (least, most) = (100 - pair.tolerance("scaleDown"), 100 + pair.tolerance("scaleUp"));
        let is_recommended = replicas == ((self.load + 99) / 100).clamp(1, MAX);
        !pair.value && (is_recommended || (least * replicas..=most * replicas).contains(&self.load))
    }
}

impl fmt::Display for End {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            pair,
            phase,
            load,
            hpa,
            ours,
        } = self;
        let pair = pair.name;
        write!(
            formatter,
            "phase {phase}, {pair:>8} at {load:>4}: HPA {hpa:>2}, ours {ours:>2}"
        )
    }
}

/// Runs all phases.
pub(crate) async fn run(seed: u64) -> Vec<End> {
    let live = LivePairs::start(&PAIRS).await;
    let _operator = live.env.operator().await;
    for pair in &PAIRS {
        live.env.create(&pair.hpa(&live.env).to_string()).await;
        live.env.create(&pair.autoscaler(&live.env).to_string()).await;
    }
    let mut random = Random::new(seed);
    let mut ends = Vec::new();
    for phase in 0..PHASES {
        let loads = PAIRS.each_ref().map(|pair| pair.load(&mut random));
        for (pair, load) in PAIRS.iter().zip(loads) {
            let load = f64::from(i32::try_from(load).expect("a small load"));
            live.env.exporter.set(&pair.series(), load);
            // Wait for the scrape, because evaluations of the old load would look like a steady state.
            let scraped = format!("{} == {load}", pair.query(&live.env));
            live.env.prometheus.wait_for(&scraped, |_| true).await;
        }
        let sizes = live.settled().await;
        ends.extend(PAIRS.iter().zip(loads).map(|(pair, load)| End {
            pair,
            phase,
            load,
            hpa: sizes[&pair.deployment("hpa")],
            ours: sizes[&pair.deployment("ours")],
        }));
    }
    ends
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
#[ignore = "needs Kubernetes 1.36: make test-side-by-side"]
async fn r13_scale_up_window_ignores_a_spike_beside_a_dead_metric_but_not_a_flaky_overload() {
    static PAIR: Pair = Pair {
        name: "spike",
        value: false,
        behavior: r#"{"scaleUp": {"stabilizationWindowSeconds": 3600}}"#,
    };
    let live = LivePairs::start(std::slice::from_ref(&PAIR)).await;
    let env = &live.env;
    let operator = env.operator().await;
    let mut objects = [PAIR.hpa(env), PAIR.autoscaler(env)];
    for object in &mut objects {
        let metrics = object["spec"]["metrics"].as_array_mut().unwrap();
        let second = metrics[0].to_string().replace(&PAIR.series(), "no_series");
        metrics.push(serde_json::from_str(&second.replace("load", "second")).unwrap());
        env.plane.apply(&object.to_string()).await.unwrap();
    }
    for load in [100.0, 400.0] {
        env.exporter.set(&PAIR.series(), load);
        let scraped = format!("{} == {load}", PAIR.query(env));
        env.prometheus.wait_for(&scraped, |_| true).await;
        let sizes = live.settled().await;
        println!("a scale-up window and a metric without series, at {load}: {sizes:?}");
        assert!(sizes.values().all(|size| *size == 1), "{sizes:?}");
    }
    // Both follow a load that outlasts the window.
    for (object, side) in objects.iter_mut().zip(["hpa", "ours"]) {
        object["spec"]["behavior"]["scaleUp"]["stabilizationWindowSeconds"] = json!(5);
        env.plane.apply(&object.to_string()).await.unwrap();
        env.wait_wanted("Deployment", &PAIR.deployment(side), 4).await;
    }

    // Both follow a load that is unreadable once in each window, although a third metric is low.
    env.exporter.set("low", 100.0);
    for object in &mut objects {
        let metrics = object["spec"]["metrics"].as_array_mut().unwrap();
        let third = metrics[1].to_string().replace("no_series", "low");
        metrics.push(serde_json::from_str(&third.replace("second", "third")).unwrap());
        object["spec"]["behavior"]["scaleUp"]["stabilizationWindowSeconds"] = json!(20);
        env.plane.apply(&object.to_string()).await.unwrap();
    }
    operator.wait_evaluations(3).await;
    let flaky = async {
        loop {
            env.exporter.set(&PAIR.series(), 800.0);
            operator.wait_evaluations(10).await;
            env.exporter.remove(&PAIR.series());
            operator.wait_evaluations(2).await;
        }
    };
    let began = Instant::now();
    let scales = async |side| {
        env.wait_wanted("Deployment", &PAIR.deployment(side), 8).await;
        println!(
            "a window of 20 s and a flaky metric: {side} scaled up after {:.0?}",
            began.elapsed()
        );
    };
    tokio::select! {
        () = flaky => {}
        _ = async { tokio::join!(scales("hpa"), scales("ours")) } => {}
    }
}
