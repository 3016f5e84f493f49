//! `spec.busyPods`: makes a scale-down remove idle pods, and wait for busy ones (R34).
//!
//! Before a scale-down, `evaluate` adds the pods to the inputs of the decision. After it, `marks` patches the pods to
//! remove next, and `status` reports whether that works.

pub(crate) mod evaluate;
pub(crate) mod marks;
pub(crate) mod state;
pub(crate) mod status;
