//! A broker, its exporters and a Deployment of workers as processes of the test kubelet, with their own Prometheus and
//! operator.

use std::cell::Cell;
use std::fs;
use std::net::Ipv4Addr;
use std::pin::pin;
use std::process::Stdio;
use std::time::{Duration, Instant, UNIX_EPOCH};

use acceptance::docs::spec_of;
use autoscaler_testkit::environment::clean_command;
use autoscaler_testkit::kubelet::Kubelet;
use autoscaler_testkit::ports::free_address;
use autoscaler_testkit::prometheus::PrometheusOptions;
use autoscaler_testkit::queues::scripts;
use autoscaler_testkit::wait::eventually_slowly;
use kube::api::{DeleteParams, Patch, PatchParams};
use serde_json::{Value, json};
use tokio::io::AsyncWriteExt;

use super::SPEED;
use super::jobs::{Job, JobLog, Trace};
use super::system::{System, install_programs};
use crate::test_env::{Operator, TestEnv};

pub(super) const TIMEOUT: Duration = Duration::from_mins(8);

/// The scrape interval, the evaluation interval and the period of the scaling policies: 15 seconds, scaled.
const INTERVAL: u64 = 3;

/// The default grace period of a pod, scaled.
const GRACE_SECONDS: u32 = 6;

/// The namespace in the guide.
const SHOP: &str = "shop";

pub(super) struct Pool {
    // The processes of the pods end before the servers that they depend on.
    pub(super) operator: Operator,
    kubelet: Kubelet,
    pub(super) env: TestEnv,
    system: System,
    namespace_label: String,
    broker: Ipv4Addr,
    sent: Cell<usize>,
}

impl Pool {
    /// Starts a pool whose series have the namespace [`SHOP`].
    ///
    /// A subquery looks five minutes further back than its range, which cannot be scaled. The data checks would block
    /// a scale-down until Prometheus is that old, so the series of the running jobs get a past without jobs.
    pub(super) async fn start(system: System, replicas: u32) -> Self {
        let mut options = PrometheusOptions::default().with_scrapes_after_history();
        for (exporter, running) in system.running_series() {
            let labels = format!(r#"job="{exporter}",instance="{exporter}",pod="{exporter}",namespace="{SHOP}""#);
            let (past, step) = (Duration::from_mins(15), Duration::from_secs(INTERVAL));
            options = options.with_history(running.replace('}', &format!(",{labels}}}")), past, step, |_| 0.0);
            if *running == system.running_series()[0].1 {
                options = options.with_history(format!("up{{{labels}}}"), past, step, |_| 1.0);
            }
        }
        Self::with_prometheus(system, replicas, options, Some(SHOP)).await
    }

    /// Starts a pool without workers, whose series have the workers' namespace, as `busyPods` needs it.
    pub(super) async fn for_long_jobs(system: System) -> Self {
        Self::with_prometheus(system, 0, PrometheusOptions::default(), None).await
    }

    async fn with_prometheus(system: System, replicas: u32, options: PrometheusOptions, label: Option<&str>) -> Self {
        install_programs();
        let options = options.with_scrape_interval(Duration::from_secs(INTERVAL));
        let env = TestEnv::with_prometheus("queue", options).await;
        env.give_rights_to_pods().await;
        let mut pool = Self {
            operator: env.operator().await,
            kubelet: Kubelet::start(&env.plane, &env.namespace).await.unwrap(),
            namespace_label: label.unwrap_or(&env.namespace).to_owned(),
            env,
            system,
            broker: Ipv4Addr::LOCALHOST,
            sent: Cell::new(0),
        };
        pool.broker = pool.start_broker().await;
        eventually_slowly("the queue exists", TIMEOUT, || pool.produce(String::new())).await;
        for (name, port, command) in system.exporters() {
            let address = pool.run_pod(name, &command).await;
            pool.scrape(name, address, port, &[]);
        }
        if system == System::Rabbitmq {
            let path = "__metrics_path__";
            pool.scrape("rabbitmq", pool.broker, 15692, &[(path, "/metrics/per-object")]);
            for family in ["queue_coarse_metrics", "queue_exchange_metrics"] {
                let labels = [(path, "/metrics/detailed"), ("__param_family", family)];
                pool.scrape(family, pool.broker, 15692, &labels);
            }
        }
        let scraped = format!(r#"count(scrape_samples_scraped{{job!="{}"}} > 0)"#, pool.env.namespace);
        let targets = if system == System::Kafka { 0.5 } else { 1.5 };
        pool.env.prometheus.wait_for(&scraped, |count| count > targets).await;
        let labels = json!({"app": "worker"});
        let template = json!({"metadata": {"labels": labels}, "spec": pool.pod_spec(&system.worker())});
        let spec = json!({"replicas": replicas, "selector": {"matchLabels": labels}, "template": template});
        let metadata = json!({"name": "worker", "namespace": pool.env.namespace});
        let deployment = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec});
        pool.env.create(&deployment.to_string()).await;
        pool
    }

    /// Makes each new worker wait for this many unscaled seconds before it starts.
    pub(super) async fn delay_start(&self, seconds: f64) {
        let script = format!(r#"sleep {}; exec "$@""#, seconds / SPEED);
        let command = [
            &["/bin/sh", "-c", &script, "sh"].map(str::to_owned)[..],
            &self.system.worker(),
        ]
        .concat();
        let patch = Patch::Merge(json!({"spec": {"template": {"spec": self.pod_spec(&command)}}}));
        self.env
            .api("Deployment")
            .patch("worker", &PatchParams::default(), &patch)
            .await
            .unwrap();
    }

    /// Sends one job that the framework must not start for this many unscaled seconds.
    pub(super) async fn send_delayed(&self, seconds: f64) {
        self.produce(format!(
            "{} 0 0.1 {}\n",
            self.sent.replace(self.sent.get() + 1),
            seconds / SPEED
        ))
        .await
        .unwrap();
    }

    fn variables(&self) -> Vec<(&'static str, String)> {
        let directory = &self.env.directory;
        vec![
            ("BROKER", self.broker.to_string()),
            ("DATA", directory.display().to_string()),
            ("JOB_LOG", directory.join("jobs.log").display().to_string()),
            ("PYTHONPATH", scripts().display().to_string()),
            ("PYTHONDONTWRITEBYTECODE", "1".to_owned()),
            ("ERL_EPMD_PORT", free_address().port().to_string()),
            ("RABBITMQ_DIST_PORT", free_address().port().to_string()),
        ]
    }

    fn pod_spec(&self, command: &[String]) -> Value {
        let variables = self.variables().into_iter();
        let variables: Vec<_> = variables
            .map(|(name, value)| json!({"name": name, "value": value}))
            .collect();
        json!({
            "nodeSelector": {"kubernetes.io/hostname": self.kubelet.node()},
            "tolerations": [{"key": "testkit.metricautoscaler.dev/node", "operator": "Exists"}],
            "terminationGracePeriodSeconds": GRACE_SECONDS,
            "containers": [{"name": "main", "image": "none", "command": command, "env": variables}],
        })
    }

    async fn run_pod(&self, name: &str, command: &[String]) -> Ipv4Addr {
        let annotations = json!({"testkit.metricautoscaler.dev/stable-address": ""});
        let metadata = json!({"name": name, "namespace": self.env.namespace, "annotations": annotations});
        let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": self.pod_spec(command)});
        self.env.create(&pod.to_string()).await;
        eventually_slowly(&format!("{name} runs"), TIMEOUT, || async {
            self.kubelet.address(&self.env.namespace, name)
        })
        .await
    }

    fn scrape(&self, job: &str, address: Ipv4Addr, port: u16, more: &[(&str, &str)]) {
        let own = [
            ("namespace", self.namespace_label.as_str()),
            ("instance", job),
            ("pod", job),
        ];
        let labels = [&own, more].concat();
        self.env
            .prometheus
            .add_target(job, (address, port).into(), &labels)
            .unwrap();
    }

    pub(super) async fn start_broker(&self) -> Ipv4Addr {
        self.run_pod("broker", &self.system.broker()).await
    }

    pub(super) async fn stop_broker(&self) {
        let pods = self.env.api("Pod");
        pods.delete("broker", &DeleteParams::default()).await.unwrap();
        eventually_slowly("the broker has stopped", TIMEOUT, || async {
            pods.get_opt("broker").await.unwrap().is_none()
        })
        .await;
    }

    /// Returns the spec that the guide gives for short or for long jobs.
    pub(super) fn guide_spec(&self, is_long: bool) -> Value {
        spec_of(&self.system.guide_object(is_long), &self.namespace_label)
    }

    /// Creates the autoscaler with all of its times scaled, including those that `spec` leaves at their defaults.
    pub(super) async fn autoscale(&self, spec: Value) {
        let policy = |kind, value| json!({"type": kind, "value": value, "periodSeconds": 15});
        let mut whole = json!({
            "intervalSeconds": 15, "cooldown": {"scaleToZeroSeconds": 300},
            "behavior": {
                "scaleUp": {"policies": [policy("Percent", 100), policy("Pods", 4)]},
                "scaleDown": {"policies": [policy("Percent", 100)], "stabilizationWindowSeconds": 300},
            },
        });
        if spec["queue"].is_object() {
            whole["queue"] = json!({"drainSeconds": 60});
        }
        json_patch::merge(&mut whole, &spec);
        scale_times(&mut whole);
        self.env.create(&self.env.beta("Deployment", "worker", whole)).await;
    }

    async fn produce(&self, lines: String) -> Result<(), String> {
        let command = self.system.producer();
        let mut producer = clean_command(&command[0], env!("CARGO_TARGET_TMPDIR"));
        producer.args(&command[1..]).envs(self.variables()).kill_on_drop(true);
        let mut producer = producer.stdin(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
        let mut input = producer.stdin.take().unwrap();
        input.write_all(lines.as_bytes()).await.unwrap();
        drop(input);
        let output = producer.wait_with_output().await.unwrap();
        let errors = String::from_utf8_lossy(&output.stderr).into_owned();
        output.status.success().then_some(()).ok_or(errors)
    }

    /// Sends each job at its time, and returns after the last one.
    pub(super) async fn send(&self, jobs: &[Job]) {
        let start = UNIX_EPOCH.elapsed().unwrap().as_secs_f64();
        let first = self.sent.replace(self.sent.get() + jobs.len());
        let line =
            |(job, number): (&Job, usize)| format!("{number} {} {}\n", start + job.due / SPEED, job.seconds / SPEED);
        self.produce(jobs.iter().zip(first..).map(line).collect())
            .await
            .unwrap();
    }

    /// Sends the jobs, and returns the replica counts until the last one has arrived.
    pub(super) async fn serve(&self, jobs: &[Job]) -> Trace {
        self.trace_during(self.send(jobs)).await
    }

    pub(super) async fn trace_during(&self, work: impl Future<Output = ()>) -> Trace {
        let (start, mut trace) = (Instant::now(), Trace::default());
        let mut work = pin!(work);
        loop {
            let is_done = tokio::time::timeout(Duration::from_millis(250), &mut work)
                .await
                .is_ok();
            trace.record(SPEED * start.elapsed().as_secs_f64(), self.replicas().await);
            if is_done {
                return trace;
            }
        }
    }

    pub(super) async fn replicas(&self) -> u32 {
        self.env.replicas("Deployment", "worker").await
    }

    pub(super) fn log(&self) -> JobLog {
        JobLog::parse(&fs::read_to_string(self.env.directory.join("jobs.log")).unwrap_or_default())
    }

    async fn wait(&self, what: &str, is_done: impl Fn(&JobLog, u32) -> bool) {
        eventually_slowly(what, TIMEOUT, || async {
            let log = self.log();
            let autoscaler = self.env.api(autoscaler_api::KIND).get_opt("worker").await.unwrap();
            let summary = autoscaler.map(|autoscaler| autoscaler.data["status"]["summary"].to_string());
            let state = format!("{} finished: {summary:?}", log.finished());
            is_done(&log, self.replicas().await).then_some(()).ok_or(state)
        })
        .await;
    }

    pub(super) async fn wait_replicas(&self, count: u32) {
        self.wait(&format!("{count} replicas"), |_, replicas| replicas == count)
            .await;
    }

    pub(super) async fn wait_finished(&self, count: usize) {
        self.wait(&format!("{count} jobs have finished"), |log, _| log.finished() >= count)
            .await;
    }

    /// Waits until the jobs have finished, or the target has scaled to zero without finishing them.
    pub(super) async fn wait_settled(&self, count: usize) {
        let is_settled = |log: &JobLog, replicas| log.finished() >= count || log.has_started() && replicas == 0;
        self.wait("the jobs have finished or are lost", is_settled).await;
    }
}

/// Divides every duration of a spec by [`SPEED`], including the ranges in its queries.
fn scale_times(value: &mut Value) {
    match value {
        Value::Object(fields) => {
            for (name, value) in fields {
                match (value.as_f64(), value.as_u64()) {
                    (Some(seconds), _) if name == "jobSeconds" => *value = json!(seconds / SPEED),
                    (_, Some(seconds)) if name.ends_with("Seconds") => *value = json!(seconds * INTERVAL / 15),
                    _ => scale_times(value),
                }
            }
        }
        Value::Array(items) => items.iter_mut().for_each(scale_times),
        Value::String(query) => *query = query.replace("[2m", "[24s").replace(":15s]", ":3s]"),
        _ => {}
    }
}
