//! Runs the scenario files in `tests/model/scenarios`, with one test per scenario.

use std::path::Path;
use std::process::ExitCode;

use model::script::{Scenario, parse, run};
use scenario::suite::{self, Language};

fn main() -> ExitCode {
    let language = Language {
        parse,
        title: |scenario: &Scenario| &scenario.title,
        run,
    };
    let directory = Path::new(env!("CARGO_MANIFEST_DIR")).join("scenarios");
    suite::main(&directory, "tests/model/scenarios", &language)
}
