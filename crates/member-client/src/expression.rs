//! Compiles and evaluates the CEL expressions of a profile, with limits that keep every evaluation short.
//!
//! The `cel` crate has no cost limit, and its parser and evaluator are recursive. Therefore:
//! - The source length is limited, and the parser runs on a stack that fits the deepest source of that length.
//! - [`grammar`] limits size and depth, and rejects nested loops and results that are larger than their input.
//! - [`values`] limits the size of the input.
//!
//! In addition, [`proof`] rejects a safety condition that is true merely because a list is empty.

mod grammar;
mod proof;
pub(crate) mod values;

use std::sync::{Arc, LazyLock};
use std::thread;

use autoscaler_api::limits::MAX_EXPRESSION;
use cel::extractors::This;
use cel::{Context, Env, ExecutionError, Program, ResolveResult, Value, extensions};

/// The stack size of the parser thread. It is enough for the deepest expression, one that consists only of brackets.
/// Unused pages cost no memory.
const STACK: usize = 64 << 20;

/// A compiled expression.
#[derive(Debug, Clone)]
pub(crate) struct Expression(Arc<Program>);

/// The compile options of an expression.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Options<'a> {
    /// The variables that the expression may read.
    pub(crate) variables: &'a [&'a str],
    /// Whether the expression is a safety condition, which must not be true merely because a list is empty.
    pub(crate) is_proof: bool,
}

/// The variables of one evaluation.
pub(crate) type Variables = Vec<(&'static str, Value)>;

impl Expression {
    /// Compiles an expression, or returns an error message for the user.
    pub(crate) fn compile(text: &str, options: Options<'_>) -> Result<Self, String> {
        let length = text.chars().count();
        if length > MAX_EXPRESSION {
            return Err(format!(
                "the expression has {length} characters; the limit is {MAX_EXPRESSION}"
            ));
        }
        thread::scope(|scope| {
            let compile = thread::Builder::new()
                .stack_size(STACK)
                .spawn_scoped(scope, || parse(text, options));
            let compile = compile.map_err(|_| "not enough memory to compile the expression".to_owned())?;
            // A panic in the parser rejects only this expression. It must not crash the operator.
            compile
                .join()
                .unwrap_or_else(|_| Err("the expression cannot be parsed".to_owned()))
        })
    }

    /// Evaluates the expression. Returns `None` if a value that it reads is missing or has the wrong type.
    pub(crate) fn evaluate(&self, variables: &Variables) -> Option<Value> {
        static STANDARD: LazyLock<Arc<Env>> = LazyLock::new(|| {
            let mut environment = Env::stdlib();
            let added = environment.add_extension(extensions::strings);
            added.expect("the string extension does not clash with the standard library");
            Arc::new(environment)
        });
        let mut context = Context::with_env(Arc::clone(&STANDARD));
        context.add_function(grammar::ITEMS, items).ok()?;
        for (name, value) in variables {
            context.add_variable_from_value(*name, value.clone());
        }
        self.0.execute(&context).ok()
    }

    /// Returns whether the expression refers to `variable`.
    pub(crate) fn reads(&self, variable: &str) -> bool {
        self.0.references().has_variable(variable)
    }
}

fn parse(text: &str, options: Options<'_>) -> Result<Expression, String> {
    let program = Program::compile(text).map_err(|errors| first_line(&errors.to_string()))?;
    grammar::check(program.expression(), options)?;
    if options.is_proof {
        proof::check(program.expression())?;
    }
    Ok(Expression(Arc::new(program)))
}

/// Implements the CEL method `items`: splits a string, or each string of a list, at the separator. Trims the items and
/// drops empty ones.
#[expect(clippy::needless_pass_by_value, reason = "the cel crate passes arguments by value")]
fn items(This(setting): This<Value>, separator: Arc<String>) -> ResolveResult {
    let texts = match setting {
        Value::String(text) => Some(vec![text.to_string()]),
        other => values::as_texts(&other),
    };
    let texts = texts
        .ok_or_else(|| ExecutionError::function_error(grammar::ITEMS, "requires a string or a list of strings"))?;
    let parts = texts
        .iter()
        .flat_map(|text| text.split(separator.as_str()))
        .map(str::trim);
    Ok(Value::List(Arc::new(
        parts.filter(|part| !part.is_empty()).map(values::text).collect(),
    )))
}

/// Returns the first line of a parser error, without the source excerpt below it.
fn first_line(message: &str) -> String {
    message
        .lines()
        .next()
        .unwrap_or("the expression cannot be parsed")
        .to_owned()
}

#[cfg(test)]
mod tests;
