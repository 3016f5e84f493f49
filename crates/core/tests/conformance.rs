//! Runs the cases of the HPA's own tests (Kubernetes v1.36, `pkg/controller/podautoscaler/*_test.go`) against this
//! crate.
//!
//! Each case is a **row** with an ID such as `K5`, and states the HPA's result. Where this crate differs on purpose,
//! the `differences` module has an entry with this crate's result and the reason. A row fails if it differs without
//! such an entry, and an entry fails if no row confirms it. CPU metrics use the per-pod code, with the pods' resource
//! requests as input.

mod conformance {
    mod arithmetic;
    mod cooldown;
    mod differences;
    mod formula;
    mod guide;
    mod index;
    mod limits;
    mod memory;
    mod per_pod;
    mod pod_decisions;
    mod pods;
    mod policies;
    mod row;
    mod several;
    mod tolerance;
    mod windows;
    mod zero;
}
