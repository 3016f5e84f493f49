//! Checks the RBAC permissions of a test environment's operators. The permissions must be in effect before an operator
//! starts, and no request may have been denied when the test ends.

use std::sync::atomic::Ordering;

use autoscaler_api::GROUP;
use autoscaler_testkit::audit::AuditLog;
use autoscaler_testkit::rights::Right;
use autoscaler_testkit::wait::eventually;
use k8s_openapi::api::authorization::v1::SubjectAccessReview;
use kube::Api;
use kube::api::PostParams;
use serde_json::json;

use crate::test_env::{DEADLINE, TestEnv};

impl TestEnv {
    /// Returns the user name of the operators' service account.
    pub(crate) fn user(&self) -> String {
        format!("system:serviceaccount:{}:metric-autoscaler", self.namespace)
    }

    /// Waits until the standard bindings are in effect. It checks one permission each of the operator role, the profile
    /// role and the leader role.
    pub(crate) async fn wait_for_own_rights(&self) {
        let own = ["metricautoscalers", "membershipprofiles"].map(|kind| Right::new(GROUP, kind, "list"));
        self.wait_for_rights(&own).await;
        let lease = Right {
            name: "metric-autoscaler".to_owned(),
            ..Right::new("coordination.k8s.io", "leases", "update")
        };
        self.wait_for_rights(&[lease]).await;
    }

    /// Waits until the operators of this test environment have these permissions.
    pub(crate) async fn wait_for_rights(&self, rights: &[Right]) {
        for right in rights {
            let allowed = || self.is_allowed(right);
            eventually(&format!("{right:?} is granted"), DEADLINE, allowed).await;
        }
    }

    pub(crate) async fn is_allowed(&self, right: &Right) -> bool {
        let Right {
            group,
            resource,
            verb,
            name,
        } = right;
        let (resource, subresource) = resource.split_once('/').unwrap_or((resource, ""));
        let attributes = json!({
            "namespace": self.namespace, "group": group, "resource": resource, "subresource": subresource, "verb": verb,
            "name": name,
        });
        let review = json!({"metadata": {}, "spec": {"user": self.user(), "resourceAttributes": attributes}});
        let review: SubjectAccessReview = serde_json::from_value(review).unwrap();
        let api: Api<SubjectAccessReview> = Api::all(self.client.clone());
        let review = api.create(&PostParams::default(), &review).await.unwrap();
        review.status.is_some_and(|status| status.allowed)
    }

    /// Declares that this test expects denied requests, which disables the check in `drop`.
    pub(crate) fn rights_are_missing(&self) {
        self.lacks_rights.store(true, Ordering::Relaxed);
    }

    pub(crate) fn audit_log(&self) -> AuditLog {
        AuditLog::new(self.plane.audit_log_path())
    }

    /// Fails the test if the API server denied one of the operator's requests, unless the test removed a permission on
    /// purpose.
    pub(crate) fn assert_nothing_was_denied(&self) {
        if self.lacks_rights.load(Ordering::Relaxed) {
            return;
        }
        let denied = self.audit_log().forbidden_since(self.began, &self.user()).unwrap();
        assert!(denied.is_empty(), "the operator lacks an RBAC permission: {denied:#?}");
    }
}
