//! Moves clients to new members after a scale-up (M23).
//!
//! A rebalance is not an operation. It runs in rounds, about one a second, and each follows a membership check that
//! found the cluster healthy. So it ends or waits as soon as a check calls for anything else.

use std::time::Duration;

use autoscaler_api::conditions::Status;
use autoscaler_member_client::RebalanceMember;
use futures::{StreamExt, TryStreamExt, stream};

use super::member_check::MemberCheck;
use crate::autoscaler::membership::intent::Intent;
use crate::autoscaler::membership_parts::MembershipParts;
use crate::autoscaler::rebalance::RebalanceState;
use crate::autoscaler::rebalance::run::{MAX_WAIT, Next, Run};
use crate::context::Context;

const ROUND: Duration = Duration::from_secs(1);

fn clients_per_second(parts: &MembershipParts<'_>) -> Option<u64> {
    let settings = parts.snapshot.spec()?.rebalance.as_ref()?;
    settings.clients_per_second.try_into().ok()
}

/// Returns whether a membership check is needed although the cluster is in steady state.
pub(super) fn needs_check(parts: &MembershipParts<'_>) -> bool {
    match parts.rebalance {
        RebalanceState::Off => clients_per_second(parts).is_some(),
        RebalanceState::Unsupported | RebalanceState::Pending(_) | RebalanceState::Running(_) => true,
        RebalanceState::Waiting | RebalanceState::Balanced(_) | RebalanceState::Stopped(_) => false,
    }
}

/// Starts a rebalance if one is due, or runs its next round. The check must have begun without an operation, because
/// the profile that an operation stores has no rebalance requests.
pub(super) async fn advance(context: &Context, parts: &mut MembershipParts<'_>, check: &MemberCheck, intent: &Intent) {
    let Some(rate) = clients_per_second(parts) else { return };
    if !check.profile.compiled.can_rebalance() {
        *parts.rebalance = RebalanceState::Unsupported;
        return;
    }
    let world = &check.world;
    let is_steady = world.target.is_settled && world.is_whole() && world.is_agreed().is_yes();
    let may_act = is_steady && !parts.membership.is_busy() && intent.may_begin() && intent.is_current(parts.snapshot);
    let now = context.clock.boot();
    match parts.rebalance {
        RebalanceState::Off | RebalanceState::Unsupported => *parts.rebalance = RebalanceState::Waiting,
        RebalanceState::Pending(from) if world.target.replicas <= *from => *parts.rebalance = RebalanceState::Waiting,
        // After a short pulse of load, the new members will leave again, and must not be given clients.
        RebalanceState::Pending(from) if may_act && intent.needs_more_than(*from) => {
            *parts.rebalance = RebalanceState::Running(Box::new(Run::new(now)));
        }
        RebalanceState::Running(run) if may_act && now >= run.next_round => {
            match round(context, check, run, rate).await {
                Ok(Next::Disconnect { .. } | Next::Wait) => {}
                Ok(Next::Balanced) => {
                    *parts.rebalance = RebalanceState::Balanced(format!("the clients are balanced {}", run.describe()));
                }
                Ok(Next::Stop(why)) => parts.rebalance.stop(why),
                Err(error) => run.error = Some(error),
            }
        }
        RebalanceState::Waiting
        | RebalanceState::Pending(_)
        | RebalanceState::Running(_)
        | RebalanceState::Balanced(_)
        | RebalanceState::Stopped(_) => {}
    }
}

/// Ends a rebalance that cannot go on, or schedules its next round. Runs even if the membership check has failed.
pub(super) fn supervise(context: &Context, parts: &mut MembershipParts<'_>) {
    if clients_per_second(parts).is_none() {
        *parts.rebalance = RebalanceState::Off;
        return;
    }
    if parts.membership.is_busy() {
        if !matches!(
            parts.rebalance,
            RebalanceState::Unsupported | RebalanceState::Pending(_)
        ) {
            *parts.rebalance = RebalanceState::Waiting;
        }
        return;
    }
    let RebalanceState::Running(run) = parts.rebalance else {
        return;
    };
    let now = context.clock.boot();
    if parts.membership.intent().is_some_and(Intent::is_stopped) {
        parts
            .rebalance
            .stop("the autoscaler is paused or in a dry run, or another writer sets the replicas");
    } else if now.since(run.succeeded_at) >= MAX_WAIT {
        let why = match (parts.membership.report(), run.error.take()) {
            (Some(report), _) if report.healthy.0 != Status::True => report.healthy.2.clone(),
            (_, Some(error)) => error,
            _ => "a rollout is in progress, or the autoscaler cannot make a decision".to_owned(),
        };
        parts.rebalance.stop(&why);
    } else {
        let due = if run.next_round > now {
            run.next_round
        } else {
            now.plus(ROUND)
        };
        parts.membership.schedule_check(due);
    }
}

/// Counts the connections, and disconnects at most `rate` clients of the fullest member.
async fn round(context: &Context, check: &MemberCheck, run: &mut Run, rate: u64) -> Result<Next, String> {
    let cluster = &check.live.cluster;
    let to = |member: usize| RebalanceMember {
        profile: &check.profile.compiled,
        cluster,
        pod: &cluster.pods[member],
    };
    let counts = stream::iter(0..cluster.pods.len()).map(|member| context.members.connections(to(member)));
    let counts: Vec<u64> = counts.buffered(64).map_ok(u64::from).try_collect().await?;
    let next = run.next(&counts, context.clock.boot());
    if let Next::Disconnect { member, clients } = next {
        let candidates = run.candidates.entry(member).or_default();
        if candidates.is_empty() {
            *candidates = context.members.clients(to(member)).await?;
        }
        if candidates.is_empty() {
            return Err(format!(
                "{} lists no client that can be moved; a client ID may have only ASCII letters, digits and -_.:/@",
                cluster.pods[member].name
            ));
        }
        run.next_round = context.clock.boot().plus(ROUND);
        for _ in 0..clients.min(rate) {
            // A slow member must not delay the next check.
            if context.clock.boot() >= run.next_round || !context.guard.may_write() {
                break;
            }
            let Some(id) = run.candidates.get_mut(&member).and_then(Vec::pop) else {
                break;
            };
            run.record_disconnect(context.clock.boot());
            context.members.disconnect(to(member), &id).await?;
        }
    }
    run.succeeded_at = context.clock.boot();
    run.error = None;
    Ok(next)
}
