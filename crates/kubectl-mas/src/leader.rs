//! Finds out from its Lease whether the operator is running. Without an operator, every status stays as it was.

use std::collections::BTreeMap;

use anyhow::{Context, Result};
use autoscaler_core::explain::time;
use jiff::fmt::rfc2822::DateTimeParser;
use jiff::{SignedDuration, Timestamp};
use k8s_openapi::api::coordination::v1::Lease;
use kube::Api;

use crate::cluster::{Cluster, Forbidden};
use crate::report::Report;

/// The Lease of a default installation, for a status that names none.
const DEFAULT_LEASE: &str = "metric-autoscaler/metric-autoscaler";

/// Adds a problem to each report whose operator is not running. Warns about a Lease that cannot be read, unless the
/// user only lacks the permission, as most users do.
pub(crate) async fn check(cluster: &Cluster, reports: &mut [Report], warnings: &mut Vec<String>) {
    let mut known = BTreeMap::new();
    for report in reports {
        if !known.contains_key(&report.lease) {
            let problem = problem(cluster, report.lease.as_deref()).await.unwrap_or_else(|error| {
                if !error.is::<Forbidden>() {
                    warnings.push(format!("cannot check whether the operator is running: {error:#}"));
                }
                None
            });
            known.insert(report.lease.clone(), problem);
        }
        if let Some(message) = known[&report.lease].clone() {
            report.note_no_leader(message);
        }
    }
}

/// Returns a message if no operator holds the Lease that a status names.
async fn problem(cluster: &Cluster, named: Option<&str>) -> Result<Option<String>> {
    let lease = named.unwrap_or(DEFAULT_LEASE);
    let (namespace, name) = lease.split_once('/').context("status.operatorLease has no namespace")?;
    let api: Api<Lease> = Api::namespaced(cluster.client().await?.clone(), namespace);
    let state = match cluster.send(api.get_opt(name)).await?.flatten() {
        // The default is only a guess. The plugin reports an autoscaler that no operator has evaluated anyway.
        None if named.is_none() => return Ok(None),
        None => "does not exist".to_owned(),
        Some(found) => {
            let spec = found.spec.unwrap_or_default();
            let duration = SignedDuration::from_secs(spec.lease_duration_seconds.unwrap_or_default().into());
            let is_held = spec.holder_identity.is_some_and(|holder| !holder.is_empty());
            match spec.renew_time.map(|renewed| renewed.0) {
                Some(renewed) if is_held && server_time(cluster).await?.duration_since(renewed) <= duration => {
                    return Ok(None);
                }
                Some(renewed) => format!("was last renewed at {}", time(renewed)),
                None => "has no holder".to_owned(),
            }
        }
    };
    Ok(Some(format!(
        "the operator is not running (its Lease {lease} {state}), so nothing scales and this status is outdated: see \
         kubectl -n {namespace} get deployments,pods"
    )))
}

/// Returns the API server's time, because the user's clock may be wrong by more than the duration of a Lease.
async fn server_time(cluster: &Cluster) -> Result<Timestamp> {
    let request = http::Request::get("/version").body(Vec::new().into())?;
    let response = cluster.send(cluster.client().await?.send(request)).await?;
    let date = response
        .as_ref()
        .and_then(|response| response.headers().get(http::header::DATE));
    let parsed = date.and_then(|date| DateTimeParser::new().parse_timestamp(date.as_bytes()).ok());
    Ok(parsed.unwrap_or_else(Timestamp::now))
}
