//! Runs the scenario files in `tests/scenarios`, with one test per scenario. `tests/scenarios/README.md` has an
//! example.

use std::path::Path;
use std::process::ExitCode;

use scenario::suite::{self, Language};
use scenario::{ParseError, Scenario, parse, run};

/// Leaves out the status scenarios, whose `at` statements have no reasons. The operator's unit tests run those.
fn decisions(text: &str) -> Result<Vec<Scenario>, ParseError> {
    let mut scenarios = parse(text)?;
    scenarios.retain(|scenario| !scenario.is_status_scenario());
    Ok(scenarios)
}

fn main() -> ExitCode {
    let language = Language {
        parse: decisions,
        title: |scenario: &Scenario| &scenario.title,
        run,
    };
    suite::main(Path::new(env!("CARGO_MANIFEST_DIR")), "tests/scenarios", &language)
}
