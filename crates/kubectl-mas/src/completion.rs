//! Shell completion. kubectl runs a program named `kubectl_complete-mas` with the words typed so far, and offers the
//! lines that it prints. That program is a link to the plugin.

use std::env;
use std::path::Path;

use autoscaler_api::KIND;
use clap::{Arg, Command, CommandFactory, FromArgMatches};

use crate::Arguments;
use crate::cluster::Cluster;
use crate::manifest::{AUTOSCALERS, Manifest};
use crate::selection::Name;

/// Returns the typed words if the plugin runs under the name of its completion program.
pub(crate) fn requested() -> Option<Vec<String>> {
    let mut words = env::args_os().map(|word| word.to_string_lossy().into_owned());
    Path::new(&words.next()?)
        .ends_with("kubectl_complete-mas")
        .then(|| words.collect())
}

/// Returns the candidates for the last word, followed by a directive for the shell: `:0` to complete file names, and
/// `:4` not to.
pub(crate) async fn candidates(words: &[String]) -> String {
    let (last, before) = words.split_last().map_or(("", words), |(last, before)| (last, before));
    let mut root = Arguments::command();
    root.build();
    let command = before.iter().find_map(|word| root.find_subcommand(word));
    let flags = || command.unwrap_or(&root).get_arguments();
    let is_previous = |flag: &&Arg| spellings(flag).any(|spelling| Some(&spelling) == before.last());
    let flag = flags()
        .filter(|flag| flag.get_action().takes_values())
        .find(is_previous);
    let found: Vec<String> = match (flag, command) {
        (Some(flag), _) if ["namespace", "context"].contains(&flag.get_id().as_str()) => {
            values(flag, &before[..before.len() - 1]).await.unwrap_or_default()
        }
        (Some(flag), _) if flag.get_possible_values().is_empty() => return ":0\n".to_owned(),
        (Some(flag), _) => flag
            .get_possible_values()
            .iter()
            .map(|value| value.get_name().to_owned())
            .collect(),
        _ if last.starts_with('-') => flags().flat_map(spellings).collect(),
        (None, None) => root.get_subcommands().map(|it| it.get_name().to_owned()).collect(),
        (None, Some(command)) => names(command, before).await.unwrap_or_default(),
    };
    let fitting = found.into_iter().filter(|candidate| candidate.starts_with(last));
    fitting.chain([":4".to_owned()]).map(|line| line + "\n").collect()
}

fn spellings(flag: &Arg) -> impl Iterator<Item = String> {
    let long = flag.get_long().map(|long| format!("--{long}"));
    long.into_iter()
        .chain(flag.get_short().map(|short| format!("-{short}")))
}

/// Returns the cluster that the flags among the words select.
fn cluster(words: &[String]) -> Option<Cluster> {
    let command = Arguments::command().no_binary_name(true).ignore_errors(true);
    Cluster::from_arg_matches(&command.try_get_matches_from(words).ok()?).ok()
}

/// Returns the values of `--namespace` or `--context`.
async fn values(flag: &Arg, words: &[String]) -> Option<Vec<String>> {
    let cluster = cluster(words)?;
    if flag.get_id() == "context" {
        cluster.contexts().ok()
    } else {
        cluster.namespaces().await.ok()
    }
}

/// Returns the names of the autoscalers or the workloads in the cluster that the command accepts.
async fn names(command: &Command, words: &[String]) -> Option<Vec<String>> {
    command.get_positionals().next()?;
    let cluster = cluster(words)?;
    if command.get_name() == "init" {
        let mut names = Vec::new();
        for kind in ["Deployment", "StatefulSet"] {
            let name = |it: &_| format!("{}/{}", kind.to_lowercase(), kube::ResourceExt::name_any(it));
            names.extend(cluster.pages(("apps", "v1", kind), false, None, name).await.ok()??);
        }
        return Some(names);
    }
    let is_why = command.get_name() == "why";
    let kinds = if is_why { &[KIND][..] } else { &AUTOSCALERS };
    let manifests = cluster.manifests(false, kinds, &mut Vec::new()).await.ok()?;
    let name = |it: &Manifest| {
        if is_why {
            it.name().to_owned()
        } else {
            Name::of(it).to_string()
        }
    };
    Some(manifests.iter().filter(|it| it.is_autoscaler()).map(name).collect())
}
