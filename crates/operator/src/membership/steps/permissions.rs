//! Checks the RBAC permissions for a leave in steady state, so that a missing one shows before it is needed (M14b).

use kube::api::Patch;
use serde_json::json;

use super::claims::Claims;
use super::live_target::ApiError;
use super::member_check::{MemberCheck, reader};
use crate::api_server::rbac::MissingBinding;
use crate::api_server::snapshot::Snapshot;
use crate::api_server::{as_field_manager, resources};
use crate::context::Context;
use crate::membership::state::parts::MembershipParts;

/// Returns a permission that the operator lacks, if the check of the permissions is due.
pub(super) async fn find_missing(
    context: &Context,
    parts: &mut MembershipParts<'_>,
    check: &MemberCheck,
) -> Option<MissingBinding> {
    if !parts.membership.checks.is_permission_check_due(check.at) {
        return None;
    }
    // Another failure says nothing about permissions, and can wait for the next periodic check.
    if let Err(ApiError::Forbidden(permission)) = try_requests(context, parts.snapshot, check).await {
        return Some(permission);
    }
    parts.membership.checks.permissions_checked_at = Some(check.at);
    None
}

/// Sends the API requests that only an operation needs. A dry run stands for the patch that sets the finalizer.
async fn try_requests(context: &Context, snapshot: &Snapshot, check: &MemberCheck) -> Result<(), ApiError> {
    let target = &check.live.cluster.target;
    let reader = reader(context, &snapshot.namespace, target);
    reader.budgets(&check.live).await?;
    reader.live_pod(&format!("{target}-{}", check.about)).await?;
    Claims::read(&reader, &check.live, check.about).await?;

    let api = resources::autoscalers(&context.client, Some(&snapshot.namespace));
    let parameters = as_field_manager().dry_run();
    let nothing = Patch::Merge(json!({}));
    let patch = api.patch(&snapshot.name, &parameters, &nothing);
    let patched = context.guard.read("patch the autoscaler in a dry run", patch).await;
    patched.map_err(|error| reader.to_api_error(error, "patch", "patch metricautoscalers"))?;
    Ok(())
}
