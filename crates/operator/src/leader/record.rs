//! Reads and writes the fields of the Lease.
//!
//! If `holderIdentity` is empty, the timestamps distinguish three states:
//!
//! | holderIdentity | acquireTime | renewTime | meaning |
//! |---|---|---|---|
//! | empty | none | none | never held: the Lease as it is installed |
//! | empty | none | set | released by its holder, after all its writes had ended |
//! | empty | set | any | a leader may still be writing: cleared by a user, or recreated after a deletion |

use jiff::Timestamp;
use k8s_openapi::api::coordination::v1::{Lease, LeaseSpec};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta};

use super::timing::Timing;

/// The holder of a Lease.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Holder {
    /// The Lease has never been held.
    Never,
    /// The last holder released the Lease.
    Released {
        /// The time of the release, by the holder's clock.
        at: Timestamp,
    },
    /// The Lease names no holder, but a replica may still act as leader.
    Unknown,
    /// The replica with this identity holds the Lease.
    Named(String),
}

pub(super) fn holder(lease: &Lease) -> Holder {
    let Some(spec) = &lease.spec else {
        return Holder::Never;
    };
    let name = spec.holder_identity.as_deref().unwrap_or_default();
    match (name, &spec.acquire_time, &spec.renew_time) {
        ("", None, None) => Holder::Never,
        ("", None, Some(MicroTime(at))) => Holder::Released { at: *at },
        ("", Some(_), _) => Holder::Unknown,
        (name, _, _) => Holder::Named(name.to_owned()),
    }
}

/// Returns `leaseDurationSeconds`, if it is set and positive.
pub(super) fn duration(lease: &Lease) -> Option<std::time::Duration> {
    let seconds = lease.spec.as_ref()?.lease_duration_seconds?;
    u64::try_from(seconds)
        .ok()
        .filter(|seconds| *seconds > 0)
        .map(std::time::Duration::from_secs)
}

/// Returns the number of the latest term (`leaseTransitions`).
pub(super) fn epoch(lease: &Lease) -> i32 {
    let transitions = lease.spec.as_ref().and_then(|spec| spec.lease_transitions);
    transitions.unwrap_or(0).max(0)
}

/// Returns the UID and `resourceVersion`, which together identify a state of the Lease, even if it was recreated.
pub(super) fn version(lease: &Lease) -> (Option<&str>, Option<&str>) {
    (
        lease.metadata.uid.as_deref(),
        lease.metadata.resource_version.as_deref(),
    )
}

/// The values that a leader writes into the Lease throughout one term.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Hold {
    pub(super) identity: String,
    pub(super) epoch: i32,
    pub(super) acquired: Timestamp,
}

impl Hold {
    /// Returns the Lease as acquired or renewed at `now`. Its labels, annotations and `resourceVersion` are preserved.
    pub(super) fn write(&self, mut lease: Lease, timing: &Timing, now: Timestamp) -> Lease {
        let spec = lease.spec.get_or_insert_default();
        spec.holder_identity = Some(self.identity.clone());
        spec.acquire_time = Some(MicroTime(self.acquired));
        spec.renew_time = Some(MicroTime(now));
        spec.lease_duration_seconds = Some(timing.lease_seconds());
        spec.lease_transitions = Some(self.epoch);
        lease
    }

    /// Returns the Lease in its released state.
    pub(super) fn release(&self, lease: Lease, timing: &Timing, now: Timestamp) -> Lease {
        let mut lease = self.write(lease, timing, now);
        let spec = lease.spec.get_or_insert_default();
        spec.holder_identity = Some(String::new());
        spec.acquire_time = None;
        lease
    }
}

/// Returns an empty Lease with the given name, to be created.
pub(super) fn missing(namespace: &str, name: &str) -> Lease {
    Lease {
        metadata: ObjectMeta {
            name: Some(name.to_owned()),
            namespace: Some(namespace.to_owned()),
            ..ObjectMeta::default()
        },
        spec: None,
    }
}

/// Marks a Lease as having an unknown holder, so that no replica acquires it before one lease duration has passed.
pub(super) fn with_unknown_holder(mut lease: Lease, epoch: i32, timing: &Timing, now: Timestamp) -> Lease {
    lease.spec = Some(LeaseSpec {
        acquire_time: Some(MicroTime(now)),
        lease_duration_seconds: Some(timing.lease_seconds()),
        lease_transitions: Some(epoch),
        ..LeaseSpec::default()
    });
    lease
}
