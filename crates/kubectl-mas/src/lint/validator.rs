//! Validates a value against a CRD schema, including its CEL rules, as the API server does for `kubectl apply`.

use std::collections::{HashMap, HashSet};
use std::sync::{Arc, Mutex, PoisonError};

use cel::extractors::This;
use cel::{Context, Env, Program, extensions};
use json_patch::jsonptr::Token;
use regex_lite::Regex;
use serde_json::{Map, Value};

use super::finding::{Mistake, Rule};
use super::schema::{CelRule, Schema};
use crate::setting::pointer;
use crate::text::steps;
use crate::workload::amount;

/// The validator. It keeps the compiled rules and patterns.
pub(super) struct Validator {
    context: Context<'static, 'static>,
    programs: HashMap<String, Option<Program>>,
    patterns: Arc<Patterns>,
    /// Whether the value is only a patch, so that fields may be missing.
    is_patch: bool,
    mistakes: Vec<Mistake>,
}

/// The compiled regular expressions of the schemas.
#[derive(Default)]
struct Patterns(Mutex<HashMap<String, Option<Regex>>>);

impl Patterns {
    /// Returns whether the text matches, or `None` if the pattern is invalid.
    fn is_match(&self, pattern: &str, text: &str) -> Option<bool> {
        let mut compiled = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let regex = compiled.entry(pattern.to_owned());
        Some(
            regex
                .or_insert_with(|| Regex::new(pattern).ok())
                .as_ref()?
                .is_match(text),
        )
    }
}

impl Validator {
    pub(super) fn new() -> Self {
        let mut environment = Env::stdlib();
        environment
            .add_extension(extensions::strings)
            .expect("the extension adds only new names");
        let mut context = Context::with_env(Arc::new(environment));
        let patterns = Arc::<Patterns>::default();
        let of_rules = Arc::clone(&patterns);
        let matches =
            move |This(text): This<Arc<String>>, pattern: Arc<String>| of_rules.is_match(&pattern, &text) == Some(true);
        context
            .add_function("matches", matches)
            .expect("cel is built without its own matches");
        Self {
            context,
            programs: HashMap::new(),
            patterns,
            is_patch: false,
            mistakes: Vec::new(),
        }
    }

    pub(super) fn mistakes(&mut self, schema: &Schema, mut value: Value, is_patch: bool) -> Vec<Mistake> {
        self.is_patch = is_patch;
        self.check(schema, &mut value, "");
        std::mem::take(&mut self.mistakes)
    }

    /// Checks a value, and applies the defaults. One mistake gives one finding.
    fn check(&mut self, schema: &Schema, value: &mut Value, place: &str) {
        let before = self.mistakes.len();
        // kubectl sends `2.0` as `2`.
        if !value.is_i64()
            && let Some(whole) = value.as_f64().and_then(|number| number.to_string().parse::<i64>().ok())
        {
            *value = whole.into();
        }
        if let Some(mistake) = wrong_type(schema, value, place) {
            return self.mistakes.push(mistake);
        }
        match value {
            Value::Object(fields) => self.check_fields(schema, fields, place),
            Value::Array(items) if let Some(of_items) = &schema.items => {
                for (index, item) in items.iter_mut().enumerate() {
                    self.check(of_items, item, &format!("{place}/{index}"));
                }
            }
            _ => {}
        }
        let violation = out_of_bounds(schema, value).or_else(|| self.mismatch(schema, value));
        // `maxReplicas: 0` breaks both a bound and a rule. Report the rule, because its message has the remedy.
        if self.mistakes.len() == before && !self.is_patch && (violation.is_none() || schema.kind == "integer") {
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

    fn check_fields(&mut self, schema: &Schema, fields: &mut Map<String, Value>, place: &str) {
        let listed = |name: &str| schema.properties.as_ref()?.get(name);
        let known = |name: &str| listed(name).or(schema.additional_properties.as_deref());
        // The keys of a patch that begin with `$` are directives, such as `$patch: delete`.
        fields.retain(|name, value| {
            !(value.is_null() && known(name).is_some() || self.is_patch && name.starts_with('$'))
        });
        for (name, field) in schema.properties.iter().flatten() {
            if let Some(default) = &field.default {
                fields.entry(name).or_insert_with(|| default.clone());
            }
        }
        for (name, value) in &mut *fields {
            let place = [place, "/", Token::new(name).encoded()].concat();
            match known(name) {
                Some(field) => self.check(field, value, &place),
                None if schema.properties.is_none() || schema.preserves_unknown_fields => {}
                None => self
                    .mistakes
                    .push(Mistake::new(Rule::Invalid, place, format!("unknown field {name}"))),
            }
        }
        for name in schema
            .required
            .iter()
            .filter(|name| !self.is_patch && !fields.contains_key(*name))
        {
            self.mistakes.push(invalid(&format!("{place}/{name}"), "is required"));
        }
    }

    fn mismatch(&self, schema: &Schema, value: &Value) -> Option<String> {
        let (pattern, text) = (schema.pattern.as_ref()?, value.as_str()?);
        (!self.patterns.is_match(pattern, text)?).then(|| format!("must match {pattern}"))
    }

    fn check_rules(&mut self, schema: &Schema, value: &Value, place: &str) {
        // A rule on updates cannot be evaluated, because there is no `oldSelf`. It counts as met.
        let rules = || schema.rules.iter().filter(|it| !it.rule.contains("oldSelf"));
        let mut scope = self.context.new_inner_scope();
        if rules().any(|it| !is_on_a_quantity(&it.rule)) {
            scope.add_variable_from_value("self", to_cel(value));
        }
        let mut evaluate = |text: &str| {
            if !self.programs.contains_key(text) {
                self.programs.insert(text.to_owned(), Program::compile(text).ok());
            }
            self.programs[text].as_ref()?.execute(&scope).ok()
        };
        for CelRule {
            rule,
            message,
            message_expression,
            field_path,
        } in rules()
        {
            let result = quantity_rule(rule, value).or_else(|| evaluate(rule));
            if result == Some(cel::Value::Bool(false)) {
                let message = match message_expression.as_deref().and_then(&mut evaluate) {
                    Some(cel::Value::String(message)) => message.to_string(),
                    _ => message.as_deref().unwrap_or("is invalid").to_owned(),
                };
                let field = pointer(field_path);
                self.mistakes.push(invalid(&format!("{place}{field}"), &message));
            }
        }
    }
}

fn is_on_a_quantity(rule: &str) -> bool {
    rule.contains("isQuantity")
}

/// Evaluates one of the CRD's two rules on quantities, for which the `cel` crate lacks Kubernetes' functions.
fn quantity_rule(rule: &str, value: &Value) -> Option<cel::Value> {
    let allows_zero = is_on_a_quantity(rule).then(|| rule.contains(">= 0"))?;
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

fn wrong_type(schema: &Schema, value: &Value, place: &str) -> Option<Mistake> {
    let (fits, expected) = match schema.kind.as_str() {
        _ if schema.is_int_or_string => (value.is_i64() || value.is_string(), "a whole number or a quoted string"),
        "object" => (value.is_object(), "an object"),
        "array" => (value.is_array(), "a list"),
        "string" => (value.is_string(), "a quoted string"),
        "integer" => (
            value.as_i64().is_some_and(|it| i32::try_from(it).is_ok()),
            "a whole number below 2^31",
        ),
        "boolean" => (value.is_boolean(), "true or false"),
        _ => return None,
    };
    if fits {
        return None;
    }
    let needs_quotes = expected.contains("quoted") && (value.is_number() || value.is_boolean());
    let name = steps(place).pop().unwrap_or_default();
    let better = needs_quotes.then(|| format!("{name}: \"{value}\""));
    Some(invalid(place, &format!("must be {expected}")).better(better))
}

fn out_of_bounds(schema: &Schema, value: &Value) -> Option<String> {
    if let Some(allowed) = schema.allowed.as_ref().filter(|allowed| !allowed.contains(value)) {
        let names: Vec<_> = allowed
            .iter()
            .filter_map(Value::as_str)
            .filter(|name| !name.is_empty())
            .collect();
        return Some(format!("must be one of {}", names.join(", ")));
    }
    if let Some(key) = schema.list_keys.first() {
        let mut seen = HashSet::new();
        if let Some(item) = value.as_array()?.iter().find(|item| !seen.insert(&item[key])) {
            return Some(format!("must not have the {key} {} twice", item[key]));
        }
    }
    let count = |count: usize| u32::try_from(count).map_or(f64::MAX, f64::from);
    let (size, [least, most], verb, unit) = match value {
        Value::Number(number) => (number.as_f64()?, [schema.minimum, schema.maximum], "be", ""),
        Value::String(text) => (
            count(text.chars().count()),
            [schema.min_length, schema.max_length],
            "have",
            " characters",
        ),
        Value::Array(items) => (
            count(items.len()),
            [schema.min_items, schema.max_items],
            "have",
            " items",
        ),
        Value::Object(fields) => (
            count(fields.len()),
            [schema.min_properties, schema.max_properties],
            "have",
            " fields",
        ),
        Value::Null | Value::Bool(_) => return None,
    };
    let (relation, bound) = match (least, most) {
        (Some(least), _) if schema.exclusive_minimum && size <= least => ("more than", least),
        (Some(least), _) if size < least => ("at least", least),
        (_, Some(most)) if size > most => ("at most", most),
        _ => return None,
    };
    let unit = if bound > 1.0 { unit } else { unit.trim_end_matches('s') };
    Some(format!("must {verb} {relation} {bound}{unit}"))
}

/// Evaluates `oneOf`, `anyOf` and `not`. Our schemas use them only to combine required fields.
fn has_fields(schema: &Schema, value: &Value) -> bool {
    let holds = |part: &Schema| part.required.iter().all(|name| value.get(name).is_some()) && has_fields(part, value);
    let count = |parts: &Option<Vec<Schema>>| Some(parts.as_ref()?.iter().filter(|part| holds(part)).count());
    count(&schema.one_of).is_none_or(|count| count == 1)
        && count(&schema.any_of) != Some(0)
        && !schema.not.as_deref().is_some_and(holds)
}

fn alternatives(schema: &Schema) -> String {
    let parts = schema.one_of.as_ref().or(schema.any_of.as_ref()).into_iter().flatten();
    let names: Vec<_> = parts.flat_map(|part| &part.required).map(String::as_str).collect();
    match names.as_slice() {
        [] => "must not have fields of autoscaling/v2beta1".to_owned(),
        [_, _, ..] if schema.one_of.is_some() => format!("needs exactly one of {}", names.join(" and ")),
        _ => format!("needs {}", names.join(" or ")),
    }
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
