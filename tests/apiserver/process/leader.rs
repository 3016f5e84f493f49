//! Leader election between two operators, under process failures, network failures and edits of the Lease.

use autoscaler_testkit::process::{Process, ProcessSpec};
use autoscaler_testkit::tcp_proxy::TcpProxy;
use autoscaler_testkit::wait::eventually;
use k8s_openapi::api::coordination::v1::LeaseSpec;
use k8s_openapi::jiff::{SignedDuration, Timestamp};
use kube::api::{DeleteParams, Patch, PatchParams};
use rstest::rstest;
use serde_json::json;

use crate::operator::SHORT_LEASE;
use crate::shared::{operator_binary, plane};
use crate::test_env::{DEADLINE, Operator, TestEnv, assert_contains, assert_mentions};

/// The lease duration of [`SHORT_LEASE`].
const LEASE: SignedDuration = SignedDuration::from_secs(30);

impl TestEnv {
    async fn lease(&self) -> LeaseSpec {
        let lease = self.leases().get_opt("metric-autoscaler").await.unwrap();
        lease.and_then(|lease| lease.spec).unwrap_or_default()
    }

    /// Waits until the named operator holds the Lease, and returns the Lease's spec.
    async fn wait_holder(&self, name: &str) -> LeaseSpec {
        eventually(&format!("{name} holds the lease"), DEADLINE, || async {
            let lease = self.lease().await;
            if is_held_by(&lease, name) {
                Ok(lease)
            } else {
                Err(format!("{lease:?}"))
            }
        })
        .await
    }

    /// Starts a leader named `a` and a standby named `b`.
    async fn two(&self, flags: &[&str]) -> (Operator, Operator) {
        let leader = self.operator_with("a", flags).await;
        let standby = self.operator_with("b", flags).await;
        (leader, standby)
    }
}

fn is_held_by(lease: &LeaseSpec, name: &str) -> bool {
    // The holder identity is the name, an underscore and a random suffix.
    let holder = lease.holder_identity.as_deref().unwrap_or_default();
    holder.split_once('_').is_some_and(|(before, _)| before == name)
}

fn acquired(lease: &LeaseSpec) -> Timestamp {
    lease.acquire_time.as_ref().unwrap().0
}

fn renewed(lease: &LeaseSpec) -> Timestamp {
    lease.renew_time.as_ref().unwrap().0
}

#[tokio::test]
async fn one_of_two_operators_leads_and_both_are_ready() {
    let env = TestEnv::new("leader").await;
    let (leader, standby) = env.two(SHORT_LEASE).await;
    let first = env.wait_holder("a").await;
    assert_eq!(
        (first.lease_duration_seconds, first.lease_transitions),
        (Some(30), Some(1))
    );
    eventually("the lease is renewed", DEADLINE, || async {
        renewed(&env.lease().await) > renewed(&first)
    })
    .await;
    assert_eq!((leader.leads().await, standby.leads().await), (true, false));
    for operator in [&leader, &standby] {
        for path in ["/readyz", "/healthz"] {
            assert_eq!(operator.get(path).await.unwrap(), (200, "ok\n".to_owned()));
        }
        let (status, metrics) = operator.get("/metrics").await.unwrap();
        assert_eq!(status, 200);
        assert_contains(&metrics, "\nmetric_autoscaler_build_info{version=");
        assert_contains(&metrics, "# EOF\n");
    }
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn standby_takes_over_when_a_killed_leaders_lease_expires() {
    let env = TestEnv::new("leader").await;
    let (leader, standby) = env.two(SHORT_LEASE).await;
    env.wait_holder("a").await;
    leader.process.kill();
    let last = env.lease().await;
    let next = env.wait_holder("b").await;
    let gap = acquired(&next).duration_since(renewed(&last));
    // The takeover must not come before the Lease expires. It may be a few attempts late on a busy machine.
    assert!(gap >= LEASE && gap < LEASE * 2, "taken over after {gap:?}");
    assert_eq!(next.lease_transitions, Some(2));
    standby.wait_leads(true).await;
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn frozen_leader_becomes_a_standby_if_it_resumes_after_its_lease_expired() {
    let env = TestEnv::new("leader").await;
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 2).await;
    let (leader, standby) = env.two(SHORT_LEASE).await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.set_load(300.0).await;
    env.wait_wanted("Deployment", "web", 3).await;
    leader.wait_evaluations(2).await;
    let written = leader.scale_writes().await;
    assert!(written > 0.5, "the leader has scaled");

    leader.process.pause().unwrap();
    env.wait_holder("b").await;
    env.set_load(600.0).await;
    env.wait_wanted("Deployment", "web", 6).await;
    leader.process.resume().unwrap();

    leader.wait_leads(false).await;
    leader.wait_ready().await;
    standby.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 6);
    assert!(
        (leader.scale_writes().await - written).abs() < 0.5,
        "the old leader scaled after its term had ended"
    );
    let lease = env.lease().await;
    assert!(
        is_held_by(&lease, "b") && lease.lease_transitions == Some(2),
        "{lease:?}"
    );
}

#[tokio::test]
async fn terminated_leader_releases_the_lease() {
    let env = TestEnv::new("leader").await;
    let (leader, standby) = env.two(&[]).await;
    env.wait_holder("a").await;
    let status = leader.process.terminate(DEADLINE).await.unwrap();
    assert_eq!(status.code(), Some(0), "{}", leader.process.log_tail(20));
    // The Lease outlasts the wait, so `b` can hold it only if `a` released it.
    env.wait_holder("b").await;
    standby.wait_leads(true).await;
    let status = standby.process.terminate(DEADLINE).await.unwrap();
    assert_eq!(status.code(), Some(0));
    let left = env.lease().await;
    assert_eq!((left.holder_identity.as_deref(), left.acquire_time), (Some(""), None));
}

#[tokio::test]
async fn terminated_standby_does_not_touch_the_lease() {
    let env = TestEnv::new("leader").await;
    let (leader, standby) = env.two(&[]).await;
    env.wait_holder("a").await;
    let status = standby.process.terminate(DEADLINE).await.unwrap();
    assert_eq!(status.code(), Some(0));
    assert!(is_held_by(&env.lease().await, "a") && leader.leads().await);
}

#[rstest]
#[case::deleted(None)]
#[case::erased(Some(json!({"holderIdentity": ""})))]
#[case::shortened(Some(json!({"leaseDurationSeconds": 1})))]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn leader_repairs_a_deleted_or_edited_lease(#[case] edit: Option<serde_json::Value>) {
    let env = TestEnv::new("leader").await;
    let (leader, standby) = env.two(SHORT_LEASE).await;
    let before = env.wait_holder("a").await;
    let (leases, name) = (env.leases(), "metric-autoscaler");
    match edit {
        Some(spec) => {
            let edit = Patch::Merge(json!({ "spec": spec }));
            leases.patch(name, &PatchParams::default(), &edit).await.unwrap();
        }
        None => drop(leases.delete(name, &DeleteParams::default()).await.unwrap()),
    }
    eventually("the lease is restored", DEADLINE, || async {
        let after = LeaseSpec {
            renew_time: before.renew_time.clone(),
            ..env.lease().await
        };
        if after == before {
            Ok(())
        } else {
            Err(format!("{after:?}"))
        }
    })
    .await;
    assert_eq!((leader.leads().await, standby.leads().await), (true, false));
}

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn lease_with_an_unknown_holder_is_taken_only_after_it_expires() {
    let env = TestEnv::new("leader").await;
    let (leader, standby) = env.two(SHORT_LEASE).await;
    env.wait_holder("a").await;
    let edited = Timestamp::now();
    let stranger = Patch::Merge(json!({"spec": {"holderIdentity": "stranger"}}));
    env.leases()
        .patch("metric-autoscaler", &PatchParams::default(), &stranger)
        .await
        .unwrap();
    leader.wait_leads(false).await;
    let next = eventually("a replica takes the lease", DEADLINE, || async {
        let lease = env.lease().await;
        (is_held_by(&lease, "a") || is_held_by(&lease, "b")).then_some(lease)
    })
    .await;
    let gap = acquired(&next).duration_since(edited);
    assert!(gap >= LEASE, "taken over after {gap:?}");
    let leaders = (leader.leads().await, standby.leads().await);
    assert!(leaders != (true, true), "both lead");
}

#[derive(Debug, Clone, Copy)]
enum Failure {
    Cut,
    Silent,
}

#[rstest]
#[case(Failure::Cut)]
#[case(Failure::Silent)]
#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn leader_cut_off_from_the_api_server_stops_before_the_standby_takes_over(#[case] failure: Failure) {
    let env = TestEnv::new("leader").await;
    env.set_load(200.0).await;
    env.workload("Deployment", "web", 2).await;
    let network = TcpProxy::start(env.plane.api_server_address());
    let leader = env.start_operator_via(network.address(), "a", SHORT_LEASE).await;
    leader.wait_ready().await;
    let standby = env.operator_with("b", SHORT_LEASE).await;
    env.autoscale("web", "Deployment", "web", "").await;
    env.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    match failure {
        Failure::Cut => network.cut(),
        Failure::Silent => network.black_hole(),
    }
    env.set_load(500.0).await;
    eventually("the standby takes over", DEADLINE, || async {
        let is_taken = is_held_by(&env.lease().await, "b");
        assert!(
            !(is_taken && leader.leads().await),
            "the lease is taken, and the old leader still leads"
        );
        is_taken
    })
    .await;
    env.wait_wanted("Deployment", "web", 5).await;
    eventually("the old leader is not ready", DEADLINE, || async {
        let (status, text) = leader.get("/readyz").await.unwrap();
        if status == 503 { Ok(()) } else { Err(text) }
    })
    .await;
    env.set_load(300.0).await;
    env.wait_wanted("Deployment", "web", 3).await;

    // Any requests that the old leader had in flight arrive now.
    network.restore();
    leader.wait_ready().await;
    standby.wait_evaluations(3).await;
    assert_eq!(env.replicas("Deployment", "web").await, 3);
    assert!(is_held_by(&env.lease().await, "b"));
    assert_eq!((leader.leads().await, standby.leads().await), (false, true));
}

#[tokio::test]
async fn operator_without_api_server_is_live_but_not_ready() {
    let env = TestEnv::new("leader").await;
    let network = TcpProxy::start(env.plane.api_server_address());
    network.cut();
    // The delay between two attempts follows the lease duration.
    let operator = env.start_operator_via(network.address(), "a", SHORT_LEASE).await;
    let (status, text) = eventually("the operator responds", DEADLINE, || operator.get("/readyz")).await;
    assert!(
        status == 503 && text.starts_with("lease: ") && text.contains("watch"),
        "{status} {text}"
    );
    assert_eq!(operator.get("/healthz").await.unwrap(), (200, "ok\n".to_owned()));
    network.restore();
    operator.wait_ready().await;
    env.wait_holder("a").await;
}

#[tokio::test]
async fn operator_exits_at_startup_if_the_lease_duration_is_too_short() {
    let env = TestEnv::new("leader").await;
    let operator = env
        .start_operator("a", &["--lease-duration=3", "--api-timeout=2.5"])
        .await;
    let status = operator.process.wait_exit(DEADLINE).await.unwrap();
    assert_eq!(status.code(), Some(1));
    // The error names the minimum duration.
    assert_mentions(&operator.process.log_tail(5), &["6 s"]);
}

#[tokio::test]
async fn operator_exits_at_startup_if_an_environment_variable_overrides_the_api_server_url() {
    let directory = plane().await.directory();
    let spec = ProcessSpec::new("redirected", operator_binary(), directory.join("redirected.log"))
        .env("KUBE_RS_DEBUG_OVERRIDE_URL", "http://127.0.0.1:1");
    let process = Process::spawn(&spec).unwrap();
    let status = process.wait_exit(DEADLINE).await.unwrap();
    assert_eq!(status.code(), Some(1));
    assert_contains(&process.log_tail(5), "KUBE_RS_DEBUG_OVERRIDE_URL");
}
