//! Test fixtures: an autoscaler, its target and one evaluation.

use super::*;

pub(super) fn at(seconds: i64) -> Timestamp {
    Timestamp::from_second(1_795_348_800 + seconds).unwrap()
}

/// Returns an autoscaler for 1 to 10 replicas. Its metric `load` has a target value of 100 per replica. The fields in
/// `more` are added to its spec.
pub(super) fn autoscaler(more: &Value) -> Autoscaler {
    let server = ScriptedServer::default();
    server.put("web", "Deployment", more);
    server.edit("web", |object| object["metadata"]["generation"] = json!(1));
    let (mut autoscaler, _) = server.resume("web", 1, &Clock::simulated(0));
    autoscaler.memory.history.last_replicas = Some(Replicas::new(3));
    autoscaler.memory.history.acting = true;
    autoscaler
}

pub(super) fn fresh(value: &str) -> Reading {
    Reading::Fresh {
        value: value.parse::<Quantity>().unwrap(),
        evidence: Evidence::Probed,
    }
}

pub(super) fn target() -> TargetView {
    TargetView {
        shape: Shape::Deployment,
        uid: "t-1".to_owned(),
        resource_version: "1".to_owned(),
        replicas: Some(Replicas::new(3)),
        selector: None,
        ready: Some(Replicas::new(3)),
        rollout: None,
        progress_deadline: jiff::SignedDuration::from_mins(10),
        has_old_replica_set: false,
        first_ordinal: 0,
        workload: None,
        owner: None,
        has_controller: false,
        applied_by: None,
        last_set_by: Some("kubectl".to_owned()),
        is_set_with_workload: false,
        is_set_through_scale: true,
        template: Some("1".to_owned()),
        failure: None,
        timed_out: None,
        terminating: false,
    }
}

/// Evaluates a target of three replicas with this reading of `load`.
pub(super) fn decided(autoscaler: &mut Autoscaler, reading: Reading, now: Timestamp) -> Box<Decided> {
    decided_on(autoscaler, [reading], now)
}

pub(super) fn decided_on<const N: usize>(
    autoscaler: &mut Autoscaler,
    readings: [Reading; N],
    now: Timestamp,
) -> Box<Decided> {
    decided_at(autoscaler, 3, readings, now)
}

/// Evaluates a target that has `replicas` replicas, all of them Ready.
pub(super) fn decided_at<const N: usize>(
    autoscaler: &mut Autoscaler,
    replicas: u32,
    readings: [Reading; N],
    now: Timestamp,
) -> Box<Decided> {
    let spec = autoscaler.spec.clone().unwrap();
    let mode = crate::autoscaler::mode::limited_mode(autoscaler.snapshot.spec().unwrap().mode, MaxMode::Active);
    let standing = if mode == Mode::Active {
        Standing::Acts
    } else {
        Standing::Reports
    };
    let observation = Observation {
        replicas: Replicas::new(replicas),
        ready: Some(Replicas::new(replicas)),
        metrics: readings.map(Measured::new).to_vec(),
        standing,
        ..Observation::default()
    };
    let decision = decide(&spec.policy, &observation, &autoscaler.memory.history, now);
    autoscaler.memory.history = decision.history.clone();
    let reference = autoscaler.snapshot.spec().unwrap().scale_target_ref.clone();
    let namespace = "default".to_owned();
    let seen = Seen {
        rollouts_since: None,
        conflict: None,
        tool_ownership: None,
        missing_membership: None,
        readiness_loss: autoscaler.memory.readiness_loss.clone(),
        rollout: None,
        clock_skew: None,
        pods: Ok(None),
        combined_selector: None,
        sources: autoscaler.memory.sources.clone(),
        target: TargetView {
            ready: observation.ready,
            ..target()
        },
        reference,
        namespace,
        spec,
        mode,
        now,
    };
    Box::new(Decided {
        decision,
        free: None,
        fight: None,
        observation: observation.clone(),
        cap: None,
        missing_forecasts: Vec::new(),
        owned_pods: std::collections::HashMap::new(),
        seen: Box::new(seen),
    })
}

pub(super) fn held(decided: Box<Decided>) -> Acted {
    let effect = Effect::Held;
    Acted::Decided { decided, effect }
}

pub(super) fn reason_of(status: &Status, condition: &str) -> (String, String) {
    let found = status.conditions.iter().find(|found| found.type_ == condition).unwrap();
    (found.status.clone(), found.reason.clone())
}

pub(super) fn pair(status: &str, reason: &str) -> (String, String) {
    (status.to_owned(), reason.to_owned())
}
