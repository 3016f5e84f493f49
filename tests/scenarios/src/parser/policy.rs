//! Translates the settings of a policy to the fields of the CRD. The operator's code validates them.

use autoscaler_api::SpecError;
use serde_json::{Value, json};

use crate::forecast::Forecast;
use crate::query::parse::OR_ZERO;
use crate::spec::{Setting, Spec};
use crate::text::{Found, ParseError, Statement, Words};
use crate::time;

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
        if settings.iter().any(|earlier| earlier.key == read.key) {
            return Err(line.words().unexpected("each setting once"));
        }
        settings.push(read);
    }
    Spec::new(settings).map_err(|error| invalid(line, &error))
}

pub(super) fn invalid(line: usize, error: &SpecError) -> ParseError {
    ParseError::new(line, "a valid spec", Found::Text(error.to_string()))
}

/// Parses one setting.
pub(super) fn setting(words: &mut Words<'_>) -> Result<Setting, ParseError> {
    let verb = words.next("a setting")?;
    let is_named = ["metric", "schedule", "forecast"].contains(&verb);
    let name = if is_named { words.next("a name")? } else { "" };
    let mut forecast = None;
    let fields = match verb {
        "bounds" => bounds(words)?,
        "interval" => json!({"intervalSeconds": seconds(words)?}),
        "metric" => json!({"metrics": [metric(name, words)?]}),
        "scaleUp" | "scaleDown" => json!({"behavior": {verb: rules(words)?}}),
        "cooldown" => {
            let up = words.after_keyword("up", seconds)?;
            json!({"cooldown": {"scaleUpSeconds": up, "scaleDownSeconds": words.after_keyword("down", seconds)?}})
        }
        "fallback" => {
            let after = words.keyword("after").and_then(|()| seconds(words))?;
            words.keyword("minReplicas")?;
            json!({"fallback": {"afterSeconds": after, "minReplicas": words.count()?.get()}})
        }
        "schedule" => json!({"timeZone": "UTC", "schedules": [schedule(name, words)?]}),
        "forecast" => {
            let ready_after = forecast.insert(earlier_days(name, words)?).ready_after;
            json!({"forecast": {"readyAfterSeconds": ready_after.as_secs()}})
        }
        "cap" => json!({"maxReplicasFrom": {"query": words.next("a query")?}}),
        field => json!({field: value(words)?}),
    };
    Ok(Setting {
        key: format!("{verb} {name}"),
        fields,
        forecast,
    })
}

/// Parses the value of a field of the CRD: one word, or the fields of an object with their values.
fn value(words: &mut Words<'_>) -> Result<Value, ParseError> {
    let word = |word: &str| word.parse().unwrap_or_else(|_| Value::from(word));
    let first = words.next("a value")?;
    if words.peek().is_none() {
        return Ok(word(first));
    }
    let mut object = json!({first: word(words.next("a value")?)});
    while words.peek().is_some() {
        let field = words.next("a field")?;
        object[field] = word(words.next("a value")?);
    }
    Ok(object)
}

fn seconds(words: &mut Words<'_>) -> Result<i64, ParseError> {
    words.read("a duration in whole seconds", |word| {
        let duration = time::parse(word)?;
        (duration.subsec_nanos() == 0).then(|| duration.as_secs())
    })
}

fn bounds(words: &mut Words<'_>) -> Result<Value, ParseError> {
    let mut bounds = json!({"minReplicas": words.count()?.get(), "maxReplicas": words.count()?.get()});
    if let Some(idle) = words.after_keyword("idle", seconds)? {
        bounds["cooldown"] = json!({"scaleToZeroSeconds": idle});
    }
    Ok(bounds)
}

fn metric(name: &str, words: &mut Words<'_>) -> Result<Value, ParseError> {
    let kind = words.next("value or averageValue")?;
    let target = json!({kind: words.next("a quantity")?});
    words.keyword("of")?;
    let query = words.next("a query")?.to_owned() + if words.take("orZero") { OR_ZERO } else { "" };
    let mut metric = json!({"name": name, "target": target, "prometheus": {"query": query}});
    while words.peek().is_some() {
        match words.next("an option")? {
            time @ ("lookBack" | "maxSampleAge") => {
                metric["prometheus"][format!("{time}Seconds")] = seconds(words)?.into();
            }
            "perPod" => metric["prometheus"]["perPod"] = json!({}),
            field => metric[field] = words.next("a value")?.into(),
        }
    }
    Ok(metric)
}

fn rules(words: &mut Words<'_>) -> Result<Value, ParseError> {
    let window = words.after_keyword("window", seconds)?;
    let tolerance = words.after_keyword("tolerance", |words| words.next("a quantity"))?;
    let select = words.after_keyword("select", |words| words.next("a policy"))?;
    let mut rules = json!({"stabilizationWindowSeconds": window, "tolerance": tolerance, "selectPolicy": select});
    let mut policies = Vec::new();
    while words.peek().is_some() {
        let unit = words.one_of(&[("pods", "Pods"), ("percent", "Percent")])?;
        let value = words.count()?.get();
        words.keyword("per")?;
        policies.push(json!({"type": unit, "value": value, "periodSeconds": seconds(words)?}));
    }
    if !policies.is_empty() {
        rules["policies"] = policies.into();
    }
    Ok(rules)
}

fn schedule(name: &str, words: &mut Words<'_>) -> Result<Value, ParseError> {
    let bound = words.one_of(&[("min", "minReplicas"), ("max", "maxReplicas")])?;
    let mut schedule = json!({"name": name, bound: words.count()?.get()});
    for end in ["from", "until"] {
        words.keyword(end)?;
        let written = words.next("a time")?;
        schedule[end] = time::parse(written).map_or(written.into(), |at| time::timestamp(at).to_string().into());
    }
    Ok(schedule)
}

fn earlier_days(metric: &str, words: &mut Words<'_>) -> Result<Forecast, ParseError> {
    words.keyword("readyAfter")?;
    let ready_after = words.duration()?;
    words.keyword("usually")?;
    let usual = words.quantity()?;
    let mut steps = Vec::new();
    while words.take("then") {
        let load = words.quantity()?;
        words.keyword("at")?;
        steps.push((words.duration()?, load));
    }
    Ok(Forecast {
        metric: metric.to_owned(),
        ready_after,
        usual,
        steps,
    })
}
