//! Disconnects a member's clients at a limited rate, for a rebalance and for a leave (M23, M24).

use std::time::Duration;

use autoscaler_member_client::RebalanceMember;

use crate::context::Context;
use crate::membership::state::rebalance::Disconnects;

/// The time from one round of disconnects to the next.
pub(super) const ROUND: Duration = Duration::from_secs(1);

/// Disconnects at most `limit` clients of a member, one after the other and for at most one [`ROUND`].
pub(super) async fn disconnect_some(
    context: &Context,
    member: RebalanceMember<'_>,
    limit: u64,
    disconnects: &mut Disconnects,
) -> Result<(), String> {
    let candidates = disconnects.candidates.entry(member.pod.ordinal).or_default();
    if candidates.is_empty() {
        *candidates = context.members.clients(member).await?;
    }
    if candidates.is_empty() {
        return Err(format!(
            "{} lists no client that can be moved; a client ID may have only ASCII letters, digits and -_.:/@+=",
            member.pod.name
        ));
    }
    disconnects.next_round = context.clock.boot().plus(ROUND);
    for _ in 0..limit {
        // A slow member must not delay the next check.
        if context.clock.boot() >= disconnects.next_round || !context.guard.may_write() {
            break;
        }
        let Some(id) = candidates.pop() else { break };
        disconnects.count += 1;
        disconnects.last = context.clock.boot();
        context.members.disconnect(member, &id).await?;
    }
    Ok(())
}
