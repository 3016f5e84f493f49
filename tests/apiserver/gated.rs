//! Test environments in which the API server holds the operator's writes at a gate. A test can change anything between
//! the operator's read and its write, in an order that does not depend on timing.
//!
//! The operators lack the RBAC permission for the write, so the API server falls back to an authorization webhook. The
//! webhook allows the write, but responds only after the test has opened the gate.

mod authorizer;

use autoscaler_api::GROUP;
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::wait::eventually;
use tokio::sync::{OnceCell, RwLock, RwLockReadGuard, RwLockWriteGuard};

use crate::shared::install;
use crate::test_env::{DEADLINE, TestEnv};
use authorizer::Authorizer;
use autoscaler_testkit::rights::Right;

struct Gated {
    plane: ControlPlane,
    authorizer: Authorizer,
}

/// A lock on the installed CRD. Tests that need the released CRD take a read lock, and tests that replace it a write
/// lock.
static CRD: RwLock<()> = RwLock::const_new(());

/// Returns the control plane that has the authorization webhook, with the released CRD. KEDA is never installed on it.
pub(crate) async fn plane() -> (&'static ControlPlane, RwLockReadGuard<'static, ()>) {
    (&gated().await.plane, CRD.read().await)
}

/// Returns the same control plane as [`plane`] for exclusive use. The caller may replace the CRD, and must restore it.
pub(crate) async fn exclusive_plane() -> (&'static ControlPlane, RwLockWriteGuard<'static, ()>) {
    (&gated().await.plane, CRD.write().await)
}

async fn gated() -> &'static Gated {
    static GATED: OnceCell<Gated> = OnceCell::const_new();
    GATED
        .get_or_init(|| async {
            let authorizer = Authorizer::start();
            let options = authorizer.arguments().into_iter().fold(
                PlaneOptions::default().with_ready_pods(),
                PlaneOptions::with_api_server_arg,
            );
            let plane = ControlPlane::start(options).await.unwrap();
            install(&plane).await;
            Gated { plane, authorizer }
        })
        .await
}

/// A test environment with a gate that can hold one kind of write.
pub(crate) struct GatedEnv {
    pub(crate) env: TestEnv,
    authorizer: &'static Authorizer,
    _definition: RwLockReadGuard<'static, ()>,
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
        let (plane, definition) = plane().await;
        let authorizer = &gated().await.authorizer;
        let env = TestEnv::on(plane, name).await;
        env.revoke_permissions(rights).await;
        authorizer.close(&env.namespace);
        authorizer.open(&env.namespace);
        Self {
            env,
            authorizer,
            _definition: definition,
        }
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
