//! The control plane that the tests share, and the paths of files in the repository.

use std::path::PathBuf;
use std::sync::Arc;

pub(crate) use acceptance::repository;
use autoscaler_api::Autoscaler;
use autoscaler_testkit::plane::{ControlPlane, PlaneOptions};
use autoscaler_testkit::wait::{DEADLINE, eventually};
use kube::Api;
use kube::api::ListParams;
use tokio::sync::OnceCell;

use crate::targets::writers::install_keda;

/// Returns the shared control plane, and starts it on first use. Each test creates its own namespace and client.
pub(crate) async fn plane() -> &'static Arc<ControlPlane> {
    static PLANE: OnceCell<Arc<ControlPlane>> = OnceCell::const_new();
    PLANE
        .get_or_init(|| async {
            let plane = own_plane().await;
            // Operators and the plugin act on this CRD, so it must not appear in the middle of another test.
            install_keda(&plane).await;
            plane
        })
        .await
}

/// Starts a control plane for one test, which may install objects that affect the whole cluster. It stops with the last
/// environment on it.
pub(crate) async fn own_plane() -> Arc<ControlPlane> {
    own_plane_with(PlaneOptions::default()).await
}

/// Starts a control plane like [`own_plane`], with further options.
pub(crate) async fn own_plane_with(options: PlaneOptions) -> Arc<ControlPlane> {
    // kubectl validates a List against the whole OpenAPI document, which the server builds anew after each new CRD. A
    // busy machine needs more than the default minute for that.
    let options = options.with_ready_pods().with_api_server_arg("--request-timeout=4m");
    let plane = Box::pin(ControlPlane::start(options)).await.unwrap();
    install(&plane).await;
    Arc::new(plane)
}

/// Applies the released cluster-scoped objects, which are the CRDs and the operator's roles.
pub(crate) async fn install(plane: &ControlPlane) {
    plane.apply_file(&definition_file()).await.unwrap();
    plane.apply_file(&profile_definition_file()).await.unwrap();
    for role in ["operator_role.yaml", "metrics_role.yaml", "profile_role.yaml"] {
        plane.apply(&rbac_file(role)).await.unwrap();
    }
    let autoscalers: Api<Autoscaler> = Api::all(plane.client_as_admin());
    let one = ListParams::default().limit(1);
    eventually("the CRD is served", DEADLINE, || autoscalers.list_metadata(&one)).await;
}

/// Returns the path of the released `MetricAutoscaler` CRD.
pub(crate) fn definition_file() -> PathBuf {
    repository().join("crds/metricautoscaler.dev_metricautoscalers.yaml")
}

/// Returns the path of the released `MembershipProfile` CRD.
pub(crate) fn profile_definition_file() -> PathBuf {
    repository().join("crds/metricautoscaler.dev_membershipprofiles.yaml")
}

/// Reads one file of `config/rbac`.
pub(crate) fn rbac_file(name: &str) -> String {
    std::fs::read_to_string(repository().join("config/rbac").join(name)).unwrap()
}

/// Returns the path of the operator binary that `make programs` builds. `TESTED_OPERATOR` overrides it.
pub(crate) fn operator_binary() -> PathBuf {
    if let Some(other) = std::env::var_os("TESTED_OPERATOR") {
        return other.into();
    }
    let test = std::env::current_exe().unwrap();
    let mut candidates = test.ancestors().map(|directory| directory.join("metric-autoscaler"));
    let program = candidates.find(|path| path.is_file());
    program.expect("metric-autoscaler is missing: run `make programs`")
}
