//! `make test-vernemq VERNEMQ=DIR`: the built-in profile on the brokers of a real VerneMQ release.

mod crowd;
mod cycles;
mod devices;
mod fleet;
mod gates;
mod leaver;
mod offline;
mod paho;
mod price;
mod refill;
mod returning;
mod story;
mod survivors;

use std::collections::BTreeSet;
use std::net::Ipv4Addr;
use std::path::Path;
use std::time::Duration;

use autoscaler_api::conditions::reason;
use autoscaler_testkit::kubelet::sets::{SetOptions, vernemq};
use autoscaler_testkit::vernemq::Broker;
use autoscaler_testkit::vernemq::{clients, release::Release};
use autoscaler_testkit::wait::{eventually, eventually_slowly};
use kube::ResourceExt;
use kube::api::ListParams;
use rstest::rstest;
use serde_json::{Value, json};

use crate::membership::api_key::KEY;
use crate::membership::member_cluster::{MemberCluster, TIMEOUT};
use crate::test_env::TestEnv;

/// Each broker has this many offline sessions, each with ten messages.
const SESSIONS: u32 = 100;
/// The port of the broker itself, where requests are not recorded.
const PORT: u16 = 18_888;

#[derive(Debug, Clone, Copy, PartialEq)]
enum Pods {
    WithoutClaims,
    WithClaims,
    /// The pods have volume claims, and the example's probes, so they become Ready only after 90 seconds.
    LikeTheGuide,
    /// The same with no delay at their first start, and a longer one after a restart. On a slow machine, a broker that
    /// has left takes over 90 seconds to start again, and would be Ready before it confirms that it serves no clients (M2).
    WithExampleProbes,
    WithOldLivenessProbe,
    WithChartReadinessProbe,
    /// The chart's defaults, and a preStop hook that leaves the cluster.
    WithHook,
}

struct Brokers {
    cluster: MemberCluster,
    release: Release,
}

impl Brokers {
    /// Starts the brokers one after the other. A pod is Ready as soon as its port is open, which is before it has
    /// joined.
    async fn start(count: u32, auth_mode: &str) -> Self {
        Self::start_with(count, auth_mode, Pods::WithoutClaims).await
    }

    async fn start_with(count: u32, auth_mode: &str, pods: Pods) -> Self {
        Box::pin(Self::start_in(
            TestEnv::with_profiles("vernemq").await,
            count,
            auth_mode,
            pods,
        ))
        .await
    }

    async fn start_in(env: TestEnv, count: u32, auth_mode: &str, pods: Pods) -> Self {
        clients::raise_file_limit().unwrap();
        let directory = std::env::var_os("VERNEMQ").expect("run make test-vernemq VERNEMQ=DIR");
        let release = Release::open(Path::new(&directory)).unwrap();
        let set = |options: &SetOptions<'_>, _: &Path| {
            let mut options = options.clone();
            (options.has_claims, options.ready_after) = (![Pods::WithoutClaims, Pods::WithHook].contains(&pods), 90);
            options.flags.push(format!("--auth-mode={auth_mode}"));
            options.probes = match pods {
                Pods::LikeTheGuide => crate::membership::probes::example(),
                Pods::WithExampleProbes => {
                    let mut probes = crate::membership::probes::example();
                    probes["readinessProbe"]["initialDelaySeconds"] = json!(600);
                    probes["livenessProbe"]["initialDelaySeconds"] = json!(600);
                    probes
                }
                Pods::WithOldLivenessProbe => crate::membership::probes::old_charts(),
                Pods::WithChartReadinessProbe | Pods::WithHook => crate::membership::probes::chart_readiness(),
                Pods::WithoutClaims | Pods::WithClaims => Value::Null,
            };
            let mut set = vernemq(&options, &release.program());
            if pods == Pods::LikeTheGuide {
                let annotations = set["spec"]["template"]["metadata"]["annotations"].as_object_mut();
                annotations
                    .unwrap()
                    .retain(|name, _| !name.ends_with("/first-probed-at-once"));
            }
            if pods == Pods::WithHook {
                let node = format!("VerneMQ@$(POD_NAME).broker.{}.svc.cluster.local", options.namespace);
                let hook = format!(
                    "{} admin --name={node} --address=127.0.0.1 --data-directory=$(VOLUME_DATA)/hook \
                     cluster leave node={node} -k -i 1 -t 30",
                    release.program().display()
                );
                let pod = &mut set["spec"]["template"]["spec"];
                pod["terminationGracePeriodSeconds"] = json!(60);
                let command: Vec<&str> = hook.split(' ').collect();
                pod["containers"][0]["lifecycle"] = json!({"preStop": {"exec": {"command": command}}});
            }
            set
        };
        let cluster = Box::pin(MemberCluster::start_in(async { env }, count, "Retain", set)).await;
        cluster.grant_permissions().await;
        let brokers = Self { cluster, release };
        brokers.wait_members(count).await;
        for ordinal in 0..count {
            brokers.scrape(&format!("broker-{ordinal}"), brokers.address(ordinal));
        }
        brokers
    }

    fn scrape(&self, pod: &str, address: Ipv4Addr) {
        let env = &self.cluster.env;
        let labels = [("namespace", &*env.namespace), ("pod", pod)];
        env.prometheus
            .add_target("vernemq", (address, PORT).into(), &labels)
            .unwrap();
    }

    /// Returns the number of connections of a broker that has one MQTT listener.
    async fn connections(&self, ordinal: u32) -> u64 {
        let listeners = Broker::at(self.address(ordinal).into())
            .with_key(KEY)
            .get("/api/v1/listener/show")
            .await
            .unwrap();
        let mut rows = listeners.json["table"].as_array().unwrap().iter();
        rows.find(|row| row["type"] == "mqtt").unwrap()["all_conns"]
            .as_u64()
            .unwrap()
    }

    /// Keeps the scrape targets in line with the pods, and reports the addresses of the Ready ones. Never returns.
    async fn follow_pods(&self, set_endpoints: impl Fn(Vec<Ipv4Addr>)) {
        let cluster = &self.cluster;
        let mut scraped = BTreeSet::new();
        loop {
            let mut all = BTreeSet::new();
            let mut ready = Vec::new();
            for pod in cluster.pods().list(&ListParams::default()).await.unwrap() {
                let Some(address) = cluster.kubelet.address(&cluster.env.namespace, &pod.name_any()) else {
                    continue;
                };
                if !scraped.contains(&address) {
                    self.scrape(&pod.name_any(), address);
                }
                all.insert(address);
                let conditions = pod.status.unwrap_or_default().conditions.unwrap_or_default();
                if conditions.iter().any(|it| it.type_ == "Ready" && it.status == "True") {
                    ready.push(address);
                }
            }
            for gone in scraped.difference(&all) {
                cluster
                    .env
                    .prometheus
                    .remove_target("vernemq", (*gone, PORT).into())
                    .unwrap();
            }
            scraped = all;
            set_endpoints(ready);
            tokio::time::sleep(Duration::from_secs(1)).await;
        }
    }

    /// Returns a metric of the messages that the brokers receive in a second.
    fn publish_rate(&self, target: u32) -> Value {
        let query = format!(
            r#"sum(rate(vernemq_mqtt_publish_received{{namespace="{}"}}[30s]))"#,
            self.cluster.env.namespace
        );
        json!({"name": "publish-rate", "prometheus": {"query": query}, "target": {"averageValue": target}})
    }

    /// Gives the API key to the first broker. A new one gets it from the cluster.
    async fn add_key(&self) {
        let hosts = self.cluster.kubelet.directory().join("hosts");
        let add = format!("api-key add key={KEY} scope=mgmt");
        self.release
            .admin(&self.cluster.member_name(0), &hosts, &add)
            .await
            .unwrap();
    }

    /// Creates the offline sessions on three brokers, and queues their messages.
    async fn queue_messages(&self) {
        let messages: Vec<_> = (0..10).map(|number| number.to_string()).collect();
        for session in 0..3 * SESSIONS {
            let (broker, client) = (self.address(session % 3), format!("client-{session}"));
            let connection = eventually_slowly(&client, TIMEOUT, || clients::subscribe(broker, &client)).await;
            connection.disconnect().await.unwrap();
            clients::publish(broker, &client, &messages).await.unwrap();
        }
    }

    /// Returns the number of queued messages that the offline sessions get. Panics if a session is lost.
    async fn fetch_messages(&self, brokers: u32) -> usize {
        let mut delivered = 0;
        for session in 0..3 * SESSIONS {
            let fetched = clients::fetch(self.address(session % brokers), &format!("client-{session}")).await;
            delivered += fetched.unwrap().len();
        }
        delivered
    }

    fn address(&self, ordinal: u32) -> Ipv4Addr {
        let pod = format!("broker-{ordinal}");
        self.cluster.kubelet.address(&self.cluster.env.namespace, &pod).unwrap()
    }

    async fn wait_members(&self, count: u32) {
        self.cluster.wait_pods(count).await;
        for ordinal in 0..count {
            let api = (self.address(ordinal), PORT).into();
            eventually_slowly(&format!("broker-{ordinal} lists {count} members"), TIMEOUT, || async {
                let listed = Broker::new(api, api).listed().await?;
                let is_whole = listed.len() == count as usize && listed.values().all(|runs| *runs);
                is_whole.then_some(()).ok_or(format!("{listed:?}"))
            })
            .await;
        }
    }

    /// Waits until a broker knows `count` subscriptions, including those that it replicates from other brokers.
    async fn wait_subscriptions(&self, ordinal: u32, count: u32) {
        let api = (self.address(ordinal), PORT).into();
        let what = format!("broker-{ordinal} knows {count} subscriptions");
        eventually_slowly(&what, TIMEOUT, || async {
            let metrics = Broker::new(api, api).get("/metrics").await?.text;
            let line = metrics
                .lines()
                .find(|line| line.starts_with("vernemq_router_subscriptions"));
            let is_complete = line.is_some_and(|line| line.ends_with(&format!(" {count}")));
            is_complete.then_some(()).ok_or(format!("{line:?}"))
        })
        .await;
    }
}

#[rstest]
#[case::with_the_operator(true, 3000)]
#[case::with_kubectl_scale(false, 2000)]
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn queued_messages_survive_a_scale_down_only_with_a_drain(#[case] drains: bool, #[case] expected: usize) {
    let brokers = Brokers::start(3, "noauth").await;
    let (cluster, env) = (&brokers.cluster, &brokers.cluster.env);
    brokers.queue_messages().await;
    // A subscription that has not been replicated yet is lost if its broker stops without a drain.
    for ordinal in 0..3 {
        brokers.wait_subscriptions(ordinal, 3 * SESSIONS).await;
    }

    // After `kubectl scale`, the operator only makes the others forget the broker, so that they serve clients again.
    if !drains {
        cluster.grant_cluster_permissions().await;
        env.scale_by_hand("StatefulSet", "broker", 2).await;
        cluster.wait_pods(2).await;
    }
    let _operator = env.operator().await;
    cluster.autoscale(200.0).await;
    brokers.wait_members(2).await;
    cluster.wait_steady().await;

    let delivered = brokers.fetch_messages(2).await;
    println!(
        "with a drain: {drains}: {delivered} of {} queued messages",
        30 * SESSIONS
    );
    assert_eq!(delivered, expected);
    assert_eq!(env.events("broker", reason::UNDRAINED_REMOVAL).await.is_empty(), drains);
}

#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m22_broker_joins_a_cluster_that_has_an_api_key() {
    let brokers = Brokers::start(1, "apikey").await;
    brokers.add_key().await;
    brokers.cluster.joins_with_the_key("vernemq", 2).await;
    brokers.wait_members(2).await;
}

/// The guide's way to stay below `listener.max_connections`.
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn metric_of_connections_adds_a_broker_for_idle_clients() {
    let brokers = Brokers::start_with(1, "noauth", Pods::WithExampleProbes).await;
    let env = &brokers.cluster.env;
    let ids = (0..200).map(|number| format!("device-{number}"));
    let _clients = devices::Devices::new("device").start(brokers.address(0), ids).await;
    let query = format!(
        r#"sum(vernemq_total_active_connections{{namespace="{}"}})"#,
        env.namespace
    );
    let connections = json!({"name": "connections", "prometheus": {"query": query}, "target": {"averageValue": 150}});
    let spec = json!({"metrics": [brokers.publish_rate(4), connections], "membership": {"profileName": "vernemq"}});
    let _operator = env.operator().await;
    env.create(&env.beta("StatefulSet", "broker", spec)).await;
    brokers.wait_members(2).await;
}

/// The brokers have no API key, because M22 alone would then keep the pod.
#[tokio::test]
#[ignore = "needs VerneMQ: make test-vernemq"]
async fn m8_short_pulse_of_load_leaves_no_dead_member() {
    let brokers = Brokers::start(1, "noauth").await;
    let cluster = &brokers.cluster;
    let env = &cluster.env;
    let _operator = env.operator().await;
    cluster.autoscale(200.0).await;
    eventually("the scale-up", TIMEOUT, || async {
        env.replicas("StatefulSet", "broker").await == 2
    })
    .await;
    env.set_load(100.0).await;
    eventually("the scale-down", TIMEOUT, || async {
        env.replicas("StatefulSet", "broker").await == 1
    })
    .await;
    cluster.wait_steady().await;

    let members = Broker::at(brokers.address(0).into()).members().await.unwrap();
    let described = cluster.describe().await;
    assert_eq!(members, [(cluster.member_name(0), true)].into(), "{described}");
    assert!(described.contains(&cluster.left_text(2)), "{described}");
}
