//! The CRDs, manifests, permissions and examples that users apply.

mod admission;
pub(crate) mod defaults;
mod examples;
pub(crate) mod manifests;
mod rbac;
