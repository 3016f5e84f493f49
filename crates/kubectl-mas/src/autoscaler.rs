//! Compiles a `MetricAutoscaler`, an HPA or a `ScaledObject` into the policy and metrics that the operator would use.

use std::borrow::Cow;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail};
use autoscaler_api::{KIND, Spec};
use autoscaler_core::{ChangeCause, History, MetricPolicy, Policy};
use autoscaler_evaluation::spec::CompiledSpec;
use autoscaler_promql::{PlannedQuery, ProbeContext};
use jiff::Timestamp;
use serde::Deserialize;
use serde_json::Value;

use crate::convert::{self, Draft, Effect, Note};
use crate::keda_fields::{flag, optional};
use crate::manifest::{HPA, Manifest, SCALED_OBJECT};
use crate::metric::Metric;
use crate::setting::{Setting, field};

/// The time for which the autoscalers with one query share its probes (R30). A probe reads the series of all of them,
/// so a long run must not repeat it every few seconds, as the operator does.
const PROBES_SHARED_FOR: Duration = Duration::from_hours(1);

#[derive(Debug, Clone)]
pub(crate) struct Autoscaler {
    /// The kind of the original manifest.
    pub(crate) kind: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// The manifest as the user wrote it.
    pub(crate) original: Arc<Value>,
    /// The manifest, converted to a `MetricAutoscaler`.
    pub(crate) object: Value,
    pub(crate) spec: Spec,
    pub(crate) policy: Policy,
    /// The metrics, without that of the queue.
    pub(crate) metrics: Vec<Metric>,
    /// The queries of `spec.queue`, each in the form of a metric.
    pub(crate) queue_parts: Vec<Metric>,
    /// Notes about the manifest's fields that the plugin ignores.
    pub(crate) notes: Vec<Note>,
}

impl Autoscaler {
    pub(crate) fn from_manifest(manifest: &Manifest) -> Result<Self> {
        let [namespace, kind, name] = manifest.identity().map(str::to_owned);
        let mut draft = convert::draft(&with_keda_defaults(&manifest.object))
            .unwrap_or_else(|| checked(manifest.object.clone()))?;
        if kind != KIND {
            // Every real HPA field can be converted, so an unknown one is a typo.
            draft
                .notes
                .retain(|note| note.effect != Effect::None || kind == HPA && note.unknown.is_some());
        }
        if kind == SCALED_OBJECT
            && let Value::Object(spec) = &mut draft.object["spec"]
        {
            // Use the default interval of 15 s, at which KEDA's HPA decides. KEDA's `pollingInterval` applies only to
            // waking from zero.
            spec.shift_remove("intervalSeconds");
            // Only a query of an exporter has an explicit `Hold`. The user may not run that exporter yet, so let the
            // other triggers decide without it.
            let metrics = spec
                .get_mut("metrics")
                .and_then(Value::as_array_mut)
                .into_iter()
                .flatten();
            for metric in metrics.filter(|metric| metric["whenMissing"] == "Hold") {
                metric["whenMissing"] = "Ignore".into();
            }
        }
        Self::compile([kind, namespace, name], Arc::new(manifest.object.clone()), draft)
    }

    /// Returns a copy with these settings applied. Fails if a setting names an unknown field.
    pub(crate) fn with(&self, settings: &[Setting]) -> Result<Self> {
        let mut object = self.object.clone();
        if let ([], [default]) = (&self.spec.metrics[..], &self.metrics[..])
            && settings.iter().any(Setting::is_metric_field)
        {
            object["spec"]["metrics"] = serde_json::to_value([&default.spec])?;
        }
        for setting in settings {
            setting
                .apply(&mut object)
                .with_context(|| format!("failed to set {setting}"))?;
        }
        let mut draft = checked(object)?;
        if let Some(note) = draft.notes.first() {
            bail!(
                "there is no field {} in {}",
                note.unknown.as_deref().unwrap_or_default(),
                field(&note.place)
            );
        }
        draft.notes.clone_from(&self.notes);
        let identity = [&self.kind, &self.namespace, &self.name].map(String::clone);
        Self::compile(identity, Arc::clone(&self.original), draft)
    }

    /// Returns whether the user wrote the metric's query. The conversion of a `ScaledObject` also generates queries.
    pub(crate) fn has_own_query(&self, metric: &Metric) -> bool {
        let Some(query) = &metric.query else { return false };
        let triggers = self.original["spec"]["triggers"].as_array().into_iter().flatten();
        let mut written = triggers.filter_map(|trigger| trigger["metadata"]["query"].as_str());
        !metric.is_a_schedule()
            && (self.kind != SCALED_OBJECT || written.any(|text| query.text().contains(text.trim())))
    }

    /// Returns the query and the context for a metric's data checks, if it has any.
    pub(crate) fn probe(&self, metric: &Metric) -> Option<(PlannedQuery, ProbeContext)> {
        let compiled = metric.compiled.as_query().filter(|it| it.checks.is_checked)?;
        let context = ProbeContext {
            namespace: self.namespace.clone(),
            // The plugin does not know the target's pods.
            per_pod: None,
            ..compiled.checks.clone()
        };
        let query = match compiled.query.pick() {
            Some(pick) => compiled.query.clone().with_pick(pick.clone(), PROBES_SHARED_FOR),
            None => compiled.query.clone(),
        };
        Some((query, context))
    }

    /// Returns whether a CPU metric has a lower target value than in `other`.
    pub(crate) fn has_lower_cpu_target(&self, other: &Self) -> bool {
        let cpu_targets = |autoscaler: &Self| -> Vec<_> {
            let cpu = autoscaler.metrics.iter().filter(|metric| metric.is_cpu());
            cpu.filter_map(|metric| metric.policy.target).collect()
        };
        let mut pairs = cpu_targets(self).into_iter().zip(cpu_targets(other));
        pairs.any(|(own, other)| own.kind() == other.kind() && own.amount() < other.amount())
    }

    /// Returns whether it scales on the length of a queue. With `spec.queue`, such a metric only keeps the last replica.
    pub(crate) fn follows_a_queue_length(&self) -> bool {
        self.spec.queue.is_none() && self.metrics.iter().any(Metric::is_a_queue)
    }

    /// Returns when a `MetricAutoscaler` was created in its cluster.
    pub(crate) fn created(&self) -> Option<Timestamp> {
        let written = self.original["metadata"]["creationTimestamp"].as_str()?;
        if self.kind == KIND { written.parse().ok() } else { None }
    }

    /// Returns the time of the operator's last replica change, if the history in the status has one.
    pub(crate) fn last_change(&self) -> Option<Timestamp> {
        let history = History::decode(self.object["status"]["history"].as_str()?).ok()?;
        let last = history
            .changes
            .as_slice()
            .iter()
            .rfind(|change| change.cause == ChangeCause::Ours);
        last.map(|change| change.at)
    }

    fn compile(
        [kind, namespace, name]: [String; 3],
        original: Arc<Value>,
        Draft { object, notes }: Draft,
    ) -> Result<Self> {
        let spec = Spec::deserialize(&object["spec"])?;
        let CompiledSpec { policy, metrics, .. } = CompiledSpec::new(&spec, Duration::ZERO)?;
        let written = spec.named_metrics();
        let (compiled, compiled_parts) = metrics.split_at(written.len());
        let index = |own: &autoscaler_api::Metric| {
            // A query without its own `dataChecks` has got that of the spec.
            let is_same = |written: &autoscaler_api::Metric| {
                let data_checks = written.data_checks.or(own.data_checks);
                *own == autoscaler_api::Metric {
                    data_checks,
                    ..written.clone()
                }
            };
            spec.metrics.iter().position(is_same).unwrap_or_default()
        };
        let mut metrics = Vec::new();
        for (((_, own), compiled), policy) in written.into_iter().zip(compiled).zip(&policy.metrics) {
            metrics.push(Metric {
                index: index(&own),
                supports_forecast: own.forecast_obstacle().is_none(),
                ..Metric::new(own, compiled, policy.clone())
            });
        }
        // The policy of the queue's metric is the last one. A part has no target value of its own.
        let parts = spec.queue_parts().into_iter().zip(compiled_parts);
        let queue_parts = parts.filter_map(|((name, own), compiled)| {
            let policy = MetricPolicy {
                name,
                target: None,
                when_missing: own.when_missing.unwrap_or_default().into(),
                ..policy.metrics.last()?.clone()
            };
            Some(Metric::new(own, compiled, policy))
        });
        Ok(Self {
            queue_parts: queue_parts.collect(),
            kind,
            namespace,
            name,
            original,
            object,
            spec,
            policy,
            metrics,
            notes,
        })
    }
}

/// Returns a copy in which each Prometheus trigger states KEDA's default for an empty result. `convert` does not carry
/// that default over, but `replay` and `lint` describe what KEDA does.
fn with_keda_defaults(object: &Value) -> Cow<'_, Value> {
    if object["kind"] != SCALED_OBJECT {
        return Cow::Borrowed(object);
    }
    let mut object = object.clone();
    let triggers = object.pointer_mut("/spec/triggers").and_then(Value::as_array_mut);
    for trigger in triggers.into_iter().flatten() {
        if optional(trigger, "type").is_some_and(|kind| kind == "prometheus")
            && flag(&trigger["metadata"], "ignoreNullValues").is_none()
            && let Some(metadata) = trigger["metadata"].as_object_mut()
        {
            metadata.insert("ignoreNullValues".to_owned(), "true".into());
        }
    }
    Cow::Owned(object)
}

fn checked(object: Value) -> Result<Draft> {
    let notes = Vec::new();
    Draft { object, notes }.checked()
}
