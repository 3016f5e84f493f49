//! The panels of the dashboard that are about members, while one is to leave.

use autoscaler_api::conditions::reason;

use super::member_cluster::MemberCluster;
use crate::manifests::dashboard::{MEMBERS, all_show_something, queries};

#[tokio::test]
async fn every_panel_of_members_shows_something_while_one_is_to_leave() {
    let cluster = MemberCluster::new("panels", 3).await;
    cluster.shut_the_gate().await;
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
