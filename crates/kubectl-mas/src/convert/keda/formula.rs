//! Combines the Prometheus triggers of a `ScaledObject` into one, by the formula in `advanced.scalingModifiers`.

use anyhow::{Context, Result, bail, ensure};
use autoscaler_promql::{PlanError, PlannedQuery};
use regex_lite::Regex;
use serde_json::{Value, json};

use crate::convert::TENANT_FIELDS;
use crate::keda_fields::{flag, optional, text};
use crate::promql::bracketed;

/// Returns a Prometheus trigger that equals the formula.
pub(super) fn trigger(modifiers: &Value, triggers: &[&Value]) -> Result<Value> {
    let source = |trigger: &Value| {
        let fields = TENANT_FIELDS.into_iter().chain(["serverAddress"]);
        fields
            .map(|field| optional(&trigger["metadata"], field))
            .collect::<Vec<_>>()
    };
    ensure!(
        triggers.iter().all(|it| it["type"] == "prometheus"),
        "not all triggers are Prometheus queries"
    );
    ensure!(
        triggers.iter().all(|it| source(it) == source(triggers[0])),
        "the triggers ask different servers"
    );
    let ignores_null = |trigger: &&Value| flag(&trigger["metadata"], "ignoreNullValues");
    let formula = text(modifiers, "formula")?;
    let mut query = Vec::new();
    for token in Regex::new(r"[0-9]+(\.[0-9]+)?|\w+|\*\*|\S")?.find_iter(&formula) {
        let token = token.as_str();
        query.push(match triggers.iter().find(|trigger| trigger["name"] == token) {
            // `sum` removes the labels, which would keep the operands from matching. Like KEDA, count an operand as 0 if
            // it is NaN or infinite. An empty one counts as 0 only on request, as with a single trigger.
            Some(trigger) => {
                let operand = bracketed(&text(&trigger["metadata"], "query")?);
                match ignores_null(trigger) {
                    Some(true) => format!("(sum{operand} > -Inf < +Inf or vector(0))"),
                    None => format!("(sum{operand} > -Inf < +Inf or 0 * count{operand})"),
                    Some(false) => format!("sum{operand}"),
                }
            }
            // PromQL has only floats, so it needs no conversion.
            None if token == "float" => continue,
            None if ["(", ")"].contains(&token) || token.starts_with(|first: char| first.is_ascii_digit()) => {
                token.to_owned()
            }
            None if ["+", "-", "*", "/"].contains(&token) => format!(" {token} "),
            None => bail!("{token} is neither the name of a trigger, nor a number, nor one of + - * / ( )"),
        });
    }
    let query = query.concat().trim().to_owned();
    match PlannedQuery::new(&query, None).plan() {
        Err(PlanError::NotParsed { why }) => bail!("the combined query is not valid PromQL: {why}"),
        Err(error) if error.prevents_sending() => bail!("{error}"),
        _ => {}
    }
    let mut trigger = triggers[0].clone();
    (trigger["name"], trigger["metricType"]) = (Value::Null, modifiers["metricType"].clone());
    // The strictest setting of the operands applies to the result.
    let strictest = [Some(false), None, Some(true)]
        .into_iter()
        .find(|setting| triggers.iter().any(|it| ignores_null(it) == *setting));
    let metadata = json!({
        "query": query,
        "threshold": optional(modifiers, "target").context("it has no target")?,
        "activationThreshold": modifiers["activationTarget"],
        "ignoreNullValues": strictest.flatten(),
    });
    json_patch::merge(&mut trigger["metadata"], &metadata);
    Ok(trigger)
}
