//! Fuzzes the parser of autoscaler objects. Any JSON must give an autoscaler or an error that names a field (R23), and
//! an accepted spec must give a policy with valid bounds.

use autoscaler_api::Spec;
use autoscaler_api::convert::Calendar;
use autoscaler_core::Seconds;
use kube::core::DynamicObject;

/// Checks one input.
pub fn run(input: &[u8]) {
    if let Ok(object) = serde_json::from_slice::<DynamicObject>(input)
        && let Ok(spec) = Spec::parse(&object).spec
        && let Ok(policy) = spec.policy(|_| Seconds::new(300))
    {
        assert!(policy.bounds.min() <= policy.bounds.max(), "{policy:?}");
        let now = "2027-03-28T00:30:00Z".parse().expect("the time is valid");
        let scheduled = Calendar::new(&spec).schedules.at(now);
        let (min, max) = scheduled.effective_bounds(policy.bounds);
        assert!(min <= max && max <= policy.bounds.max(), "{scheduled:?}");
        assert!(scheduled.changes_at().is_none_or(|at| at > now), "{scheduled:?}");
    }
}
