//! Checks the gate `backlog`, which decides a leave by the messages that its commit would lose (M25).

use std::time::Duration;

use autoscaler_api::gates::BuiltInGate;
use autoscaler_core::membership::{Leave, Work};

use super::member_check::{Hold, MemberCheck};
use crate::membership::state::MembershipState;
use crate::membership::state::backlog::{Estimate, LONGEST_WINDOW};
use crate::membership::state::loss::{LIMIT, Loss};

/// The longest time over which the rate is measured before the commit.
const COMMIT_WINDOW: Duration = Duration::from_secs(30);
/// The ratio of the window before a leave to the window before its commit.
const WINDOW_RATIO: u32 = 6;
/// The shortest time over which the rate is measured.
const SHORTEST_WINDOW: Duration = Duration::from_secs(3);

/// Records the backlog of the next member to leave, and sets the check's estimate. Returns the gate unless it is open.
pub(super) fn gate(check: &mut MemberCheck, membership: &mut MembershipState) -> Option<Hold> {
    let settings = check.profile.compiled.move_clients()?;
    let per_session = settings.backlog.as_ref()?.per_session();
    let world = &check.world;
    let operation = membership.current.get();
    let may_commit = match operation {
        Some(operation) => matches!(operation.work, Work::Leave(_)) && operation.can_abort(),
        None => world.wish.desired < world.target.replicas,
    };
    if !may_commit {
        membership.pods.backlog = None;
        return None;
    }
    let watch = membership.pods.backlog.get_or_insert_default();
    let leaver = world.target.ordinals().next_back()?;
    // The search for leftovers examines other pods.
    if check.about == leaver {
        let uid = world.subject.uid.as_deref().unwrap_or_default();
        watch.record(uid, check.backlog, world.subject.is_idle.is_yes(), check.at);
    }

    // Before the commit, only the time since the last client moved counts, because each was offline for a moment.
    let wait = Duration::from_secs(settings.wait_seconds.unsigned_abs().into()).min(COMMIT_WINDOW);
    let is_draining = operation.is_some_and(|operation| operation.work != Work::Leave(Leave::Gating));
    let mut window = SHORTEST_WINDOW.max(if is_draining { wait } else { wait * WINDOW_RATIO });
    let mut estimate = watch.estimate(window, per_session, check.at);
    // A large fleet exceeds the limit with messages so rare that this window can lack them by chance.
    if let Estimate::Known(loss) = estimate
        && loss.is_within_limit()
        && !is_draining
    {
        window = window.max(loss.sufficient_window().min(LONGEST_WINDOW));
        estimate = watch.estimate(window, per_session, check.at);
    }
    check.estimate = Some(estimate);

    let (gate, pod) = (BuiltInGate::Backlog, format!("{}-{leaver}", check.live.cluster.target));
    Some(match estimate {
        Estimate::Known(loss) if loss.is_within_limit() => return None,
        Estimate::Known(loss) => {
            let why = format!(
                "the leave of {pod} would lose {}, and the limit is {LIMIT}: wait until its offline sessions get fewer \
                 messages",
                watch.shown(loss)
            );
            Hold::closed(gate, &why)
        }
        Estimate::Unreadable => {
            let why = format!(
                "the backlog of {pod} cannot be read: check that it responds to the requests of the profile's \
                 moveClients.backlog"
            );
            Hold {
                // A member that does not respond at all is another problem.
                is_closed: world.is_in_order(),
                ..Hold::closed(gate, &why)
            }
        }
        Estimate::Measuring => Hold {
            gate,
            is_closed: false,
            message: format!(
                "the operator measures the messages to the offline sessions of {pod}, which takes {} s",
                window.as_secs()
            ),
        },
    })
}

/// Returns the estimated loss, unless it is unknown or zero.
pub(super) fn loss(check: &MemberCheck) -> Option<Loss> {
    match check.estimate? {
        Estimate::Known(loss) if loss.messages() > 0.0 => Some(loss),
        Estimate::Known(_) | Estimate::Measuring | Estimate::Unreadable => None,
    }
}

/// Appends the estimated loss to the message of an event.
pub(super) fn with_loss(message: String, check: &MemberCheck) -> String {
    match loss(check) {
        Some(loss) => format!("{message}; the estimated loss is {loss}"),
        None => message,
    }
}
