//! Checks the VerneMQ simulator against every row of its contract.

use std::path::Path;

use autoscaler_testkit::vernemq::Nodes;
use futures::StreamExt;
use vernemq_double::contract;

/// The number of rows that run concurrently. Each starts its own cluster.
const AT_ONCE: usize = 4;

fn program() -> &'static Path {
    Path::new(env!("CARGO_BIN_EXE_vernemq-double"))
}

#[tokio::test]
#[ignore = "slow: make test-tools"]
async fn vernemq_simulator_passes_every_case_of_its_contract() {
    let part = std::env::var("ROW").unwrap_or_default();
    let rows = contract::rows().into_iter().filter(|row| row.name.contains(&part));
    let checked = futures::stream::iter(rows).map(|row| async move {
        let outcome = contract::check(&row, Nodes::new(program()).unwrap()).await;
        outcome.map_err(|error| format!("{}: {error}", row.name))
    });
    let outcomes: Vec<_> = checked.buffer_unordered(AT_ONCE).collect().await;
    let broken: Vec<_> = outcomes.iter().filter_map(|outcome| outcome.as_ref().err()).collect();
    assert!(!outcomes.is_empty());
    assert!(
        broken.is_empty(),
        "{} of {} rows:\n{broken:#?}",
        broken.len(),
        outcomes.len()
    );
}
