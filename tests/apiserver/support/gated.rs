//! Test environments in which the API server holds the operator's writes at a gate. A test can change anything between
//! the operator's read and its write, in an order that does not depend on timing.
//!
//! The operators lack the RBAC permission for the write, so the API server falls back to an authorization webhook. The
//! webhook allows the write, but responds only after the test has opened the gate.

use autoscaler_api::GROUP;
use autoscaler_testkit::rights::Right;
use autoscaler_testkit::wait::eventually;

use crate::second_plane::{Authorizer, SecondPlane};
use crate::test_env::{DEADLINE, TestEnv};

/// A test environment with a gate that can hold one kind of write.
pub(crate) struct GatedEnv {
    pub(crate) env: TestEnv,
    authorizer: &'static Authorizer,
}

impl GatedEnv {
    /// Returns an environment whose gate holds writes to the scale subresource, and is closed.
    pub(crate) async fn closed(name: &str) -> Self {
        let scales = ["deployments/scale", "replicasets/scale", "statefulsets/scale"];
        let rights = scales.map(|scale| Right::new("apps", scale, "patch"));
        let gated = Self::open_to(name, &rights).await;
        gated.close();
        gated
    }

    /// Returns an environment whose gate holds status writes, and is initially open.
    pub(crate) async fn for_status_writes(name: &str) -> Self {
        Self::open_to(name, &[Right::new(GROUP, "metricautoscalers/status", "patch")]).await
    }

    async fn open_to(name: &str, rights: &[Right]) -> Self {
        let authorizer = &SecondPlane::shared().await.authorizer;
        let env = TestEnv::on_second_plane(name).await;
        env.revoke_permissions(rights).await;
        authorizer.close(&env.namespace);
        authorizer.open(&env.namespace);
        Self { env, authorizer }
    }

    /// Holds all further writes.
    pub(crate) fn close(&self) {
        self.authorizer.close(&self.env.namespace);
    }

    /// Lets the waiting writes and all further ones pass.
    pub(crate) fn open(&self) {
        self.authorizer.open(&self.env.namespace);
    }

    /// Waits until a write has reached the gate.
    pub(crate) async fn wait_for_a_write(&self) {
        eventually("a write has reached the gate", DEADLINE, || async {
            self.authorizer.has_held_request(&self.env.namespace)
        })
        .await;
    }
}
