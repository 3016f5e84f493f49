//! Validates a value against a CRD schema, including its CEL rules, as the API server does for `kubectl apply`.

use std::collections::{HashMap, HashSet};
use std::sync::Arc;

use cel::extractors::This;
use cel::{Context, Env, Program, extensions};
use json_patch::jsonptr::Token;
use regex_lite::Regex;
use serde_json::{Map, Value};

use super::finding::{Mistake, Rule};
use crate::setting::pointer;
use crate::text::steps;
use crate::workload::amount;

/// The validator. It keeps the compiled rules and patterns.
pub(super) struct Validator {
    context: Context<'static, 'static>,
    programs: HashMap<String, Option<Program>>,
    patterns: HashMap<String, Option<Regex>>,
    /// Whether the value is only a patch, so that fields may be missing.
    is_patch: bool,
    mistakes: Vec<Mistake>,
}

impl Validator {
    pub(super) fn new() -> Self {
        let mut environment = Env::stdlib();
        environment
            .add_extension(extensions::strings)
            .expect("the extension adds only new names");
        let mut context = Context::with_env(Arc::new(environment));
        context
            .add_function("matches", matches)
            .expect("cel is built without its own matches");
        Self {
            context,
            programs: HashMap::new(),
            patterns: HashMap::new(),
            is_patch: false,
            mistakes: Vec::new(),
        }
    }

    pub(super) fn mistakes(&mut self, schema: &Value, mut value: Value, is_patch: bool) -> Vec<Mistake> {
        self.is_patch = is_patch;
        self.check(schema, &mut value, "");
        std::mem::take(&mut self.mistakes)
    }

    /// Checks a value, and applies the defaults. One mistake gives one finding.
    fn check(&mut self, schema: &Value, value: &mut Value, place: &str) {
        let before = self.mistakes.len();
        // kubectl sends `2.0` as `2`.
        if let Some(whole) = value.as_f64().and_then(|number| number.to_string().parse::<i64>().ok()) {
            *value = whole.into();
        }
        if let Some(mistake) = wrong_type(schema, value, place) {
            return self.mistakes.push(mistake);
        }
        match value {
            Value::Object(fields) => self.check_fields(schema, fields, place),
            Value::Array(items) if schema["items"].is_object() => {
                for (index, item) in items.iter_mut().enumerate() {
                    self.check(&schema["items"], item, &format!("{place}/{index}"));
                }
            }
            _ => {}
        }
        let violation = out_of_bounds(schema, value).or_else(|| self.mismatch(schema, value));
        // `maxReplicas: 0` breaks both a bound and a rule. Report the rule, because its message has the remedy.
        if self.mistakes.len() == before && !self.is_patch && (violation.is_none() || schema["type"] == "integer") {
            self.check_rules(schema, value, place);
            if self.mistakes.len() > before {
                return;
            }
        }
        self.mistakes.extend(violation.map(|message| invalid(place, &message)));
        if self.mistakes.len() == before && !self.is_patch && !has_fields(schema, value) {
            self.mistakes.push(invalid(place, &alternatives(schema)));
        }
    }

    fn check_fields(&mut self, schema: &Value, fields: &mut Map<String, Value>, place: &str) {
        let known = |name: &str| schema["properties"].get(name).or(schema.get("additionalProperties"));
        // The keys of a patch that begin with `$` are directives, such as `$patch: delete`.
        fields.retain(|name, value| {
            !(value.is_null() && known(name).is_some() || self.is_patch && name.starts_with('$'))
        });
        for (name, field) in schema["properties"].as_object().into_iter().flatten() {
            if let Some(default) = field.get("default") {
                fields.entry(name).or_insert_with(|| default.clone());
            }
        }
        for (name, value) in &mut *fields {
            let place = format!("{place}/{}", Token::new(name).encoded());
            match known(name) {
                Some(field) => self.check(field, value, &place),
                None if schema["properties"].is_null() || schema["x-kubernetes-preserve-unknown-fields"] == true => {}
                None => self
                    .mistakes
                    .push(Mistake::new(Rule::Invalid, place, format!("unknown field {name}"))),
            }
        }
        for name in texts(&schema["required"]).filter(|name| !self.is_patch && !fields.contains_key(*name)) {
            self.mistakes.push(invalid(&format!("{place}/{name}"), "is required"));
        }
    }

    fn mismatch(&mut self, schema: &Value, value: &Value) -> Option<String> {
        let (pattern, text) = (schema["pattern"].as_str()?, value.as_str()?);
        let regex = self
            .patterns
            .entry(pattern.to_owned())
            .or_insert_with(|| Regex::new(pattern).ok());
        (!regex.as_ref()?.is_match(text)).then(|| format!("must match {pattern}"))
    }

    fn check_rules(&mut self, schema: &Value, value: &Value, place: &str) {
        for rule in schema["x-kubernetes-validations"].as_array().into_iter().flatten() {
            // A rule on updates cannot be evaluated, because there is no `oldSelf`. It counts as met.
            let result = quantity_rule(&rule["rule"], value).or_else(|| self.evaluate(&rule["rule"], value));
            if result == Some(cel::Value::Bool(false)) {
                let message = match self.evaluate(&rule["messageExpression"], value) {
                    Some(cel::Value::String(message)) => message.to_string(),
                    _ => rule["message"].as_str().unwrap_or("is invalid").to_owned(),
                };
                let field = pointer(rule["fieldPath"].as_str().unwrap_or_default());
                self.mistakes.push(invalid(&format!("{place}{field}"), &message));
            }
        }
    }

    fn evaluate(&mut self, expression: &Value, value: &Value) -> Option<cel::Value> {
        let text = expression.as_str()?;
        let program = self
            .programs
            .entry(text.to_owned())
            .or_insert_with(|| Program::compile(text).ok());
        let mut scope = self.context.new_inner_scope();
        scope.add_variable_from_value("self", to_cel(value));
        program.as_ref()?.execute(&scope).ok()
    }
}

/// Evaluates one of the CRD's two rules on quantities, for which the `cel` crate lacks Kubernetes' functions.
fn quantity_rule(rule: &Value, value: &Value) -> Option<cel::Value> {
    let allows_zero = rule
        .as_str()
        .filter(|rule| rule.contains("isQuantity"))?
        .contains(">= 0");
    let is_within = |amount: f64| (amount > 0.0 || allows_zero && amount >= 0.0) && amount <= 1e18;
    Some(amount(value).is_some_and(is_within).into())
}

/// Creates a finding. A message that begins with a verb gets the field's name as its subject.
fn invalid(place: &str, message: &str) -> Mistake {
    let name = steps(place)
        .into_iter()
        .rfind(|step| step.parse::<usize>().is_err())
        .unwrap_or_default();
    let lacks_subject = ["must ", "may ", "is ", "needs "]
        .iter()
        .any(|verb| message.starts_with(verb));
    let message = if lacks_subject {
        format!("{name} {message}")
    } else {
        message.to_owned()
    };
    Mistake::new(Rule::Invalid, place, message)
}

fn wrong_type(schema: &Value, value: &Value, place: &str) -> Option<Mistake> {
    let is_int_or_string = schema["x-kubernetes-int-or-string"] == true;
    let (fits, expected) = match schema["type"].as_str() {
        _ if is_int_or_string => (value.is_i64() || value.is_string(), "a whole number or a quoted string"),
        Some("object") => (value.is_object(), "an object"),
        Some("array") => (value.is_array(), "a list"),
        Some("string") => (value.is_string(), "a quoted string"),
        Some("integer") => (
            value.as_i64().is_some_and(|it| i32::try_from(it).is_ok()),
            "a whole number below 2^31",
        ),
        Some("boolean") => (value.is_boolean(), "true or false"),
        _ => return None,
    };
    let needs_quotes = expected.contains("quoted") && (value.is_number() || value.is_boolean());
    let name = steps(place).pop().unwrap_or_default();
    let better = needs_quotes.then(|| format!("{name}: \"{value}\""));
    (!fits).then(|| invalid(place, &format!("must be {expected}")).better(better))
}

fn out_of_bounds(schema: &Value, value: &Value) -> Option<String> {
    if let Some(allowed) = schema["enum"].as_array().filter(|allowed| !allowed.contains(value)) {
        let names: Vec<_> = allowed
            .iter()
            .filter_map(Value::as_str)
            .filter(|name| !name.is_empty())
            .collect();
        return Some(format!("must be one of {}", names.join(", ")));
    }
    if let Some(key) = texts(&schema["x-kubernetes-list-map-keys"]).next() {
        let mut seen = HashSet::new();
        if let Some(item) = value.as_array()?.iter().find(|item| !seen.insert(&item[key])) {
            return Some(format!("must not have the {key} {} twice", item[key]));
        }
    }
    let count = |count: usize| u32::try_from(count).map_or(f64::MAX, f64::from);
    let (size, [least, most], verb, unit) = match value {
        Value::Number(number) => (number.as_f64()?, ["minimum", "maximum"], "be", ""),
        Value::String(text) => (
            count(text.chars().count()),
            ["minLength", "maxLength"],
            "have",
            " characters",
        ),
        Value::Array(items) => (count(items.len()), ["minItems", "maxItems"], "have", " items"),
        Value::Object(fields) => (
            count(fields.len()),
            ["minProperties", "maxProperties"],
            "have",
            " fields",
        ),
        Value::Null | Value::Bool(_) => return None,
    };
    let (relation, bound) = match (schema[least].as_f64(), schema[most].as_f64()) {
        (Some(least), _) if schema["exclusiveMinimum"] == true && size <= least => ("more than", least),
        (Some(least), _) if size < least => ("at least", least),
        (_, Some(most)) if size > most => ("at most", most),
        _ => return None,
    };
    let unit = if bound > 1.0 { unit } else { unit.trim_end_matches('s') };
    Some(format!("must {verb} {relation} {bound}{unit}"))
}

/// Evaluates `oneOf`, `anyOf` and `not`. Our schemas use them only to combine required fields.
fn has_fields(schema: &Value, value: &Value) -> bool {
    let holds =
        |part: &Value| texts(&part["required"]).all(|name| value.get(name).is_some()) && has_fields(part, value);
    let count = |keyword: &str| Some(schema[keyword].as_array()?.iter().filter(|part| holds(part)).count());
    count("oneOf").is_none_or(|count| count == 1) && count("anyOf") != Some(0) && !schema.get("not").is_some_and(holds)
}

fn alternatives(schema: &Value) -> String {
    let parts = schema["oneOf"].as_array().or(schema["anyOf"].as_array());
    let names: Vec<_> = parts
        .into_iter()
        .flatten()
        .flat_map(|part| texts(&part["required"]))
        .collect();
    match names.as_slice() {
        [] => "must not have fields of autoscaling/v2beta1".to_owned(),
        [_, _, ..] if schema["oneOf"].is_array() => format!("needs exactly one of {}", names.join(" and ")),
        _ => format!("needs {}", names.join(" or ")),
    }
}

fn texts(list: &Value) -> impl Iterator<Item = &str> {
    list.as_array().into_iter().flatten().filter_map(Value::as_str)
}

/// Converts a value for CEL. `cel::to_value` would make whole numbers unsigned, but in Kubernetes they are signed.
fn to_cel(value: &Value) -> cel::Value {
    match value {
        Value::Null => cel::Value::Null,
        Value::Bool(flag) => (*flag).into(),
        Value::Number(number) => number.as_i64().map_or_else(|| number.as_f64().into(), Into::into),
        Value::String(text) => text.as_str().into(),
        Value::Array(items) => items.iter().map(to_cel).collect::<Vec<_>>().into(),
        Value::Object(fields) => {
            let fields = fields.iter().map(|(name, value)| (name.clone(), to_cel(value)));
            fields.collect::<HashMap<_, _>>().into()
        }
    }
}

/// Implements the CEL method `matches`.
#[expect(clippy::needless_pass_by_value, reason = "the cel crate passes arguments by value")]
fn matches(This(text): This<Arc<String>>, pattern: Arc<String>) -> bool {
    Regex::new(&pattern).is_ok_and(|regex| regex.is_match(&text))
}
