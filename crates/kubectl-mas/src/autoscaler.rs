//! An autoscaler of any of the three kinds, as the operator would follow it. Pure.

use anyhow::{Context, Result, bail};
use autoscaler_api::KIND;
use autoscaler_api::v1beta1::{self, MetricAutoscalerSpec};
use autoscaler_core::{ChangeCause, History, MetricPolicy, Policy, Seconds, TargetKind};
use autoscaler_promql::{PlanError, PlannedQuery};
use jiff::Timestamp;
use serde_json::Value;

use crate::convert::{self, Draft, Note, SCALED_OBJECT};
use crate::manifest::Manifest;
use crate::setting::Setting;

/// Parts of the names that exporters give to work that waits.
const QUEUES: [&str; 13] = [
    "enqueued",
    "queue",
    "queued",
    "queues",
    "lag",
    "backlog",
    "pending",
    "waiting",
    "depth",
    "unacked",
    "undelivered",
    "visible",
    "outstanding",
];

/// Parts of the names of times and shares, which do fall with more replicas.
const NO_COUNTS: [&str; 9] = [
    "percent",
    "ratio",
    "utilization",
    "seconds",
    "milliseconds",
    "duration",
    "latency",
    "age",
    "time",
];

#[derive(Debug, Clone)]
pub(crate) struct Autoscaler {
    /// As it was written.
    pub(crate) kind: String,
    pub(crate) namespace: String,
    pub(crate) name: String,
    /// As a `MetricAutoscaler`.
    pub(crate) object: Value,
    pub(crate) spec: MetricAutoscalerSpec,
    pub(crate) policy: Policy,
    pub(crate) metrics: Vec<Metric>,
    /// What was written, and is not followed.
    pub(crate) notes: Vec<Note>,
}

#[derive(Debug, Clone)]
pub(crate) struct Metric {
    pub(crate) spec: v1beta1::Metric,
    pub(crate) policy: MetricPolicy,
    pub(crate) query: Option<PlannedQuery>,
}

impl Autoscaler {
    pub(crate) fn of(manifest: &Manifest) -> Result<Self> {
        let [namespace, kind, name] = manifest.identity().map(str::to_owned);
        let mut draft = convert::draft(&manifest.object).unwrap_or_else(|| checked(manifest.object.clone()))?;
        if kind != KIND {
            // Of the triggers that do not translate.
            draft.notes.retain(|note| note.place == "/spec/metrics");
        }
        if kind == SCALED_OBJECT
            && let Value::Object(spec) = &mut draft.object["spec"]
        {
            // KEDA polls only to wake: its HPA decides every 15 s.
            spec.shift_remove("intervalSeconds");
        }
        Self::compile(kind, namespace, name, draft)
    }

    /// The same with other settings. One that has no effect is a mistake.
    pub(crate) fn with(&self, settings: &[Setting]) -> Result<Self> {
        let mut object = self.object.clone();
        if self.spec.metrics.is_empty() && settings.iter().any(Setting::is_of_a_metric) {
            object["spec"]["metrics"] = serde_json::to_value([&self.metrics[0].spec])?;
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
        Self::compile(self.kind.clone(), self.namespace.clone(), self.name.clone(), draft)
    }

    /// When the operator last changed the size, if its status remembers that.
    pub(crate) fn last_change(&self) -> Option<Timestamp> {
        let history = History::decode(self.object["status"]["history"].as_str()?).ok()?;
        let last = history
            .changes
            .as_slice()
            .iter()
            .rfind(|change| change.cause == ChangeCause::Ours);
        last.map(|change| change.at)
    }

    fn compile(kind: String, namespace: String, name: String, Draft { object, notes }: Draft) -> Result<Self> {
        let spec: MetricAutoscalerSpec = serde_json::from_value(object["spec"].clone())?;
        let plan = |(name, metric): (String, v1beta1::Metric)| {
            let query = metric.query().map(|of| PlannedQuery::new(&of.query, of.look_back()));
            (name, metric, query)
        };
        let planned: Vec<_> = spec.named_metrics().into_iter().map(plan).collect();
        let look_back = |name: &str| {
            let query = planned
                .iter()
                .find_map(|(own, _, query)| query.as_ref().filter(|_| own == name));
            query.map_or(Seconds::ZERO, PlannedQuery::look_back_seconds)
        };
        let policy = v1beta1::policy(&spec, look_back)?;
        let metrics = planned.into_iter().zip(policy.metrics.clone());
        let metrics = metrics
            .map(|((_, spec, query), policy)| Metric { spec, policy, query })
            .collect();
        Ok(Self {
            kind,
            namespace,
            name,
            object,
            spec,
            policy,
            metrics,
            notes,
        })
    }
}

fn checked(object: Value) -> Result<Draft> {
    let notes = Vec::new();
    Draft { object, notes }.checked()
}

/// A JSON pointer as people write a field: `spec.metrics[0].target`.
pub(crate) fn field(pointer: &str) -> String {
    let step = |step: &str| match step.parse::<usize>() {
        Ok(index) => format!("[{index}]"),
        Err(_) => format!(".{step}"),
    };
    let steps: String = pointer.split('/').skip(1).map(step).collect();
    steps.trim_start_matches('.').to_owned()
}

/// And back.
pub(crate) fn pointer(field: &str) -> String {
    let steps = field.split(['.', '[', ']']).filter(|step| !step.is_empty());
    steps.flat_map(|step| ["/", step.trim()]).collect()
}

impl Metric {
    pub(crate) fn name(&self) -> &str {
        &self.policy.name
    }

    /// The JSON pointer of the amount of its target, and that amount.
    pub(crate) fn written_target(&self) -> Option<(String, Value)> {
        let amount = match self.policy.target?.kind() {
            TargetKind::Value => "value",
            TargetKind::AverageValue => "averageValue",
            TargetKind::Utilization => "averageUtilization",
        };
        let written = serde_json::to_value(&self.spec).ok()?;
        let sources = ["", "/resource", "/containerResource", "/pods", "/object", "/external"];
        let mut pointers = sources.iter().map(|source| format!("{source}/target/{amount}"));
        pointers.find_map(|pointer| written.pointer(&pointer).cloned().map(|amount| (pointer, amount)))
    }

    /// Whether it answers with an average or a ratio.
    pub(crate) fn is_mean(&self) -> bool {
        self.query
            .as_ref()
            .is_some_and(|query| query.plan().is_ok_and(|plan| plan.is_mean))
    }

    /// Whether its query reads no series, but the time.
    pub(crate) fn is_a_schedule(&self) -> bool {
        self.query
            .as_ref()
            .is_some_and(|query| query.plan() == Err(&PlanError::NoSeries))
    }

    /// Whether it counts work that waits, as far as names tell.
    pub(crate) fn is_a_queue(&self) -> bool {
        let leaves = self
            .query
            .iter()
            .filter_map(|query| query.plan().ok())
            .flat_map(|plan| &plan.leaves);
        let of_query = leaves.map(|leaf| leaf.selector.name());
        let of_adapter = [
            self.spec
                .external
                .as_ref()
                .map(|external| external.metric.name.as_str()),
            self.spec.object.as_ref().map(|object| object.metric.name.as_str()),
        ];
        of_query.chain(of_adapter.into_iter().flatten()).any(|name| {
            let name = name.to_ascii_lowercase();
            let has = |words: &[&str]| {
                name.split(|c: char| !c.is_ascii_alphabetic())
                    .any(|word| words.contains(&word))
            };
            (has(&QUEUES) || name.ends_with("messages_ready") || name.ends_with("messagesvisible"))
                && !has(&NO_COUNTS)
                && !name.ends_with("_total")
        })
    }
}
