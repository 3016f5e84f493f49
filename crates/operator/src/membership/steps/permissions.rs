//! Checks the RBAC permissions for a leave in steady state, so that a missing one shows before it is needed (M14b).

use autoscaler_api::conditions::{ConditionStatus, reason};
use kube::api::Patch;
use serde_json::json;

use super::live_target::ApiError;
use super::member_check::{MemberCheck, reader};
use crate::api_server::snapshot::Snapshot;
use crate::api_server::{as_field_manager, resources};
use crate::context::Context;
use crate::membership::state::MembershipReport;
use crate::membership::state::parts::MembershipParts;

/// Reports a missing permission in `MembershipHealthy`, unless that condition reports a problem of the members.
pub(super) async fn verify(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    check: &MemberCheck,
    report: &mut MembershipReport,
) {
    if report.healthy.0 != ConditionStatus::True || !parts.membership.is_permission_check_due(check.at) {
        return;
    }
    match try_requests(context, parts.snapshot, check).await {
        Err(ApiError::Forbidden(permission)) => {
            report.healthy = (ConditionStatus::False, reason::FORBIDDEN, permission.to_string());
        }
        // Another failure says nothing about permissions, and can wait for the next periodic check.
        Ok(()) | Err(ApiError::Call(_)) => parts.membership.record_permission_check(check.at),
    }
}

/// Sends the API requests that only an operation needs. A dry run stands for the patch that sets the finalizer.
async fn try_requests(context: &Context, snapshot: &Snapshot, check: &MemberCheck) -> Result<(), ApiError> {
    let target = &check.live.cluster.target;
    let reader = reader(context, &snapshot.namespace, target);
    reader.budgets(&check.live).await?;
    reader.live_pod(&format!("{target}-{}", check.about)).await?;
    reader.data(&check.live, check.about).await?;

    let api = resources::autoscalers(&context.client, Some(&snapshot.namespace));
    let parameters = as_field_manager().dry_run();
    let nothing = Patch::Merge(json!({}));
    let patch = api.patch(&snapshot.name, &parameters, &nothing);
    let patched = context.guard.read("patch the autoscaler in a dry run", patch).await;
    patched.map_err(|error| reader.to_api_error(error, "patch", "patch metricautoscalers"))?;
    Ok(())
}
