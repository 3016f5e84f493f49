//! Kubernetes events, written directly: kube's recorder shows the first note of a reason for minutes, so four changes of
//! size would read as one. And they are of the core API, as those of Kubernetes' own controllers: `kubectl describe` sorts by
//! `lastTimestamp`, which the newer one refuses (`ValidateEventCreate` in `pkg/apis/core/validation/events.go`).
//!
//! Per object at most a burst, then one every five minutes, as client-go's spam filter has it
//! (`k8s.io/client-go/tools/events`). An operation on a member that begins fills the burst up again, so that how it ends is told after the
//! fifth of them too.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use autoscaler_api::ScaleTargetRef;
use autoscaler_api::conditions::reason;
use autoscaler_core::Replicas;
use jiff::Timestamp;
use k8s_openapi::api::core::v1::{Event, ObjectReference};
use k8s_openapi::apimachinery::pkg::apis::meta::v1::{MicroTime, ObjectMeta, Time};
use kube::api::PostParams;
use kube::{Api, Client};

use crate::api_server::guard::ApiGuard;
use crate::api_server::snapshot::Snapshot;
use crate::clock::{BootTime, Clock};
use crate::own_metrics::{EventOutcome, Metrics};

/// Events an object may have at once.
pub(crate) const BURST: u32 = 25;

/// Then one more in this time.
const REFILL: Duration = Duration::from_mins(5);

/// Longest note that the API server takes, in bytes.
const MAX_NOTE: usize = 1024;

/// Longest name that the API server takes.
const MAX_NAME: usize = 253;

/// Our name in events.
const CONTROLLER: &str = "metricautoscaler.dev/operator";

/// What happened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EventNote {
    kind: &'static str,
    reason: String,
    action: &'static str,
    note: String,
}

impl EventNote {
    /// The size was changed.
    pub(crate) fn rescaled(from: Replicas, to: Replicas, why: &str) -> Self {
        Self {
            kind: "Normal",
            reason: reason::SUCCESSFUL_RESCALE.to_owned(),
            action: "Rescale",
            note: format!("New size: {to}, was {from}; reason: {why}"),
        }
    }

    /// Something about an operation on a member.
    pub(crate) fn operation(reason: &str, is_warning: bool, note: String) -> Self {
        Self {
            kind: if is_warning { "Warning" } else { "Normal" },
            reason: reason.to_owned(),
            action: "Operate",
            note,
        }
    }

    /// What it says.
    pub(crate) fn note(&self) -> &str {
        &self.note
    }

    /// A condition changed, for the better or not.
    pub(crate) fn condition(good: bool, reason: String, message: String) -> Self {
        Self {
            kind: if good { "Normal" } else { "Warning" },
            reason,
            action: "Evaluate",
            note: message,
        }
    }
}

/// Sends events, and forgets what cannot be sent: an event is news, not memory.
pub(crate) struct Events {
    client: Client,
    metrics: Metrics,
    clock: Clock,
    instance: String,
    /// The number in the newest name.
    newest: Mutex<i64>,
    budgets: Mutex<HashMap<String, Budget>>,
}

impl std::fmt::Debug for Events {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter
            .debug_struct("Events")
            .field("instance", &self.instance)
            .finish_non_exhaustive()
    }
}

#[derive(Debug, Clone, Copy)]
struct Budget {
    left: u32,
    refilled: BootTime,
}

impl Budget {
    fn spend(&mut self, now: BootTime) -> bool {
        let refills = now.since(self.refilled).as_secs() / REFILL.as_secs();
        let refills = u32::try_from(refills).unwrap_or(u32::MAX);
        self.left = self.left.saturating_add(refills).min(BURST);
        self.refilled = self.refilled.plus(REFILL.saturating_mul(refills));
        let Some(left) = self.left.checked_sub(1) else {
            return false;
        };
        self.left = left;
        true
    }

    fn renew(&mut self) {
        self.left = BURST;
    }
}

impl Events {
    /// `instance` is the name of this replica.
    pub(crate) fn new(client: Client, metrics: Metrics, clock: Clock, instance: String) -> Self {
        Self {
            client,
            metrics,
            clock,
            instance,
            newest: Mutex::default(),
            budgets: Mutex::default(),
        }
    }

    /// Sends one event about an autoscaler, related to its target.
    pub(crate) async fn send(&self, guard: &ApiGuard, about: &Snapshot, event_note: EventNote, now: Timestamp) {
        if !self.spend(&about.uid, event_note.reason == reason::OPERATION_BEGUN) {
            self.metrics.event(EventOutcome::Dropped);
            return;
        }
        let related = about.spec().map(|spec| &spec.scale_target_ref);
        let event = self.event(about, related, event_note, now);
        self.create(guard, &about.namespace, &event).await;
    }

    /// Sends one event about the target of an autoscaler that will not be there to be asked.
    pub(crate) async fn send_on_target(
        &self,
        guard: &ApiGuard,
        about: &Snapshot,
        target: &ScaleTargetRef,
        event_note: EventNote,
        now: Timestamp,
    ) {
        let mut event = self.event(about, Some(target), event_note, now);
        if let Some(target) = &mut event.related {
            std::mem::swap(&mut event.involved_object, target);
        }
        self.create(guard, &about.namespace, &event).await;
    }

    async fn create(&self, guard: &ApiGuard, namespace: &str, event: &Event) {
        let api: Api<Event> = Api::namespaced(self.client.clone(), namespace);
        let parameters = PostParams::default();
        match guard.write("create an event", api.create(&parameters, event)).await {
            Ok(_) => self.metrics.event(EventOutcome::Sent),
            Err(error) => {
                self.metrics.event(EventOutcome::Failed);
                tracing::warn!(category = error.category(), "failed to create an event");
            }
        }
    }

    /// Forgets the budget of an object that is gone.
    pub(crate) fn forget(&self, uid: &str) {
        self.budgets.lock().unwrap_or_else(PoisonError::into_inner).remove(uid);
    }

    fn spend(&self, uid: &str, begins: bool) -> bool {
        let now = self.clock.boot();
        let mut budgets = self.budgets.lock().unwrap_or_else(PoisonError::into_inner);
        let budget = budgets.entry(uid.to_owned()).or_insert(Budget {
            left: BURST,
            refilled: now,
        });
        if begins {
            budget.renew();
        }
        budget.spend(now)
    }

    /// The time in nanoseconds, or more if that was given away. It is told in milliseconds, so the rest is this process's own:
    /// another leader may have named an event in the same one.
    fn number(&self, now: Timestamp) -> i64 {
        let own = self.clock.started().as_nanosecond() % 1_000_000;
        let number = i64::try_from(now.as_nanosecond() + own).unwrap_or_default();
        let mut newest = self.newest.lock().unwrap_or_else(PoisonError::into_inner);
        *newest = number.max(*newest + 1);
        *newest
    }

    fn event(
        &self,
        about: &Snapshot,
        related: Option<&ScaleTargetRef>,
        event_note: EventNote,
        now: Timestamp,
    ) -> Event {
        let mut note = event_note.note;
        if note.len() > MAX_NOTE {
            let end = (0..=MAX_NOTE)
                .rev()
                .find(|end| note.is_char_boundary(*end))
                .unwrap_or(0);
            note.truncate(end);
        }
        Event {
            metadata: ObjectMeta {
                namespace: Some(about.namespace.clone()),
                name: Some(name(&about.name, self.number(now))),
                ..ObjectMeta::default()
            },
            event_time: Some(MicroTime(now)),
            first_timestamp: Some(Time(now)),
            last_timestamp: Some(Time(now)),
            count: Some(1),
            reporting_component: Some(CONTROLLER.to_owned()),
            reporting_instance: Some(self.instance.clone()),
            action: Some(event_note.action.to_owned()),
            reason: Some(event_note.reason),
            type_: Some(event_note.kind.to_owned()),
            message: Some(note),
            involved_object: ObjectReference {
                api_version: Some(format!("{}/{}", autoscaler_api::GROUP, autoscaler_api::VERSION)),
                kind: Some(autoscaler_api::KIND.to_owned()),
                namespace: Some(about.namespace.clone()),
                name: Some(about.name.clone()),
                uid: Some(about.uid.clone()),
                ..ObjectReference::default()
            },
            related: related.map(|target| ObjectReference {
                api_version: Some(target.api_version.clone()),
                kind: Some(target.kind.clone()),
                namespace: Some(about.namespace.clone()),
                name: Some(target.name.clone()),
                ..ObjectReference::default()
            }),
            ..Event::default()
        }
    }
}

/// As client-go names events: those of one second, which `lastTimestamp` cannot tell apart, are listed in their order.
fn name(about: &str, number: i64) -> String {
    let end = format!(".{number:x}");
    let about: String = about.chars().take(MAX_NAME - end.len()).collect();
    // What is cut must not end in what may not stand before a dot.
    format!("{}{end}", about.trim_end_matches(['.', '-']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_has_a_burst_of_events_and_then_one_every_five_minutes() {
        let at = |minutes| BootTime::default().plus(Duration::from_mins(minutes));
        let mut budget = Budget {
            left: BURST,
            refilled: at(0),
        };
        let sent = |minutes| budget.spend(at(minutes));
        let burst = [0; BURST as usize + 1].map(sent);
        assert_eq!(burst.iter().filter(|sent| **sent).count(), BURST as usize);
        // What is left of a period counts for the next.
        let sent = |minutes| budget.spend(at(minutes));
        assert_eq!([4, 9, 9, 10, 14, 15].map(sent), [false, true, false, true, false, true]);
        // An operation that begins fills it up.
        budget.renew();
        assert!(budget.spend(at(15)));
    }

    #[test]
    fn names_of_events_are_what_the_api_server_takes() {
        assert_eq!(name("web", 255), "web.ff");
        let (long, cut) = ("a".repeat(MAX_NAME), "a".repeat(MAX_NAME - 3));
        assert_eq!(name(&long, 255), format!("{cut}.ff"));
        assert_eq!(
            name(&format!("{}.aaa", "a".repeat(249)), 255),
            format!("{}.ff", "a".repeat(249))
        );
    }
}
