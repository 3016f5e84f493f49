//! The driver: when to look, and what follows from a look. The order is the point: look, step, store, act.

use std::sync::Arc;
use std::time::Duration;

use autoscaler_api::ScaleTargetRef;
use autoscaler_core::membership::{Event, step};
use jiff::Timestamp;
use tokio_util::task::AbortOnDropHandle;

use super::intent::Intent;
use super::look::{self, Look, Obstacle};
use super::profiles::{Known, ProfileError};
use super::told::Told;
use super::{Held, Leftovers, Looked, ending, finalizer, steps, takeover};
use crate::context::Context;
use crate::reconcile::act::Acted;
use crate::reconcile::report::report_look;
use crate::subject::Subject;

/// Between two looks while an operation is under way.
const PACE: Duration = Duration::from_secs(1);
/// Between two looks at rest (M14b).
const SELDOM: Duration = Duration::from_mins(5);

/// After an evaluation: what it asks for is the wish.
pub(crate) async fn tend(context: &Context, subject: &mut Subject, acted: &Acted) {
    let intent = Intent::of(subject, acted);
    if intent.is_stopped() && !subject.membership.is_busy() {
        // Whoever acts again has clocks that start anew (R14): no goal of before passes them by (M20).
        subject.membership.memory.goal = None;
    }
    wish_for(subject, intent);
    subject.membership.is_new = true;
    let keeper = &mut subject.membership;
    let requests = &subject.snapshot.requests;
    keeper
        .memory
        .let_retry(subject.snapshot.generation, requests.retry.as_deref());
    keeper.memory.let_forget(&requests.forget);
    tend_between(context, subject).await;
}

/// While the first evaluation of a term waits: whoever the last term has made to leave for good is looked after without it.
pub(super) fn take_up(context: &Context, subject: &mut Subject) {
    let keeper = &subject.membership;
    let is_final = keeper
        .operation()
        .is_some_and(|operation| !operation.can_be_called_off());
    if keeper.intent.is_none() && is_final {
        wish_for(subject, Intent::undecided(subject));
        subject.membership.due = Some(context.clock.boot().plus(PACE));
    }
}

fn wish_for(subject: &mut Subject, intent: Intent) {
    let keeper = &mut subject.membership;
    keeper.intent = Some(intent);
    if let Some(reference) = &subject.snapshot.parsed.reference {
        keeper.reference = Some(reference.clone());
    }
}

/// Between two evaluations, or while one waits: a look, and the report of it.
pub(crate) async fn look_between(context: &Context, subject: &mut Subject) {
    tend_between(context, subject).await;
    report_look(context, subject).await;
}

/// The wish is that of the last evaluation.
async fn tend_between(context: &Context, subject: &mut Subject) {
    let keeper = &mut subject.membership;
    keeper.due = None;
    if let Some(told) = &mut keeper.told {
        told.line = None;
    }
    let is_wanted = subject.snapshot.spec().map(|spec| spec.membership.is_some());
    match &keeper.held {
        Held::Nothing => {
            if subject.snapshot.has_finalizer || subject.membership.has_finalizer {
                finalizer::release(context, subject).await;
            }
            match is_wanted {
                Some(true) => {}
                Some(false) => return subject.membership.forget(),
                // Nothing can be looked at, and what is remembered is kept.
                None => return subject.membership.told = None,
            }
        }
        Held::Unreadable { why, .. } => {
            keeper.told = Some(steps::unreadable(why));
            let now = subject.now(&context.clock);
            // Whoever can read it may be about to lead again.
            if let Some(told) = ending::overdue(context, subject, now).await {
                subject.membership.told = Some(told);
            }
            return;
        }
        Held::Operation(_) => {}
    }
    let now = subject.now(&context.clock);
    subject.membership.no_later_than(now);
    take_reply(subject, now).await;
    if is_due(context, subject) {
        let told = turn(context, subject, now).await;
        let keeper = &mut subject.membership;
        keeper.is_new = false;
        keeper.told = Some(told);
    }
    if subject.membership.is_busy() && subject.membership.due.is_none() {
        subject.membership.due = Some(context.clock.boot().plus(PACE));
    }
}

/// The answer to an act, if it has come: it is kept, and only looks say what came of the act.
async fn take_reply(subject: &mut Subject, now: Timestamp) {
    let keeper = &mut subject.membership;
    if !keeper.flight.as_ref().is_some_and(AbortOnDropHandle::is_finished) {
        return;
    }
    let Some(flight) = keeper.flight.take() else { return };
    let (Ok(reply), Held::Operation(operation), Some(known)) = (flight.await, &keeper.held, &keeper.profile) else {
        return;
    };
    let kept = step(operation, &Event::Replied(reply), known.compiled.machine(), now).operation;
    keeper.held = Held::Operation(Box::new(kept));
}

/// At rest nobody is asked but every five minutes, when something is to be done, and while something is wrong.
fn is_due(context: &Context, subject: &Subject) -> bool {
    let keeper = &subject.membership;
    let (Some(looked), Held::Nothing) = (&keeper.looked, &keeper.held) else {
        return true;
    };
    let known = subject.history.last_replicas;
    let wants = keeper.intent.as_ref().filter(|intent| intent.may_begin());
    let wanted = wants.map(|intent| intent.desired(looked.replicas, keeper.memory.goal));
    !looked.is_well
        || wants.is_some() && keeper.leftovers != Leftovers::None
        || context.clock.boot().since(looked.at) >= SELDOM
        || known.is_some_and(|known| known != looked.replicas)
        || wanted.is_some_and(|wanted| wanted != looked.replicas) && keeper.satisfied != keeper.intent
}

/// One look, and what follows from it.
async fn turn(context: &Context, subject: &mut Subject, now: Timestamp) -> Told {
    if let Some(told) = ending::overdue(context, subject, now).await {
        return told;
    }
    let prepared = match prepare(context, subject).await {
        Ok(prepared) => prepared,
        Err(obstacle) => return hindered(subject, &obstacle),
    };
    let (reference, known, intent) = prepared;
    let must_wait = takeover::must_wait(context, subject, &known, now);
    let looked = look::look(context, subject, &reference, known, &intent).await;
    let look = match looked {
        Ok(look) => look,
        // While the autoscaler stays, a missing target is waited for: one that is replaced (`--cascade=orphan`) is missing for a moment.
        Err(Obstacle::NoTarget(_)) if subject.snapshot.terminating && subject.membership.is_busy() && !must_wait => {
            return ending::end_without_target(context, subject, now).await;
        }
        Err(obstacle) => return hindered(subject, &obstacle),
    };
    let told = match subject.membership.operation().cloned() {
        Some(operation) if must_wait => takeover::look_ahead(context, subject, &look, &operation, now).await,
        Some(operation) => steps::advance(context, subject, &look, operation, now).await,
        None => steps::begin(context, subject, &look, &intent, now),
    };
    note(context, subject, &look, &told);
    told
}

/// What a look needs: whose members, by which profile, and what is wished for.
async fn prepare(context: &Context, subject: &mut Subject) -> Result<(ScaleTargetRef, Arc<Known>, Intent), Obstacle> {
    let reference = subject.membership.reference.clone().ok_or(Obstacle::NoReference)?;
    let intent = subject.membership.intent.clone().ok_or(Obstacle::NoReference)?;
    let name = subject.snapshot.spec().and_then(|spec| spec.membership.clone());
    let Some(operation) = subject.membership.operation().cloned() else {
        let name = name.ok_or(Obstacle::NoReference)?.profile_name;
        return Ok((reference, context.profiles.get(&name).await?, intent));
    };
    let known = match (subject.membership.own_profile(), &name) {
        (Ok(known), _) => known,
        // Whoever took the text away took nothing but the text: steps are known by their names.
        (Err(_), Some(name)) => context.profiles.get(&name.profile_name).await?,
        (Err(error), None) => return Err(error.into()),
    };
    subject.membership.profile = Some(known.clone());
    // The operation goes on by the profile that it began with; that there is another one now takes it back where that is
    // still possible (M9).
    let present = match (name, subject.membership.is_new) {
        (Some(name), true) => Some(context.profiles.get(&name.profile_name).await),
        (None, _) | (_, false) => None,
    };
    let is_changed = match present {
        Some(Ok(present)) => present.compiled.machine().digest != operation.plan.digest,
        Some(Err(ProfileError::NotFound { .. } | ProfileError::NotAccepted { .. })) => true,
        Some(Err(ProfileError::Unknown(_))) | None => false,
    };
    if is_changed {
        let changed = intent.and_profile_changed();
        subject.membership.intent = Some(changed.clone());
        return Ok((reference, known, changed));
    }
    Ok((reference, known, intent))
}

/// Nothing could be seen: what is under way stays as it is.
fn hindered(subject: &mut Subject, obstacle: &Obstacle) -> Told {
    subject.membership.looked = None;
    let mut told = obstacle.told();
    if let Some(operation) = subject.membership.operation() {
        let (stable, doing) = super::told::under_way(operation, None, &subject.snapshot.requests);
        told.stable = stable;
        told.add(obstacle);
        told.doing = Some(format!("{doing}; {obstacle}"));
    }
    told
}

fn note(context: &Context, subject: &mut Subject, look: &Look, told: &Told) {
    let keeper = &mut subject.membership;
    if !keeper.is_busy() && look.world.is_whole() && look.world.is_agreed().is_yes() {
        keeper.memory.agreed = Some(look.world.target.replicas);
    }
    keeper.looked = Some(Looked {
        at: look.at,
        replicas: look.world.target.replicas,
        is_well: told.healthy.0 == autoscaler_api::conditions::Status::True,
    });
    let was_adoptable = keeper.intent.as_ref().is_some_and(Intent::may_begin);
    if was_adoptable && !keeper.is_busy() {
        let target = &look.world.target;
        keeper.leftovers = keeper.leftovers.without(look.about, target, keeper.settled);
        if keeper.leftovers == Leftovers::None {
            keeper.settled = keeper.settled.after(&look.world);
        } else {
            steps::look_soon(context, subject);
        }
    }
}
