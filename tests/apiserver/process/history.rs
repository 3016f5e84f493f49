//! The stored history across restarts and leader changes (R13 to R16). Stopping an operator must never cause an earlier
//! scale-down or a larger step.

mod handover;
mod interrupted;
pub(crate) mod restart;

use autoscaler_testkit::wait::DEADLINE;

use crate::operator::Operator;
use crate::test_env::TestEnv;

/// Sends SIGTERM, and waits until the operator has exited.
async fn shut_down(operator: Operator) {
    let ended = operator.process.terminate(DEADLINE).await;
    assert!(ended.is_some_and(|status| status.success()), "{ended:?}");
}

impl TestEnv {
    /// Creates a Deployment `web` whose load needs its 5 replicas, and an autoscaler with a 5-minute stabilization
    /// window.
    async fn settle_at_five(&self) {
        self.set_load(500.0).await;
        self.create_workload("Deployment", "web", 5).await;
        let spec = self
            .default_spec("")
            .replace("stabilizationWindowSeconds: 0", "stabilizationWindowSeconds: 300");
        self.apply_autoscaler("web", "Deployment", "web", &spec).await;
        self.wait_condition("web", "Ready", "True", "ValidMetricFound").await;
    }
}
