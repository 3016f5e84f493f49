//! The parsed and validated form of a scenario.

use autoscaler_core::{FailureClass, Replicas};
use jiff::SignedDuration;

use crate::series::Series;
use crate::spec::{Setting, Spec};

/// One scenario.
#[derive(Debug, Clone)]
pub struct Scenario {
    /// The title, which is also the test's name.
    pub title: String,
    /// The line of the title, counted from 1.
    pub line: usize,
    /// The spec of the autoscaler.
    pub spec: Spec,
    /// The series in Prometheus.
    pub series: Vec<Series>,
    /// The events and expectations, ordered by time.
    pub timeline: Vec<Entry>,
}

impl Scenario {
    /// Returns whether it checks the status and the events instead of the reasons of a decision.
    pub fn is_status_scenario(&self) -> bool {
        self.ats().all(|at| at.because.is_empty())
    }

    /// Returns the `at` statements.
    pub fn ats(&self) -> impl Iterator<Item = &At> {
        self.timeline.iter().filter_map(|entry| match entry {
            Entry::At(at) => Some(at),
            Entry::Event(_) => None,
        })
    }
}

/// One statement of the timeline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Entry {
    /// `event`.
    Event(Event),
    /// `at`.
    At(At),
}

/// An `event` statement.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Event {
    /// The line number, counted from 1.
    pub line: usize,
    /// The time of the event.
    pub time: SignedDuration,
    /// The kind and arguments of the event.
    pub happening: TimelineEvent,
}

/// The kinds of event.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum TimelineEvent {
    /// The user or another controller sets `spec.replicas`.
    Replicas(Replicas),
    /// The target is deleted and recreated with this replica count.
    Recreated(Replicas),
    /// The way in which replicas become Ready changes.
    Ready(Readiness),
    /// A rollout begins or advances, or ends (`None`).
    Rollout(Option<RolloutSeen>),
    /// Some pods change their state.
    Pods {
        /// The new state.
        state: PodState,
        /// The ordinals of the pods.
        ordinals: Vec<u32>,
    },
    /// The source changes how it responds, for one metric or all.
    Source {
        /// The new kind of response.
        answers: Answers,
        /// The affected metric, or `None` for all.
        metric: Option<String>,
    },
    /// The clocks of the operator and the API server differ by this much.
    Skew(SignedDuration),
    /// The clock of the next operator to start is ahead by this much.
    Clock(SignedDuration),
    /// A setting of the policy is edited.
    Policy(Setting),
    /// The API server starts or stops accepting status writes.
    Status {
        /// Whether status writes succeed.
        accepted: bool,
    },
    /// The operator stops and starts again.
    Restart {
        /// Whether the operator writes its status and releases the Lease before it stops.
        graceful: bool,
        /// The time for which no operator runs.
        down: SignedDuration,
    },
}

/// The way in which replicas become Ready.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Readiness {
    /// New replicas become Ready after this delay.
    After(SignedDuration),
    /// This many replicas are Ready, regardless of `spec.replicas`.
    Fixed(Replicas),
    /// The target's kind does not report readiness.
    Unknown,
}

/// The observed state of a rollout.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RolloutSeen {
    /// The target's controller has not seen its newest generation.
    Unobserved,
    /// Some replicas are updated.
    Updating {
        /// The number of updated replicas.
        updated: Replicas,
        /// The total number of replicas.
        replicas: Replicas,
        /// The time at which the rollout counts as stuck.
        until: Option<SignedDuration>,
    },
}

/// The observed state of a pod.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PodState {
    /// The pod has not started.
    Pending,
    /// The pod starts at the time of the event.
    Running,
    /// The pod is being deleted.
    Terminating,
    /// The pod has the phase `Failed`.
    Failed,
    /// The pod has the phase `Succeeded`.
    Succeeded,
    /// The pod no longer exists.
    Gone,
}

/// The way in which the source responds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Answers {
    /// The source returns the result from the series.
    Well,
    /// The source returns the result from the series, with a warning.
    WithWarning,
    /// The query fails with this class of error.
    Fails(FailureClass),
}

/// An `at` statement: the expected outcome of one evaluation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct At {
    /// The line number, counted from 1.
    pub line: usize,
    /// The statement, without its comments.
    pub text: String,
    /// The time of the evaluation.
    pub time: SignedDuration,
    /// The replica count before the evaluation.
    pub from: Replicas,
    /// The replica count that is decided.
    pub to: Replicas,
    /// The proposal before any limit, if it differs from `to`.
    pub wants: Option<Replicas>,
    /// The reasons, from [`crate::reasons`]. A status scenario has none.
    pub because: Vec<String>,
    /// The expected time of a change that is held back, if the statement gives one.
    pub next: Option<Next>,
    /// The indented lines.
    pub checks: Vec<Check>,
}

/// A line below an `at`, which looks for one of the outcome's facts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    /// The fact's key, such as `summary` or `Ready True Paused`.
    pub key: String,
    /// The pattern of its text, for [`crate::text::contains_parts`].
    pub pattern: String,
    /// Whether there must be no such fact.
    pub is_negated: bool,
}

/// The earliest time of a change that is held back.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Next {
    /// The change is allowed at this time.
    At(SignedDuration),
    /// No change is held back, or its time is unknown.
    Never,
}
