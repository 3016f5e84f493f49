//! Generates `docs/reference/flags.md` from the operator's clap definitions.

use clap::{Arg, CommandFactory};
use metric_autoscaler::args::Args;

const HEAD: &str = "<!-- Generated from crates/operator/src/args.rs by `make generate`. Do not edit. -->
# Flags

Each flag has an environment variable. If both are set, the flag wins. In `config/`, the variables for Prometheus are in
`config/manager/source.env`, and the others in the Deployment.

An empty variable counts as unset. Quotes and spaces around a value are ignored. Durations (`1m30s`) and byte sizes
(`4Mi`) may have units. A header or parameter is written as `NAME=VALUE` or `NAME: VALUE`.

| flag | variable | default | meaning |
|---|---|---|---|
";

pub(super) fn markdown() -> String {
    let command = Args::command();
    let flags = command.get_arguments().filter(|flag| flag.get_env().is_some());
    format!("{HEAD}{}", flags.map(row).collect::<String>())
}

fn row(flag: &Arg) -> String {
    let name = flag.get_long().unwrap_or_default();
    let variable = flag.get_env().unwrap_or_default().to_string_lossy();
    let default = flag.get_default_values().first();
    let default = default.map_or_default(|value| format!("`{}`", value.to_string_lossy()));
    let help = flag
        .get_long_help()
        .or_else(|| flag.get_help())
        .map(ToString::to_string);
    let help = help
        .unwrap_or_default()
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    format!("| `--{name}` | `{variable}` | {default} | {help}.{} |\n", choices(flag))
}

fn choices(flag: &Arg) -> String {
    let values = flag.get_possible_values();
    let described = values.iter().filter(|value| !value.is_hide_set()).map(|value| {
        let help = value
            .get_help()
            .map(|help| format!(": {}", help.to_string().trim_end_matches('.')));
        format!("`{}`{}", value.get_name(), help.unwrap_or_default())
    });
    let described: Vec<String> = described.collect();
    if described.is_empty() || described == ["`true`", "`false`"] {
        String::new()
    } else {
        format!(" {}.", described.join("; "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn flag_row_shows_the_variable_default_help_and_choices() {
        let command = Args::command();
        let flag = command
            .get_arguments()
            .find(|flag| flag.get_long() == Some("min-interval"));
        let help = flag.unwrap().get_help().unwrap().to_string();
        let page = markdown();
        let row = format!("| `--min-interval` | `MIN_INTERVAL` | `5` | {help}");
        assert!(page.contains(&row), "{page}");
        assert!(page.contains("`dryrun`: "), "{page}");
    }

    #[test]
    fn every_flag_has_an_environment_variable() {
        let command = Args::command();
        let without: Vec<_> = command
            .get_arguments()
            .filter(|arg| arg.get_env().is_none() && !["help", "version"].contains(&arg.get_id().as_str()))
            .collect();
        assert!(without.is_empty(), "{without:?}");
    }
}
