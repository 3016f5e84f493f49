//! The change that a finding suggests, in the terms of each kind of autoscaler.

use autoscaler_core::TargetKind;

#[derive(Debug)]
pub(super) enum Fix {
    /// A query, a value or advice that is the same for every kind.
    Text(String),
    /// Another target for the metric. `has_type` is true for an HPA-style metric, whose target has the field `type`.
    Target {
        kind: TargetKind,
        amount: String,
        has_type: bool,
    },
}

impl Fix {
    /// Describes the fix for a `MetricAutoscaler` or an HPA.
    pub(super) fn for_metric(self) -> String {
        match self {
            Self::Text(text) => text,
            Self::Target { kind, amount, has_type } => {
                let (type_, field) = match kind {
                    TargetKind::Value => ("Value", "value"),
                    TargetKind::AverageValue => ("AverageValue", "averageValue"),
                    TargetKind::Utilization => ("Utilization", "averageUtilization"),
                };
                if has_type {
                    format!("target: {{type: {type_}, {field}: {amount}}}")
                } else {
                    format!("target: {{{field}: {amount}}}")
                }
            }
        }
    }

    /// Describes the fix for a KEDA trigger.
    pub(super) fn for_trigger(self) -> String {
        match self {
            Self::Text(text) => text,
            Self::Target { kind, amount, .. } => match kind {
                TargetKind::Value => "metricType: Value".to_owned(),
                TargetKind::AverageValue => format!("metricType: AverageValue, with the target value {amount}"),
                TargetKind::Utilization => format!("metadata: {{value: \"{amount}\"}}"),
            },
        }
    }
}
