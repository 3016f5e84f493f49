//! Creates Kubernetes events.
//!
//! kube's recorder is not used. For minutes, it reuses the first message for all events with the same reason, so four
//! scale changes would look like one.
//!
//! Events are created through the core API, as the built-in controllers do. `kubectl describe` sorts events by
//! `lastTimestamp`, and the `events.k8s.io` API rejects that field (`ValidateEventCreate` in
//! `pkg/apis/core/validation/events.go`).
//!
//! Each object has an event budget, as in client-go's spam filter (`k8s.io/client-go/tools/events`): a burst of events,
//! and then one every five minutes. The start of a membership operation refills the budget, so that the outcome of
//! every operation in a long series is still reported.

use std::collections::HashMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use autoscaler_api::conditions::reason;
use autoscaler_api::{ScaleTargetRef, VERSION};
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

/// The number of events that one object may send in a burst.
pub(crate) const BURST: u32 = 25;

/// An object may send one more event each time this interval passes.
const REFILL: Duration = Duration::from_mins(5);

/// The maximum length of an event message that the API server accepts, in bytes.
const MAX_NOTE: usize = 1024;

/// The maximum length of an object name that the API server accepts.
const MAX_NAME: usize = 253;

/// The `reportingComponent` of the operator's events.
const CONTROLLER: &str = "metricautoscaler.dev/operator";

/// The content of an event: its type, reason, action and message.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct EventNote {
    kind: &'static str,
    reason: String,
    action: &'static str,
    note: String,
}

impl EventNote {
    /// Creates the event for a change of the replica count.
    pub(crate) fn rescaled(from: Replicas, to: Replicas, why: &str) -> Self {
        Self {
            kind: "Normal",
            reason: reason::SUCCESSFUL_RESCALE.to_owned(),
            action: "Rescale",
            note: format!("New size: {to}, was {from}; reason: {why}"),
        }
    }

    /// Creates an event about a membership operation.
    pub(crate) fn operation(reason: &str, is_warning: bool, note: String) -> Self {
        Self {
            kind: if is_warning { "Warning" } else { "Normal" },
            reason: reason.to_owned(),
            action: "Operate",
            note,
        }
    }

    /// Returns the event's message.
    pub(crate) fn note(&self) -> &str {
        &self.note
    }

    /// Creates the event for a changed condition: `Normal` if `good` is true, otherwise `Warning`.
    pub(crate) fn condition(good: bool, reason: String, message: String) -> Self {
        Self {
            kind: if good { "Normal" } else { "Warning" },
            reason,
            action: "Evaluate",
            note: message,
        }
    }
}

/// The event sender. An event that cannot be sent is dropped, because events are notifications and not stored state.
pub(crate) struct Events {
    client: Client,
    metrics: Metrics,
    clock: Clock,
    instance: String,
    /// The numeric suffix of the most recent event name.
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
    /// Creates the sender. `instance` is the name of this operator replica.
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

    /// Sends an event on an autoscaler, with its scale target as the related object.
    pub(crate) async fn send(&self, guard: &ApiGuard, about: &Snapshot, event_note: EventNote, now: Timestamp) {
        if !self.spend(&about.uid, event_note.reason == reason::OPERATION_BEGUN) {
            self.metrics.event(EventOutcome::Dropped);
            return;
        }
        let related = about.spec().map(|spec| &spec.scale_target_ref);
        let event = self.event(about, related, event_note, now);
        self.create(guard, &about.namespace, &event).await;
    }

    /// Sends an event that is attached to the target instead of the autoscaler. Used when the autoscaler is about to be
    /// deleted.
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

    /// Removes the event budget of a deleted object.
    pub(crate) fn forget(&self, uid: &str) {
        self.budgets.lock().unwrap_or_else(PoisonError::into_inner).remove(uid);
    }

    fn spend(&self, uid: &str, starts_operation: bool) -> bool {
        let now = self.clock.boot();
        let mut budgets = self.budgets.lock().unwrap_or_else(PoisonError::into_inner);
        let budget = budgets.entry(uid.to_owned()).or_insert(Budget {
            left: BURST,
            refilled: now,
        });
        if starts_operation {
            budget.renew();
        }
        budget.spend(now)
    }

    /// Returns a strictly increasing suffix for event names, based on the time in nanoseconds. `now` has millisecond
    /// precision, so the lower digits come from the process's start time. This avoids a name collision with an event
    /// that another leader created in the same millisecond.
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
                // `kubectl events --for` selects on the preferred version.
                api_version: Some(format!("{}/{}", autoscaler_api::GROUP, VERSION)),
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

/// Returns an event name in client-go's format. Events from the same second have the same `lastTimestamp`, so the
/// numeric suffix determines their order.
fn name(about: &str, number: i64) -> String {
    let end = format!(".{number:x}");
    let about: String = about.chars().take(MAX_NAME - end.len()).collect();
    // In a valid name, neither `.` nor `-` may precede a dot, so trim them from the truncated prefix.
    format!("{}{end}", about.trim_end_matches(['.', '-']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn budget_allows_a_burst_and_then_one_event_every_five_minutes() {
        let at = |minutes| BootTime::default().plus(Duration::from_mins(minutes));
        let mut budget = Budget {
            left: BURST,
            refilled: at(0),
        };
        let sent = |minutes| budget.spend(at(minutes));
        let burst = [0; BURST as usize + 1].map(sent);
        assert_eq!(burst.iter().filter(|sent| **sent).count(), BURST as usize);
        // The unused part of a refill interval counts towards the next refill.
        let sent = |minutes| budget.spend(at(minutes));
        assert_eq!([4, 9, 9, 10, 14, 15].map(sent), [false, true, false, true, false, true]);
        // The start of a membership operation refills the budget.
        budget.renew();
        assert!(budget.spend(at(15)));
    }

    #[test]
    fn long_event_names_are_truncated_to_valid_names() {
        assert_eq!(name("web", 255), "web.ff");
        let (long, cut) = ("a".repeat(MAX_NAME), "a".repeat(MAX_NAME - 3));
        assert_eq!(name(&long, 255), format!("{cut}.ff"));
        assert_eq!(
            name(&format!("{}.aaa", "a".repeat(249)), 255),
            format!("{}.ff", "a".repeat(249))
        );
    }
}
