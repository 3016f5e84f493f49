//! Reads the PersistentVolumeClaims (PVCs) of members, and deletes those of a member that has left (M16, M26).

use autoscaler_core::membership::{Fact, Operation, World};
use k8s_openapi::api::apps::v1::StatefulSet;
use k8s_openapi::api::authorization::v1::{ResourceAttributes, SelfSubjectAccessReview, SelfSubjectAccessReviewSpec};
use k8s_openapi::api::core::v1::{PersistentVolumeClaim, Pod, PodSpec, Volume};
use kube::api::{DeleteParams, PostParams, Preconditions};
use kube::{Api, ResourceExt};

use super::live_target::{ApiError, LiveTarget, Reader, proof_expiry};
use crate::api_server::guard::CallError;
use crate::context::Context;

/// The PVCs that the target's `volumeClaimTemplates` have given to one ordinal.
#[derive(Debug, Clone, Default)]
pub(super) struct Claims(Vec<PersistentVolumeClaim>);

impl Claims {
    pub(super) async fn read(reader: &Reader<'_>, live: &LiveTarget, ordinal: u32) -> Result<Self, ApiError> {
        let api: Api<PersistentVolumeClaim> = Api::namespaced(reader.client.clone(), reader.namespace);
        let mut claims = Vec::new();
        for template in &live.claim_templates {
            let name = format!("{template}-{}-{ordinal}", reader.name);
            let found = reader.guard.read("read the claim", api.get_opt(&name)).await;
            claims.extend(found.map_err(|error| reader.to_api_error(error, "get", "get persistentvolumeclaims"))?);
        }
        Ok(Self(claims))
    }

    /// Returns whether a PVC may hold an earlier pod's data (M16). Returns `Unknown` while such a PVC is being deleted.
    pub(super) fn are_stale(&self) -> Fact {
        let filled = self.0.iter().filter(|claim| may_hold_data(claim));
        let stays = filled.map(|claim| if is_going(claim) { Fact::Unknown } else { Fact::Yes });
        stays.max().unwrap_or(Fact::No)
    }

    /// Returns whether the data of a member without a pod still exists (M10): `Yes` if the member has a PVC, and
    /// `Unknown` if the data may be on another volume.
    pub(super) fn data(&self, live: &LiveTarget) -> Fact {
        if !self.0.is_empty() {
            Fact::Yes
        } else if live.pod_template.as_deref().is_some_and(keeps_data) {
            Fact::Unknown
        } else {
            Fact::No
        }
    }

    /// Returns whether a PVC is being deleted.
    pub(super) fn is_terminating(&self) -> bool {
        self.0.iter().any(|claim| claim.metadata.deletion_timestamp.is_some())
    }

    /// Returns the UIDs of the PVCs that Kubernetes does not delete. If there is a pod, only those that it mounts count,
    /// because a pod can be older than a template.
    pub(super) fn retained(&self, pod: Option<&Pod>) -> Vec<String> {
        let is_mounted = |claim: &PersistentVolumeClaim, spec: &PodSpec| {
            let volumes = spec.volumes.iter().flatten();
            let mut mounted = volumes.filter_map(|volume| volume.persistent_volume_claim.as_ref());
            mounted.any(|source| source.claim_name == claim.name_any())
        };
        let spec = pod.and_then(|pod| pod.spec.as_ref());
        let retained = self.0.iter().filter(|claim| !is_going(claim));
        let own = retained.filter(|claim| spec.is_none_or(|spec| is_mounted(claim, spec)));
        own.filter_map(ResourceExt::uid).collect()
    }

    /// Deletes the operation's PVCs by their UIDs, and returns their names. Deletes none if the target's spec has changed
    /// since the check that saw `world`.
    pub(super) async fn delete(
        &self,
        context: &Context,
        reader: &Reader<'_>,
        operation: &Operation,
        world: &World,
    ) -> Result<Vec<String>, CallError> {
        // No precondition can name another object, so the target is read again just before the requests.
        let deadline = proof_expiry(context.clock.boot());
        let targets: Api<StatefulSet> = Api::namespaced(reader.client.clone(), reader.namespace);
        let target = reader.guard.read("read the target", targets.get(reader.name)).await?;
        if target.uid().as_ref() != Some(&world.target.uid)
            || target.metadata.generation != Some(world.target.generation)
        {
            return Ok(Vec::new());
        }
        let api: Api<PersistentVolumeClaim> = Api::namespaced(reader.client.clone(), reader.namespace);
        let mut deleted = Vec::new();
        let uids: Vec<_> = operation.claims_among(&world.subject.claims).collect();
        let is_due =
            |claim: &&PersistentVolumeClaim| claim.metadata.uid.as_ref().is_some_and(|uid| uids.contains(&uid));
        for claim in self.0.iter().filter(is_due) {
            let (name, uid) = (claim.name_any(), claim.uid());
            let parameters = DeleteParams::default().preconditions(Preconditions {
                uid,
                resource_version: None,
            });
            let deletion = api.delete(&name, &parameters);
            reader.guard.write_until("delete the claim", deadline, deletion).await?;
            tracing::info!(namespace = %reader.namespace, target = %reader.name, claim = %name, "deleted a claim");
            context.metrics.claim_deleted();
            deleted.push(name);
        }
        Ok(deleted)
    }
}

/// Returns whether the operator has the RBAC permission to delete PVCs.
pub(super) async fn may_delete(reader: &Reader<'_>) -> Result<bool, ApiError> {
    let review = SelfSubjectAccessReview {
        spec: SelfSubjectAccessReviewSpec {
            resource_attributes: Some(ResourceAttributes {
                namespace: Some(reader.namespace.to_owned()),
                resource: Some("persistentvolumeclaims".to_owned()),
                verb: Some("delete".to_owned()),
                ..ResourceAttributes::default()
            }),
            ..SelfSubjectAccessReviewSpec::default()
        },
        ..SelfSubjectAccessReview::default()
    };
    let (api, parameters) = (Api::all(reader.client.clone()), PostParams::default());
    let reviewed = api.create(&parameters, &review);
    let reviewed = reader.guard.read("check a permission", reviewed).await?;
    Ok(reviewed.status.is_some_and(|status| status.allowed))
}

/// Returns the command that restores the members above the target's ordinals, if their PVCs remain (M10).
pub(super) async fn advice_to_restore(
    reader: &Reader<'_>,
    live: &LiveTarget,
    may_be_undrained: impl Fn(u32) -> bool,
) -> Result<Option<String>, ApiError> {
    let mut ordinals = live.target.ordinals();
    let first = ordinals.end;
    while may_be_undrained(ordinals.end) && Claims::read(reader, live, ordinals.end).await?.are_stale().is_yes() {
        ordinals.end += 1;
    }
    let Reader { namespace, name, .. } = reader;
    Ok((ordinals.end > first).then(|| {
        format!(
            "the PersistentVolumeClaims of {name}-{first} and any higher ordinals have no pod, and may hold the only copy \
             of some data: to bring their members back, run kubectl scale statefulset {name} -n {namespace} --replicas={}",
            ordinals.len()
        )
    }))
}

/// Returns whether a PVC is about to be deleted, which includes a PVC owned by its pod (`whenScaled: Delete`).
fn is_going(claim: &PersistentVolumeClaim) -> bool {
    claim.metadata.deletion_timestamp.is_some() || claim.owner_references().iter().any(|owner| owner.kind == "Pod")
}

/// Returns whether a PVC may hold data. A Pending PVC without a volume or a data source cannot, because its pod never
/// started, for example for lack of capacity or quota.
fn may_hold_data(claim: &PersistentVolumeClaim) -> bool {
    let phase = claim.status.as_ref().and_then(|status| status.phase.as_deref());
    let is_filled = claim
        .spec
        .as_ref()
        .is_some_and(|spec| spec.volume_name.is_some() || spec.data_source.is_some() || spec.data_source_ref.is_some());
    phase != Some("Pending") || is_filled
}

/// Returns whether a pod spec has a volume that may outlive the pod, apart from those of `volumeClaimTemplates`.
fn keeps_data(pod: &PodSpec) -> bool {
    let goes_with_pod = |volume: &Volume| {
        volume.empty_dir.is_some()
            || volume.ephemeral.is_some()
            || volume.config_map.is_some()
            || volume.secret.is_some()
            || volume.projected.is_some()
            || volume.downward_api.is_some()
            || volume.image.is_some()
    };
    !pod.volumes.iter().flatten().all(goes_with_pod)
}

#[cfg(test)]
mod tests {
    use rstest::rstest;
    use serde_json::json;

    use super::*;

    #[rstest]
    #[case::kept(json!({}), Fact::Yes)]
    #[case::owned_by_its_pod(
        json!({"ownerReferences": [{"apiVersion": "v1", "kind": "Pod", "name": "broker-1", "uid": "u"}]}),
        Fact::Unknown
    )]
    #[case::terminating(json!({"deletionTimestamp": "2026-01-01T00:00:00Z"}), Fact::Unknown)]
    fn m10_data_on_a_pvc_that_is_being_deleted_counts_as_unknown(
        #[case] metadata: serde_json::Value,
        #[case] expected: Fact,
    ) {
        let claim = serde_json::from_value(json!({"metadata": metadata, "status": {"phase": "Bound"}})).unwrap();
        assert_eq!(Claims(vec![claim]).are_stale(), expected);
    }

    #[test]
    fn m26_claim_that_the_leaving_pod_does_not_mount_is_not_its_own() {
        let claim = |name: &str| serde_json::from_value(json!({"metadata": {"name": name, "uid": name}})).unwrap();
        let claims = Claims(vec![claim("data-web-2"), claim("added-web-2")]);
        let volumes = json!([{"name": "data", "persistentVolumeClaim": {"claimName": "data-web-2"}}]);
        let pod = serde_json::from_value(json!({"spec": {"containers": [], "volumes": volumes}})).unwrap();
        assert_eq!(claims.retained(Some(&pod)), ["data-web-2"]);
    }
}
