//! Compiles a profile's rebalance requests.

use autoscaler_api::profile::{ListQuery, RebalanceRequests};

use super::Compiler;
use crate::expression::{Expression, Options};
use crate::profile::{ListPart, RebalancePart};

pub(super) fn requests(compiler: &mut Compiler, spec: &RebalanceRequests) -> Option<RebalancePart> {
    let connections = list(compiler, "spec.rebalance.connections", &spec.connections);
    let clients = list(compiler, "spec.rebalance.clients", &spec.clients);
    let disconnect = compiler.request("spec.rebalance.disconnect", &spec.disconnect, false, true);
    Some(RebalancePart {
        connections: connections?,
        clients: clients?,
        disconnect: disconnect?,
    })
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
