//! Joins of VerneMQ brokers that need an API key, which a new broker gets from its cluster only after it has joined
//! (M22).

use autoscaler_api::conditions::reason;
use autoscaler_testkit::vernemq::Broker;
use autoscaler_testkit::wait::eventually_slowly;
use serde_json::json;

use super::crash_case::CrashCase;
use super::member_cluster::{MemberCluster, TIMEOUT};
use crate::operator::Operator;

pub(crate) const KEY: &str = "key-of-a-test";

impl MemberCluster {
    /// Starts an operator that has this credential for the namespace.
    pub(crate) async fn operator_with_credential(&self, name: &str, secret: &str) -> Operator {
        let directory = self.env.directory.join("credentials");
        std::fs::create_dir_all(&directory).unwrap();
        std::fs::write(directory.join(format!("{}.{name}", self.env.namespace)), secret).unwrap();
        let flags = ["--credentials-dir", &directory.display().to_string()];
        self.env.operator_with("operator", &flags).await
    }

    /// Scales up by one broker, and fails as soon as the join stalls or a broker rejects the key.
    pub(crate) async fn joins_with_the_key(&self, profile: &str, members: u32) {
        let _operator = self.operator_with_credential("vernemq-api-key", KEY).await;
        self.autoscale_by(profile, f64::from(members) * 100.0).await;
        eventually_slowly("the join ends", TIMEOUT, || async {
            let text = self.describe().await;
            assert!(
                !text.contains(reason::JOIN_STALLED) && !text.contains("HTTP 401"),
                "{text}"
            );
            text.contains(&self.joined_text(members))
        })
        .await;
    }
}

impl CrashCase {
    /// Starts two simulated brokers with a key. A third one gets the key 4 s after it has joined.
    async fn with_a_key() -> Self {
        let flags = ["--auth-mode=apikey", r#"--knobs={"hears_keys_after_seconds": 80}"#];
        let case = Self::with_options("api-key", 2, 15, |options| {
            options.flags = flags.map(str::to_owned).into();
        })
        .await;
        case.edit_profile(json!({"times": {"gossipSeconds": 10, "stallSeconds": 60}}))
            .await;
        add_key(&case.broker(0).unwrap()).await;
        case
    }
}

async fn add_key(broker: &Broker) {
    let add = ["api-key", "add", &format!("key={KEY}")].map(str::to_owned);
    broker.vmq_admin(&add).await.unwrap();
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn m22_operator_sends_the_api_key_to_a_new_broker_only_after_the_broker_knows_it() {
    let case = CrashCase::with_a_key().await;
    case.cluster.joins_with_the_key(&case.cluster.env.namespace, 3).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn new_broker_that_rejects_the_api_key_joins_once_the_key_is_added() {
    let case = CrashCase::with_a_key().await;
    let cluster = &case.cluster;
    let _operator = cluster.operator_with_credential("vernemq-api-key", KEY).await;
    cluster.autoscale_by(&cluster.env.namespace, 300.0).await;
    // Another API client, such as a dashboard, sends the key before the new broker knows it.
    let broker = eventually_slowly("the new broker answers", TIMEOUT, || async {
        let broker = case.broker(2).ok_or("the pod is not running")?.with_key(KEY);
        broker.get("/api/v1/cluster/show").await.map(|_| broker.clone())
    })
    .await;

    cluster.wait_describe("HTTP 401").await;
    for message in [
        cluster.wait_healthy("False", reason::MEMBER_SILENT).await,
        cluster.wait_stable("False", reason::MEMBER_JOINING).await,
    ] {
        let names_broker = |error: &str| error.contains("broker-2 ") && error.contains("HTTP 401");
        assert!(message.split("; ").any(names_broker), "{message}");
    }
    add_key(&broker).await;
    case.wait_steady_with(3).await;
}
