//! Observes the operators under test from outside: through the API server's audit log and the stored status.

use std::sync::atomic::{AtomicU32, Ordering};

use autoscaler_core::History;
use autoscaler_testkit::audit::{Mark, Request};
use autoscaler_testkit::wait::eventually;
use k8s_openapi::api::core::v1::ConfigMap;
use kube::Api;

use crate::test_env::{DEADLINE, TestEnv};

impl TestEnv {
    /// Returns the current position in the audit log.
    pub(crate) fn mark(&self) -> Mark {
        self.audit_log().mark().unwrap()
    }

    /// Returns the operators' requests since `mark`, except watches, Lease requests and patches of MembershipProfiles.
    /// Profiles are cluster-scoped, so an operator that watches them also patches those of other tests.
    pub(crate) async fn requests_since(&self, mark: Mark) -> Vec<Request> {
        let requests = self.all_requests_since(mark).await;
        requests
            .into_iter()
            .filter(|request| request.verb != "watch" && request.resource != "leases" && !is_profile_patch(request))
            .collect()
    }

    /// Returns all of the operators' requests since `mark`, including Lease requests.
    pub(crate) async fn all_requests_since(&self, mark: Mark) -> Vec<Request> {
        // An audit line can be written shortly after its response. So send one more request and wait until it is
        // logged: all earlier requests are then logged too.
        let sentinel = self.send_sentinel().await;
        let user = self.user();
        eventually("the audit log is complete", DEADLINE, || async {
            // The namespace is part of the operators' user name, and of the sentinel's path.
            let requests = self.audit_log().containing_since(mark, &self.namespace).unwrap();
            let complete = requests.iter().any(|request| request.name == sentinel);
            complete.then(|| requests.into_iter().filter(|request| request.user == user).collect())
        })
        .await
    }

    /// Returns the operators' watches that have ended since `mark`.
    pub(crate) fn watches_ended_since(&self, mark: Mark) -> Vec<Request> {
        let ended = self.audit_log().watches_ended_since(mark).unwrap();
        let user = self.user();
        ended.into_iter().filter(|request| request.user == user).collect()
    }

    /// Returns the operators' patches of a scale subresource since `mark`.
    pub(crate) async fn scale_writes_since(&self, mark: Mark) -> Vec<Request> {
        let requests = self.requests_since(mark).await;
        requests
            .into_iter()
            .filter(|request| request.verb == "patch" && request.subresource == "scale")
            .collect()
    }

    /// Returns the history stored in an autoscaler's status.
    pub(crate) async fn history(&self, name: &str) -> History {
        let stored = self.status(name).await.history.unwrap();
        History::decode(&stored).unwrap()
    }

    /// Sends a request for a unique name, and returns that name, which identifies the request in the audit log.
    async fn send_sentinel(&self) -> String {
        static NUMBER: AtomicU32 = AtomicU32::new(0);
        let name = format!("sentinel-{}", NUMBER.fetch_add(1, Ordering::Relaxed));
        let api: Api<ConfigMap> = Api::namespaced(self.client.clone(), &self.namespace);
        assert_eq!(api.get_opt(&name).await.unwrap(), None);
        name
    }
}

fn is_profile_patch(request: &Request) -> bool {
    request.resource == "membershipprofiles" && request.verb == "patch"
}
