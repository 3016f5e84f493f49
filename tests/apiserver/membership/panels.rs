//! The membership panels of the dashboard, during a leave.

use autoscaler_api::conditions::reason;

use super::member_cluster::MemberCluster;
use crate::install::manifests::dashboard::{MEMBERS, all_show_something, queries};

#[tokio::test]
#[ignore = "slow: make test-extended"]
async fn every_membership_panel_has_data_during_a_pending_leave() {
    let cluster = MemberCluster::new("panels", 3).await;
    cluster.close_gate().await;
    let env = &cluster.env;
    let operator = env.operator().await;
    env.prometheus.add_target("panels", operator.address, &[]).unwrap();
    cluster.autoscale(200.0).await;
    cluster.wait_stable("False", reason::GATE_CLOSED).await;
    let mut queries = queries();
    queries.retain(|query| query.row == MEMBERS);
    assert!(queries.len() > 5);
    all_show_something(env, &queries).await;
}
