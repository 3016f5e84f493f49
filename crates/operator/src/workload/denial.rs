//! Limits the retries of a request that RBAC or admission control has denied (R36). Without a limit, one missing role
//! or one admission policy would make every autoscaler send a denied request at every evaluation.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::scale_target::TargetError;
use crate::api_server::budget::Budget;

/// The time after which an autoscaler retries regardless of the budget, which other autoscalers might always use up.
const LONGEST_WAIT: Duration = Duration::from_mins(5);

/// The retries of all autoscalers.
#[derive(Debug)]
pub(crate) struct Retries {
    budget: Budget,
    /// The last time at which a retry was not denied.
    succeeded: Mutex<Option<Instant>>,
}

impl Default for Retries {
    fn default() -> Self {
        Self {
            budget: Budget::one_every(Duration::from_secs(1)),
            succeeded: Mutex::default(),
        }
    }
}

impl Retries {
    fn succeeded(&self) -> MutexGuard<'_, Option<Instant>> {
        self.succeeded.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns whether a request that was denied at this time may be retried. After another retry has succeeded it may,
    /// because the cause has probably been removed for both.
    fn allow(&self, denied: Instant) -> bool {
        *self.succeeded() >= Some(denied) || denied.elapsed() >= LONGEST_WAIT || self.budget.try_spend()
    }
}

/// The last request of one kind, with its error and its time, if it was denied. `R` holds the request's parameters.
#[derive(Debug, Default)]
pub(crate) struct Denial<R>(Option<Box<(R, TargetError, Instant)>>);

impl<R: PartialEq> Denial<R> {
    /// Returns the last denial as an error, unless the request may be sent. A different request always may, because an
    /// admission policy that denies a scale-down can still allow a scale-up.
    pub(crate) fn check(&self, request: &R, retries: &Retries) -> Result<(), TargetError> {
        match self.0.as_deref() {
            Some((denied, error, at)) if denied == request && !retries.allow(*at) => {
                error.as_denial().map_or(Ok(()), Err)
            }
            Some(_) | None => Ok(()),
        }
    }

    /// Records the result of a request.
    pub(crate) fn record<T>(&mut self, request: R, result: &Result<T, TargetError>, retries: &Retries) {
        if result.is_ok() && self.0.as_deref().is_some_and(|(denied, ..)| *denied == request) {
            *retries.succeeded() = Some(Instant::now());
        }
        let denial = result.as_ref().err().and_then(TargetError::as_denial);
        self.0 = denial.map(|error| Box::new((request, error, Instant::now())));
    }
}

#[cfg(test)]
mod tests {
    use kube::core::{ApiResource, GroupVersionKind};
    use tokio::time::advance;

    use super::*;
    use crate::api_server::rbac::MissingPermission;

    /// Evaluates each autoscaler once within 10 seconds, and returns the number of requests.
    async fn requests(denials: &mut [Denial<()>], retries: &Retries, is_allowed: bool) -> usize {
        let resource = ApiResource::from_gvk(&GroupVersionKind::gvk("apps", "v1", "Deployment"));
        let denied = || TargetError::Forbidden(MissingPermission::new("patch", &resource, "/scale", None));
        let (mut sent, pause) = (0, Duration::from_secs(10) / u32::try_from(denials.len()).unwrap());
        for denial in denials {
            advance(pause).await;
            if denial.check(&(), retries).is_ok() {
                sent += 1;
                denial.record((), &is_allowed.then_some(()).ok_or_else(denied), retries);
            }
        }
        sent
    }

    #[tokio::test(start_paused = true)]
    async fn r36_denied_autoscalers_share_one_retry_a_second_and_all_recover_with_the_permission() {
        let retries = Retries::default();
        let mut denials: Vec<Denial<()>> = (0..1_000).map(|_| Denial::default()).collect();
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
        let allowed = |denials: &[Denial<()>]| {
            denials
                .iter()
                .filter(|denial| denial.check(&(), &retries).is_ok())
                .count()
        };
        assert_eq!(allowed(&denials), 1);
        denials[0].record((), &Ok(()), &retries);
        assert_eq!(allowed(&denials), 3);
    }

    #[tokio::test(start_paused = true)]
    async fn r36_rejected_replica_count_does_not_delay_a_write_of_another_count() {
        let (retries, mut denial) = (Retries::default(), Denial::default());
        denial.record::<()>(2, &Err(TargetError::Rejected("no scale-downs".to_owned())), &retries);
        assert!(denial.check(&2, &retries).is_ok());
        assert_eq!(denial.check(&2, &retries).unwrap_err().to_string(), "no scale-downs");
        assert!(denial.check(&5, &retries).is_ok());
    }

    #[tokio::test(start_paused = true)]
    async fn r36_single_denied_autoscaler_retries_at_every_evaluation() {
        let (retries, mut denials) = (Retries::default(), [Denial::default()]);
        for _ in 0..3 {
            assert_eq!(requests(&mut denials, &retries, false).await, 1);
        }
    }
}
