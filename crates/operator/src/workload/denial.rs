//! Limits the retries of a request for which the operator lacks an RBAC permission (R36). Without a limit, one missing
//! role would make every autoscaler send a denied request at every evaluation.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::scale_target::TargetError;
use crate::api_server::budget::Budget;
use crate::api_server::rbac::MissingPermission;

/// The time after which an autoscaler retries regardless of the budget, which other autoscalers might always use up.
const LONGEST_WAIT: Duration = Duration::from_mins(5);

/// The retries of all autoscalers.
#[derive(Debug, Default)]
pub(crate) struct Retries {
    budget: Budget,
    /// The last time at which a retry was not denied.
    succeeded: Mutex<Option<Instant>>,
}

impl Retries {
    fn succeeded(&self) -> MutexGuard<'_, Option<Instant>> {
        self.succeeded.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether a request that was denied at this time may be retried. After another retry has succeeded it may,
    /// because the same permission has probably been granted.
    fn allow(&self, denied: Instant) -> bool {
        *self.succeeded() >= Some(denied) || denied.elapsed() >= LONGEST_WAIT || self.budget.try_spend()
    }
}

/// The last denial of one kind of request, if the last such request was denied.
#[derive(Debug, Default)]
pub(crate) struct Denial(Option<Box<(MissingPermission, Instant)>>);

impl Denial {
    /// Returns the last denial as an error, unless the request may be sent.
    pub(crate) fn check(&self, retries: &Retries) -> Result<(), TargetError> {
        match self.0.as_deref() {
            Some((permission, at)) if !retries.allow(*at) => Err(TargetError::Forbidden(permission.clone())),
            Some(_) | None => Ok(()),
        }
    }

    /// Records the result of a request. A denied list is ignored, because the watch cache reports it without a request.
    pub(crate) fn record<T>(&mut self, result: &Result<T, TargetError>, retries: &Retries) {
        let before = self.0.take();
        match result {
            Err(TargetError::Forbidden(permission)) if permission.verb() != "list" => {
                self.0 = Some(Box::new((permission.clone(), Instant::now())));
            }
            Ok(_) if before.is_some() => *retries.succeeded() = Some(Instant::now()),
            Ok(_) | Err(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use kube::core::{ApiResource, GroupVersionKind};
    use tokio::time::advance;

    use super::*;

    /// Evaluates each autoscaler once within 10 seconds, and returns the number of requests.
    async fn requests(denials: &mut [Denial], retries: &Retries, is_allowed: bool) -> usize {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("apps", "v1", "Deployment"));
        let denied = || TargetError::Forbidden(MissingPermission::new("patch", &resource, "/scale", None));
        let (mut sent, pause) = (0, Duration::from_secs(10) / u32::try_from(denials.len()).unwrap());
        for denial in denials {
            advance(pause).await;
            if denial.check(retries).is_ok() {
                sent += 1;
                denial.record(&is_allowed.then_some(()).ok_or_else(denied), retries);
            }
        }
        sent
    }

    #[tokio::test(start_paused = true)]
    async fn r36_denied_autoscalers_share_one_retry_a_second_and_all_recover_with_the_permission() {
        let retries = Retries::default();
        let mut denials: Vec<Denial> = (0..1_000).map(|_| Denial::default()).collect();
        assert_eq!(requests(&mut denials, &retries, false).await, 1_000);
        assert_eq!(requests(&mut denials, &retries, false).await, 10);
        advance(LONGEST_WAIT).await;
        assert_eq!(requests(&mut denials, &retries, false).await, 1_000);
        assert_eq!(requests(&mut denials, &retries, true).await, 1_000);
    }

    #[tokio::test(start_paused = true)]
    async fn r36_one_successful_retry_lets_simultaneous_autoscalers_retry() {
        let (retries, mut denials) = (Retries::default(), [(); 3].map(|()| Denial::default()));
        requests(&mut denials, &retries, false).await;
        let allowed = |denials: &[Denial]| denials.iter().filter(|denial| denial.check(&retries).is_ok()).count();
        assert_eq!(allowed(&denials), 1);
        denials[0].record(&Ok(()), &retries);
        assert_eq!(allowed(&denials), 3);
    }

    #[tokio::test(start_paused = true)]
    async fn r36_single_denied_autoscaler_retries_at_every_evaluation() {
        let (retries, mut denials) = (Retries::default(), [Denial::default()]);
        for _ in 0..3 {
            assert_eq!(requests(&mut denials, &retries, false).await, 1);
        }
    }
}
