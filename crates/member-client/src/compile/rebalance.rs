//! Compiles a profile's rebalance requests, and validates the step that uses them in a leave.

use autoscaler_api::limits::{MAX_CLIENTS_PER_SECOND, MAX_MOVE_WAIT_SECONDS, MAX_SESSION_MILLISECONDS};
use autoscaler_api::profile::{ListQuery, ProfileSpec, RebalanceRequests};

use super::Compiler;
use crate::expression::{Expression, Options};
use crate::profile::{ListPart, RebalancePart};

pub(super) fn requests(compiler: &mut Compiler, spec: &RebalanceRequests) -> Option<RebalancePart> {
    let connections = list(compiler, "spec.rebalance.connections", &spec.connections);
    let clients = list(compiler, "spec.rebalance.clients", &spec.clients);
    let fallback_clients = compiler.optional(spec.fallback_clients.as_ref(), |compiler, query| {
        list(compiler, "spec.rebalance.fallbackClients", query)
    });
    let disconnect = compiler.request("spec.rebalance.disconnect", &spec.disconnect, false, true);
    Some(RebalancePart {
        connections: connections?,
        clients: clients?,
        fallback_clients: fallback_clients?,
        disconnect: disconnect?,
    })
}

pub(super) fn validate_move(compiler: &mut Compiler, spec: &ProfileSpec) {
    let Some(step) = &spec.move_clients else { return };
    if spec.rebalance.is_none() {
        compiler.error(
            "spec.moveClients",
            "requires spec.rebalance, which has the requests that move clients",
        );
    }
    let drain = spec.drain.as_deref().unwrap_or_default();
    let next = drain.iter().position(|it| it.name == step.before);
    let earlier = &drain[..next.unwrap_or(0)];
    if earlier.is_empty() || earlier.iter().any(|it| it.commits == Some(true)) {
        compiler.error(
            "spec.moveClients.before",
            "must name a step of spec.drain that is not the first, and that does not follow a commit",
        );
    }
    let per_session = step.backlog.as_ref().and_then(|it| it.milliseconds_per_session);
    for (field, value, most) in [
        (
            "spec.moveClients.clientsPerSecond",
            step.clients_per_second,
            MAX_CLIENTS_PER_SECOND,
        ),
        ("spec.moveClients.waitSeconds", step.wait_seconds, MAX_MOVE_WAIT_SECONDS),
        (
            "spec.moveClients.backlog.millisecondsPerSession",
            per_session.unwrap_or(1),
            MAX_SESSION_MILLISECONDS,
        ),
    ] {
        if !(1..=most).contains(&value) {
            compiler.error(field, &format!("must be 1 to {most}"));
        }
    }
}

fn list(compiler: &mut Compiler, field: &'static str, query: &ListQuery) -> Option<ListPart> {
    let request = compiler.request(&format!("{field}.http"), &query.http, false, false);
    let options = Options {
        variables: &["json", "status", "member"],
        is_proof: false,
    };
    let expression = compiler.note(&format!("{field}.expr"), Expression::compile(&query.expr, options));
    Some(ListPart {
        field,
        request: request?,
        expression: expression?,
    })
}
