//! Parses the settings of a policy. Numbers have the same limits as in the CRD's schema.

use std::collections::BTreeMap;

use autoscaler_core::per_pod::WarmUp;
use autoscaler_core::policy::GROWTH_SETTLE;
use autoscaler_core::queue::QueuePart;
use autoscaler_core::schedule::{Periods, Schedule};
use autoscaler_core::{
    Bounds, Cooldown, Fallback, MetricPolicy, RatePolicy, RateUnit, Replicas, ScalingRules, Seconds, SelectPolicy,
    Target, TargetKind, WhenMissing, WhenNan,
};
use autoscaler_promql::PlannedQuery;
use serde_json::{Map, Value};

use super::promql;
use crate::forecast::Forecast;
use crate::query::Query;
use crate::queue::Queue;
use crate::scenario::{Metric, Setting, Spec};
use crate::text::{Found, ParseError, Statement, Words};
use crate::time;

const DEFAULT_INTERVAL: Seconds = Seconds::new(15);
const HOUR: u32 = 3_600;
const DAY: u32 = 86_400;

const WHEN_MISSING: [(&str, WhenMissing); 3] = [
    ("Hold", WhenMissing::Hold),
    ("Zero", WhenMissing::Zero),
    ("Ignore", WhenMissing::Ignore),
];
const WHEN_NAN: [(&str, WhenNan); 2] = [("Hold", WhenNan::Hold), ("Zero", WhenNan::Zero)];
const DATA_CHECKS: [(&str, bool); 2] = [("Enabled", true), ("Disabled", false)];
const QUEUE_FIELDS: [&str; 11] = [
    "waiting",
    "running",
    "completed",
    "arrivals",
    "jobSeconds",
    "jobSecondsFrom",
    "jobsPerReplica",
    "drainSeconds",
    "activationValue",
    "whenMissing",
    "dataChecks",
];
const SELECT: [(&str, SelectPolicy); 3] = [
    ("Max", SelectPolicy::Max),
    ("Min", SelectPolicy::Min),
    ("Disabled", SelectPolicy::Disabled),
];

/// Parses the `policy` statement of a scenario.
pub(super) fn spec(statement: Statement<'_>) -> Result<Spec, ParseError> {
    let Statement { verb: _, words, block } = statement;
    let line = words.line;
    words.end()?;
    let mut settings: Vec<Setting> = Vec::new();
    for line in &block {
        let mut words = line.words();
        let read = setting(&mut words)?;
        words.end()?;
        if settings.iter().any(|earlier| is_same(earlier, &read)) {
            return Err(line.words().unexpected("each setting once"));
        }
        settings.push(read);
    }
    let bounds = settings.iter().find_map(|setting| {
        let Setting::Bounds(bounds) = setting else {
            return None;
        };
        Some(*bounds)
    });
    let last = block.last().map_or(line, |line| line.number);
    let lacks = |expected: &str| ParseError::new(last, expected, Found::Text("the end of the policy".to_owned()));
    let mut spec = Spec {
        bounds: bounds.ok_or_else(|| lacks("the setting bounds"))?,
        interval: DEFAULT_INTERVAL,
        metrics: Vec::new(),
        scale_up: ScalingRules::default_scale_up(),
        scale_down: ScalingRules::default_scale_down(),
        cooldown: Cooldown::default(),
        fallback: None,
        schedules: BTreeMap::new(),
        forecasts: Vec::new(),
        cap: None,
        queue: None,
    };
    for setting in settings {
        spec.set(setting);
    }
    if spec.metrics.is_empty() && spec.queue.is_none() {
        return Err(lacks("a setting metric or queue"));
    }
    let has_metric = |forecast: &Forecast| spec.metrics.iter().any(|metric| metric.policy.name == forecast.metric);
    if !spec.forecasts.iter().all(has_metric) {
        return Err(lacks("a metric for each forecast"));
    }
    Ok(spec)
}

/// Returns whether the second setting would replace the first.
fn is_same(one: &Setting, other: &Setting) -> bool {
    match (one, other) {
        (Setting::Metric(one), Setting::Metric(other)) => one.policy.name == other.policy.name,
        (Setting::Schedule(one, _), Setting::Schedule(other, _)) => one == other,
        (Setting::Forecast(one), Setting::Forecast(other)) => one.metric == other.metric,
        _ => std::mem::discriminant(one) == std::mem::discriminant(other),
    }
}

/// Parses one setting.
pub(super) fn setting(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    let read = words.one_of::<fn(&mut Words<'_>) -> Result<Setting, ParseError>>(&[
        ("bounds", bounds),
        ("interval", interval),
        ("metric", metric),
        ("scaleUp", |words| {
            rules(words, ScalingRules::default_scale_up()).map(Setting::ScaleUp)
        }),
        ("scaleDown", |words| {
            rules(words, ScalingRules::default_scale_down()).map(Setting::ScaleDown)
        }),
        ("cooldown", cooldown),
        ("fallback", fallback),
        ("schedule", schedule),
        ("forecast", forecast),
        ("cap", cap),
        ("queue", queue),
    ])?;
    read(words)
}

fn bounds(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    let (line, min, max) = (words.line, words.count()?, words.count()?);
    let bounds = if min == Replicas::ZERO {
        words.keyword("idle")?;
        Bounds::from_zero(max, words.seconds(0, DAY)?)
    } else {
        Bounds::new(min, max)
    };
    bounds.map(Setting::Bounds).map_err(|_| {
        let expected = "a lowest count that is not above the highest, both at least 1";
        ParseError::new(line, expected, Found::Text(format!("{min} {max}")))
    })
}

fn interval(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    words.seconds(1, HOUR).map(Setting::Interval)
}

fn metric(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    let name = words.read("the name of a metric", promql::metric_name)?;
    let kind = words.one_of(&[("value", TargetKind::Value), ("averageValue", TargetKind::AverageValue)])?;
    let amount = words.quantity()?;
    let target = Target::new(name, kind, amount)
        .map(Some)
        .map_err(|_| ParseError::new(words.line, "a target above zero", Found::Text(amount.to_string())))?;
    words.keyword("of")?;
    let query = words.read(promql::QUERY, promql::query)?;
    let when_missing = words.after_keyword("whenMissing", |words| words.one_of(&WHEN_MISSING))?;
    let when_nan = words.after_keyword("whenNaN", |words| words.one_of(&WHEN_NAN))?;
    let look_back = words.after_keyword("lookBack", |words| words.seconds(1, DAY))?;
    let planned = PlannedQuery::new(&query.text, look_back);
    let look_back = look_back.map(Seconds::duration);
    let max_sample_age = words
        .after_keyword("maxSampleAge", |words| words.seconds(1, DAY))?
        .map(Seconds::duration);
    if words.peek() == Some("perPod") && (kind != TargetKind::AverageValue || query.sum) {
        return Err(words.unexpected("perPod with averageValue and a query without sum only"));
    }
    let per_pod = words.take("perPod");
    let is_checked = words.after_keyword("dataChecks", |words| words.one_of(&DATA_CHECKS))?;
    if words.peek().is_some() {
        return Err(words.unexpected("whenMissing, whenNaN, lookBack, maxSampleAge, perPod, dataChecks, in this order"));
    }
    let reach = look_back.unwrap_or_else(|| query.look_back());
    let reach = Seconds::new(u32::try_from(reach.as_millis().unsigned_abs().div_ceil(1000)).unwrap_or(DAY));
    Ok(Setting::Metric(Box::new(Metric {
        policy: MetricPolicy {
            name: name.to_owned(),
            target,
            when_missing: when_missing.unwrap_or_default(),
            when_nan: when_nan.unwrap_or_default(),
            look_back: reach,
            warm_up: WarmUp::Ready { lasting: GROWTH_SETTLE },
        },
        query,
        planned,
        look_back,
        max_sample_age: max_sample_age.unwrap_or_else(|| reach.duration()),
        per_pod,
        is_checked: is_checked.unwrap_or(true),
    })))
}

/// Parses the scaling rules of one direction. Each given field replaces its default, and policies replace the whole
/// list.
fn rules(words: &mut Words<'_>, defaults: ScalingRules) -> Result<ScalingRules, ParseError> {
    let expected = "window, tolerance, select, then pods or percent, in this order";
    if words.peek().is_none() {
        return Err(words.unexpected(expected));
    }
    let window = words.after_keyword("window", |words| words.seconds(0, HOUR))?;
    let tolerance = words.after_keyword("tolerance", Words::quantity)?;
    let select = words.after_keyword("select", |words| words.one_of(&SELECT))?;
    let mut policies = Vec::new();
    while words.peek().is_some() {
        let unit = words.read(expected, |word| match word {
            "pods" => Some(RateUnit::Pods),
            "percent" => Some(RateUnit::Percent),
            _ => None,
        })?;
        policies.push(rate(words, unit)?);
    }
    Ok(ScalingRules {
        window: window.unwrap_or(defaults.window),
        select: select.unwrap_or(defaults.select),
        policies: if policies.is_empty() {
            defaults.policies
        } else {
            policies
        },
        tolerance: tolerance.unwrap_or(defaults.tolerance),
    })
}

fn rate(words: &mut Words<'_>, unit: RateUnit) -> Result<RatePolicy, ParseError> {
    let value = words.number(1, Replicas::MAX.get())?;
    words.keyword("per")?;
    let period = words.seconds(1, HOUR / 2)?;
    Ok(RatePolicy { unit, value, period })
}

fn cooldown(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    let up = words.after_keyword("up", |words| words.seconds(0, DAY))?;
    let down = words.after_keyword("down", |words| words.seconds(0, DAY))?;
    if up.or(down).is_none() {
        return Err(words.unexpected("up or down"));
    }
    Ok(Setting::Cooldown(Cooldown {
        up: up.unwrap_or_default(),
        down: down.unwrap_or_default(),
    }))
}

fn fallback(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    words.keyword("after")?;
    let after = words.seconds(1, DAY)?;
    words.keyword("minReplicas")?;
    let min_replicas = Replicas::new(words.number(1, Replicas::MAX.get())?);
    Ok(Setting::Fallback(Fallback { after, min_replicas }))
}

fn schedule(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    let name = words.read("the name of a schedule", promql::metric_name)?;
    let is_minimum = words.one_of(&[("min", true), ("max", false)])?;
    let replicas = Some(words.count()?);
    words.keyword("from")?;
    let from = time::timestamp(words.duration()?);
    words.keyword("until")?;
    let until = time::timestamp(words.duration()?);
    let (min, max) = if is_minimum { (replicas, None) } else { (None, replicas) };
    let schedule = Schedule::new(name, min, max, Periods::Once { from, until });
    Ok(Setting::Schedule(name.to_owned(), schedule))
}

fn forecast(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    let metric = words.read("the name of a metric", promql::metric_name)?.to_owned();
    words.keyword("readyAfter")?;
    let ready_after = words.seconds(0, HOUR)?.duration();
    words.keyword("usually")?;
    let usual = words.quantity()?;
    let mut steps = Vec::new();
    while words.take("then") {
        let load = words.quantity()?;
        words.keyword("at")?;
        steps.push((words.duration()?, load));
    }
    Ok(Setting::Forecast(Forecast {
        metric,
        ready_after,
        usual,
        steps,
    }))
}

fn cap(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    let query = words.read(promql::QUERY, promql::query)?;
    Ok(Setting::Cap(Box::new(without_target("cap", query))))
}

fn queue(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    let (mut fields, mut queries) = (Map::new(), Vec::new());
    while words.peek().is_some() {
        let field = words.read("a field of spec.queue", |word| {
            QUEUE_FIELDS.contains(&word).then_some(word)
        })?;
        let name = format!("queue.{field}");
        let value = if QueuePart::from_name(&name).is_some() {
            let query = words.read(promql::QUERY, promql::query)?;
            let text = query.text.clone();
            queries.push(without_target(&name, query));
            text.into()
        } else {
            let value = words.next("a value")?;
            value.parse().unwrap_or_else(|_| Value::from(value))
        };
        fields.insert(field.to_owned(), value);
    }
    let queue = Queue { fields, queries };
    match queue.compile(true, &ScalingRules::default_scale_up()) {
        Ok(_) => Ok(Setting::Queue(queue)),
        Err(error) => Err(ParseError::new(
            words.line,
            "a valid queue",
            Found::Text(error.to_string()),
        )),
    }
}

/// Returns a query whose result is not compared with a target value.
fn without_target(name: &str, query: Query) -> Metric {
    let planned = PlannedQuery::new(&query.text, None);
    Metric {
        policy: MetricPolicy {
            name: name.to_owned(),
            target: None,
            when_missing: WhenMissing::Hold,
            when_nan: WhenNan::Hold,
            look_back: planned.look_back_seconds(),
            warm_up: WarmUp::Sample,
        },
        max_sample_age: query.look_back(),
        query,
        planned,
        look_back: None,
        per_pod: false,
        is_checked: true,
    }
}
