//! Whether anybody else writes the size of the target (R22).

use autoscaler_api::ScaleTargetRef;
use autoscaler_api::conditions::reason;
use autoscaler_core::history::Restoration;
use autoscaler_core::{Bounds, Policy, Replicas, explain};
use jiff::Timestamp;

use super::{Input, Obstacle};
use crate::autoscaler::memory::Memory;
use crate::autoscaler::spec::CompiledSpec;
use crate::workload::conflicts::Conflict;
use crate::workload::scale_target::TargetView;

/// Nobody else does.
pub(super) async fn sole_writer(
    input: &Input<'_>,
    memory: &mut Memory,
    spec: &mut CompiledSpec,
    target: &TargetView,
) -> Result<(), Obstacle> {
    let (me, reference) = (input.contender(), &input.parsed().scale_target_ref);
    let conflict = input.context.conflicts.of(&input.snapshot.namespace, &me).await;
    let alone = no_rival(conflict, reference).and_then(|kept| {
        free(reference, target)?;
        kept.map_or(Ok(()), |(hpa, bounds)| keep_within(&hpa, bounds, spec))
    });
    alone.map_err(|obstacle| obstacle.with_minimum(spec.policy.bounds, target))?;
    match contended(memory, input.has_members, &spec.policy, target, input.now) {
        Some((message, restoration)) => Err(Obstacle {
            restoration,
            ..Obstacle::new(reason::CONTENDED, message)
        }),
        None => Ok(()),
    }
}

impl Obstacle {
    /// Says so where the other writer leaves fewer replicas than the minimum.
    fn with_minimum(mut self, bounds: Bounds, target: &TargetView) -> Self {
        if let Some(below) = target.replicas.and_then(|present| bounds.shortfall(present)) {
            self.message = format!("{}; {}", self.message, explain::corrected(below));
        }
        self
    }
}

/// No other autoscaler has precedence; but an HPA may keep the count within these bounds.
fn no_rival(
    conflict: Conflict,
    ScaleTargetRef { kind, name, .. }: &ScaleTargetRef,
) -> Result<Option<(String, Bounds)>, Obstacle> {
    let (reason, message) = match conflict {
        Conflict::None => return Ok(None),
        Conflict::KeptWithin(hpa, bounds) => return Ok(Some((hpa, bounds))),
        Conflict::Writer(rival) => (
            reason::TARGET_CONFLICT,
            format!(
                "{kind} {name} is scaled by {}: this MetricAutoscaler writes nothing until one of the two autoscalers is deleted",
                rival.describe()
            ),
        ),
        Conflict::Pending(conflicts, trouble) => (
            reason::WAITING_FOR_CACHE,
            format!(
                "waiting for the first list of {conflicts}, to learn whether another autoscaler scales {kind} {name}{}",
                trouble.map_or(String::new(), |trouble| format!("; {trouble}"))
            ),
        ),
        Conflict::Stale(conflicts, trouble) => (
            reason::RIVALS_UNKNOWN,
            format!(
                "it is not known any more whether another autoscaler scales {kind} {name}: the watch of {conflicts} is \
                 broken; {trouble}"
            ),
        ),
        Conflict::Forbidden(right) => (
            reason::FORBIDDEN,
            format!("it is not known whether another autoscaler scales {kind} {name}: {right}"),
        ),
    };
    Err(Obstacle::new(reason, message))
}

/// An HPA that may scale in neither direction puts a count outside its bounds back: so we stay within them.
fn keep_within(hpa: &str, theirs: Bounds, spec: &mut CompiledSpec) -> Result<(), Obstacle> {
    let ours = spec.policy.bounds;
    let (min, max) = (theirs.min(), theirs.max());
    let note = format!("HorizontalPodAutoscaler {hpa} keeps the replicas between {min} and {max}");
    let Ok(both) = Bounds::new(ours.min().max(min), ours.max().min(max)) else {
        let message = format!(
            "{note}, outside minReplicas ({}) and maxReplicas ({})",
            ours.min(),
            ours.max()
        );
        return Err(Obstacle::new(reason::TARGET_CONFLICT, message));
    };
    if both != ours {
        spec.policy.bounds = both;
        spec.notes.push(note);
    }
    Ok(())
}

/// The target is nobody else's to size.
fn free(ScaleTargetRef { kind, name, .. }: &ScaleTargetRef, target: &TargetView) -> Result<(), Obstacle> {
    let (reason, message) = if let Some(owner) = &target.owner {
        let message = format!(
            "{kind} {name} is managed by {} {}, which sets its replicas: point scaleTargetRef at that one; or, if it \
             leaves them to others, add one replica by hand",
            owner.kind, owner.name
        );
        (reason::TARGET_MANAGED, message)
    } else if target.terminating {
        (reason::TARGET_TERMINATING, format!("{kind} {name} is being deleted"))
    } else if let Some(manager) = &target.applied_by {
        let message = format!(
            "{manager} applies spec.replicas of {kind} {name} and would put its number back: leave replicas out of what \
             it applies; or, if it is told to ignore the field, add one replica by hand"
        );
        (reason::CONTENDED, message)
    } else {
        return Ok(());
    };
    Err(Obstacle::new(reason, message))
}

/// What is said of a fight over the size, if there is one, and when the minimum is restored all the same (R22): not where that takes a
/// new member (M12).
pub(in crate::evaluate) fn contended(
    memory: &mut Memory,
    has_members: bool,
    policy: &Policy,
    target: &TargetView,
    now: Timestamp,
) -> Option<(String, Option<Restoration>)> {
    let replicas = target.replicas.unwrap_or(Replicas::ZERO);
    let (contention, restoration) = memory.history.stand_back(policy, replicas, now)?;
    let restoration = restoration.filter(|_| !has_members);
    let contended = explain::contended(contention, target.last_set_by.as_deref());
    let message = match restoration {
        Some(due) => format!("{contended}; {}", explain::restoration(due)),
        None => contended,
    };
    Some((message, restoration))
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use serde_json::json;
    use tokio_util::sync::CancellationToken;

    use super::*;
    use crate::api_server::scripted::{ScriptedServer, Watch};
    use crate::workload::conflicts::Contender;
    use crate::workload::conflicts::{Conflicts, TargetKey};

    const HPAS: &str = "/apis/autoscaling/v2/horizontalpodautoscalers";

    /// What stands in the way, with HPAs that cannot be watched, or not even listed.
    async fn obstacle(list: Option<u16>, seconds: u64) -> (&'static str, String) {
        let (server, stop) = (ScriptedServer::default(), CancellationToken::new());
        server.let_watch(HPAS, Watch::Refused(500));
        match list {
            Some(status) => server.refuse(HPAS, status),
            None => server.serve_list(HPAS, &[]),
        }
        let (_, guard) = ScriptedServer::clock_and_guard();
        let conflicts = Conflicts::watch(&server.client(), &guard, None, &stop);
        conflicts.complete();
        tokio::time::sleep(Duration::from_secs(seconds)).await;
        let reference = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
        let reference: ScaleTargetRef = serde_json::from_value(reference).unwrap();
        let me = Contender {
            target: TargetKey::of(&reference),
            created: Timestamp::UNIX_EPOCH,
            uid: "u-1".to_owned(),
        };
        let Err(obstacle) = no_rival(conflicts.of("default", &me).await, &reference) else {
            panic!("nothing stands in the way");
        };
        (obstacle.reason, obstacle.message)
    }

    #[tokio::test(start_paused = true)]
    async fn r22_rivals_that_are_not_known_are_told_with_what_keeps_them_from_us() {
        let (reason, message) = obstacle(Some(500), 1).await;
        assert_eq!(reason, "WaitingForCache");
        let waiting = "waiting for the first list of HorizontalPodAutoscaler, to learn whether another autoscaler scales \
                       Deployment web; it has been failing for ";
        assert!(message.starts_with(waiting), "{message}");
        assert!(message.ends_with(": HTTP 500: etcd is away"), "{message}");

        let (reason, message) = obstacle(None, 120).await;
        assert_eq!(reason, "RivalsUnknown");
        let broken = "it is not known any more whether another autoscaler scales Deployment web: the watch of \
                      HorizontalPodAutoscaler is broken; it has been failing for ";
        assert!(message.starts_with(broken), "{message}");
        assert!(message.ends_with(": HTTP 500: etcd is away"), "{message}");
    }
}
