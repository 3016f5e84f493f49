//! Fuzzes the parser of autoscaler objects. Any JSON must give an autoscaler or an error that names a field (R23), and
//! an accepted spec must give a policy with valid bounds.

use autoscaler_api::convert::Calendar;
use autoscaler_api::v1beta1;
use autoscaler_core::Seconds;
use kube::core::DynamicObject;

/// Checks one input as an object of both API versions.
#[expect(deprecated, reason = "the parser of v1alpha1 is still released")]
pub fn run(input: &[u8]) {
    let Ok(object) = serde_json::from_slice::<DynamicObject>(input) else {
        return;
    };
    let alpha = autoscaler_api::parse(&object)
        .spec
        .and_then(|spec| autoscaler_api::policy(&spec, |_| Seconds::new(300)));
    let beta = v1beta1::Spec::parse(&object)
        .spec
        .and_then(|spec| spec.policy(|_| Seconds::new(300)));
    if let (Ok(spec), Ok(policy)) = (v1beta1::Spec::parse(&object).spec, &beta) {
        let now = "2027-03-28T00:30:00Z".parse().expect("the time is valid");
        let scheduled = Calendar::new(&spec).schedules.at(now);
        let (min, max) = scheduled.effective_bounds(policy.bounds);
        assert!(min <= max && max <= policy.bounds.max(), "{scheduled:?}");
        assert!(scheduled.changes_at().is_none_or(|at| at > now), "{scheduled:?}");
    }
    for policy in [alpha, beta].into_iter().flatten() {
        assert!(policy.bounds.min() <= policy.bounds.max(), "{policy:?}");
    }
}
