//! Runs the scenario files in `tests/scenarios`, with one test per scenario. `tests/scenarios/README.md` has an
//! example.

use std::path::Path;
use std::process::ExitCode;

use scenario::suite::{self, Language};
use scenario::{Scenario, parse, run};

fn main() -> ExitCode {
    let language = Language {
        parse,
        title: |scenario: &Scenario| &scenario.title,
        run,
    };
    suite::main(Path::new(env!("CARGO_MANIFEST_DIR")), "tests/scenarios", &language)
}
