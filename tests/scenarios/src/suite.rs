//! A test harness that runs each scenario of each file as one test.

use std::path::{Path, PathBuf};
use std::process::ExitCode;
use std::{fs, io};

use libtest_mimic::{Arguments, Failed, Trial};

use crate::{Form, Mismatch, ParseError};

/// The parser and runner of one scenario language.
#[derive(Debug)]
pub struct Language<Scenario> {
    /// The function that parses a file.
    pub parse: fn(&str) -> Result<Vec<Scenario>, ParseError>,
    /// The function that returns a scenario's test name.
    pub title: fn(&Scenario) -> &str,
    /// The function that runs a scenario.
    pub run: fn(&Scenario, Form) -> Vec<Mismatch>,
}

/// Runs every scenario file below `directory`. `shown` is the directory's path in the repository, for messages.
pub fn main<Scenario: Send + 'static>(
    directory: &Path,
    shown: &'static str,
    language: &Language<Scenario>,
) -> ExitCode {
    let arguments = Arguments::from_args();
    libtest_mimic::run(&arguments, trials(directory, shown, language)).exit_code()
}

/// Returns one trial per scenario, and a failing trial for each file that cannot be read or parsed.
fn trials<Scenario: Send + 'static>(
    directory: &Path,
    shown: &'static str,
    language: &Language<Scenario>,
) -> Vec<Trial> {
    let broken = |name: String, error: String| vec![Trial::test(name, move || Err(Failed::from(error)))];
    let files = match files(directory) {
        Ok(files) => files,
        Err(error) => return broken("the scenario files".to_owned(), format!("failed to list: {error}")),
    };
    let of_file = |file: PathBuf| {
        let name = file.strip_prefix(directory).unwrap_or(&file).display().to_string();
        let text = match fs::read_to_string(&file) {
            Ok(text) => text,
            Err(error) => return broken(name, format!("failed to read {}: {error}", file.display())),
        };
        match (language.parse)(&text) {
            Ok(scenarios) => {
                let trial = |scenario| trial(&name, shown, language, scenario);
                scenarios.into_iter().map(trial).collect()
            }
            Err(error) => broken(name.clone(), format!("{shown}/{name}: {error}")),
        }
    };
    files.into_iter().flat_map(of_file).collect()
}

/// Returns a trial that runs the scenario in both forms, because decisions must depend only on stored state.
fn trial<Scenario: Send + 'static>(
    file: &str,
    shown: &'static str,
    language: &Language<Scenario>,
    scenario: Scenario,
) -> Trial {
    let (file, run) = (file.to_owned(), language.run);
    Trial::test(format!("{file}: {}", (language.title)(&scenario)), move || {
        let runs = [Form::Uninterrupted, Form::ThroughText];
        let mismatches: Vec<_> = runs.into_iter().flat_map(|form| run(&scenario, form)).collect();
        if mismatches.is_empty() {
            return Ok(());
        }
        let lines = mismatches.iter().map(|mismatch| format!("{shown}/{file}:{mismatch}"));
        Err(Failed::from(lines.collect::<Vec<_>>().join("\n")))
    })
}

/// Returns all `*.scale` files below a directory, sorted.
pub fn files(directory: &Path) -> io::Result<Vec<PathBuf>> {
    let mut found = Vec::new();
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            found.extend(files(&path)?);
        } else if path.extension().is_some_and(|extension| extension == "scale") {
            found.push(path);
        }
    }
    found.sort();
    Ok(found)
}
