//! What a user asks of an autoscaler through annotations.

use autoscaler_api::annotations;
use autoscaler_api::conditions::clip;
use autoscaler_api::gates::BuiltInGate;
use autoscaler_api::status::MAX_EXCEPTION;
use autoscaler_promql::mistakes::LINT_IGNORE;
use jiff::Timestamp;
use kube::ResourceExt;
use kube::core::DynamicObject;

/// The requests that the user makes through annotations (R38, R45, M6, M10, M12, M14a, M25).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(crate) struct Requests {
    /// The ID of the operation to abort.
    pub abort: Option<String>,
    /// The ID of an aborted operation. The next operation then starts without the usual back-off.
    pub retry: Option<String>,
    /// The members that the cluster may be made to forget without draining them first.
    pub forget: Vec<String>,
    /// The end of a temporary pause, or the annotation's text if that is not a time.
    pub paused_until: Option<Result<Timestamp, String>>,
    /// The list of silenced rules, as written.
    pub lint_ignore: String,
    /// The list of ignored gates, as written.
    pub ignore_gates: String,
    /// The exception from the guard, exactly as written, because the guard compares it with the status.
    pub allow_lowering_to: Option<String>,
}

impl Requests {
    pub(super) fn from_annotations(object: &DynamicObject) -> Self {
        let written = |name: &str| object.annotations().get(name).map(|value| value.trim().to_owned());
        let names = |text: String| text.split(',').map(|name| name.trim().to_owned()).collect::<Vec<_>>();
        let exception = object.annotations().get(annotations::ALLOW_LOWERING_TO);
        Self {
            abort: written(annotations::ABORT),
            retry: written(annotations::RETRY),
            forget: written(annotations::FORGET).map_or_default(names),
            paused_until: written(annotations::PAUSED_UNTIL)
                .filter(|text| !text.is_empty())
                .map(|text| text.parse().or(Err(text))),
            lint_ignore: written(LINT_IGNORE).unwrap_or_default(),
            ignore_gates: written(annotations::IGNORE_GATES).unwrap_or_default(),
            allow_lowering_to: exception.filter(|text| text.chars().count() <= MAX_EXCEPTION).cloned(),
        }
    }

    /// Returns whether the user accepts the risk that a gate guards against.
    pub(crate) fn ignores(&self, gate: BuiltInGate) -> bool {
        gate.is_ignored(&self.ignore_gates)
    }

    /// Returns the end of the temporary pause, if it lies after `now`.
    pub(crate) fn pause_end(&self, now: Timestamp) -> Option<Timestamp> {
        self.paused_until.clone()?.ok().filter(|until| now < *until)
    }

    /// Returns a warning if the annotation for a temporary pause is malformed.
    pub(crate) fn invalid_pause_message(&self) -> Option<String> {
        let text = self.paused_until.as_ref()?.as_ref().err()?;
        Some(format!(
            "the annotation {} only blocks scaling down, because {:?} is not an RFC 3339 time: write a date, a time and a UTC \
             offset, such as 2027-01-31T18:00:00Z",
            annotations::PAUSED_UNTIL,
            clip(text.clone(), 64)
        ))
    }
}
