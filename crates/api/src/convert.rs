//! Converts a spec to the core's `Policy`, and fills in the defaults of `behavior`.
//!
//! The API server has already validated the spec. It is validated again here because the installed CRD may be older
//! than this code. An invalid value gives an error that names the field, never a panic (R23).

mod hpa;
mod metrics;
mod queue;
mod schedules;

use std::fmt::Display;

use autoscaler_core::policy::GROWTH_SETTLE;
use autoscaler_core::queue::QueuePolicy;
use autoscaler_core::{
    Bounds, Cooldown, Fallback, Policy, PolicyError, Quantity, RatePolicy, RateUnit, Replicas, Seconds, Target,
    TargetKind,
};

pub use self::schedules::Calendar;
use crate::limits::{
    MAX_CLIENTS_PER_SECOND, MAX_DAY_SECONDS, MAX_INTERVAL_SECONDS, MAX_PERIOD_SECONDS, MAX_POLICIES, MAX_QUERY,
    MAX_WINDOW_SECONDS,
};
use crate::{IntOrQuantity, PolicyType, ScalingPolicy, ScalingRules, SelectPolicy, Spec, SpecError};

/// The default of `cooldown.scaleToZeroSeconds`, unless the scale-down window is longer. An HPA keeps its last replica
/// for the same time.
const DEFAULT_SCALE_TO_ZERO_SECONDS: i32 = 300;

impl Spec {
    /// Validates the spec and converts it to the policy of the core. `look_back` returns the range of the query of the
    /// named metric or part of the queue, because this crate does not parse PromQL.
    pub fn policy(&self, look_back: impl Fn(&str) -> Seconds) -> Result<Policy, SpecError> {
        let behavior = self.behavior.clone().unwrap_or_default();
        membership(self)?;
        rebalance(self)?;
        schedules::validate(self)?;
        limiting_queries(self)?;
        Ok(Policy {
            bounds: bounds(self)?,
            metrics: metrics::policies(self, look_back)?,
            scale_up: rules(
                "spec.behavior.scaleUp",
                behavior.scale_up,
                autoscaler_core::ScalingRules::default_scale_up(),
            )?,
            scale_down: rules(
                "spec.behavior.scaleDown",
                behavior.scale_down,
                autoscaler_core::ScalingRules::default_scale_down(),
            )?,
            cooldown: cooldown(self)?,
            fallback: fallback(self)?,
            interval: seconds("spec.intervalSeconds", self.interval_seconds, 1, MAX_INTERVAL_SECONDS)?,
            growth_settle: GROWTH_SETTLE,
            queue: self.queue_policy()?,
        })
    }

    /// Validates the queue, if there is one, and converts it to the settings of the core.
    fn queue_policy(&self) -> Result<Option<QueuePolicy>, SpecError> {
        let Some(queue) = &self.queue else { return Ok(None) };
        let mut policy = queue::settings(queue, self.min_replicas == 0)?;
        let scale_up = self.behavior.as_ref().and_then(|behavior| behavior.scale_up.as_ref());
        policy.has_own_tolerance = scale_up.is_some_and(|rules| rules.tolerance.is_some());
        Ok(Some(policy))
    }
}

/// Validates `spec.membership`. Membership needs a `minReplicas` of at least 1. The target must be a `StatefulSet`,
/// because no other workload has ordered pods.
fn membership(spec: &Spec) -> Result<(), SpecError> {
    let target = &spec.scale_target_ref;
    if spec.membership.is_none() {
        return Ok(());
    }
    if spec.min_replicas == 0 {
        return Err(SpecError::new(
            "spec.minReplicas",
            "must be at least 1 with membership: the last member cannot leave",
        ));
    }
    if spec.owner_check == Some(crate::OwnerCheck::Disabled) {
        return Err(SpecError::new("spec.ownerCheck", "cannot be Disabled with membership"));
    }
    if target.group_version().0 != "apps" || target.kind != "StatefulSet" {
        return Err(SpecError::new(
            "spec.membership",
            "can be used only if the target is a StatefulSet",
        ));
    }
    Ok(())
}

fn rebalance(spec: &Spec) -> Result<(), SpecError> {
    let Some(rebalance) = &spec.rebalance else {
        return Ok(());
    };
    if spec.membership.is_none() {
        return Err(SpecError::new("spec.rebalance", "requires membership"));
    }
    let path = "spec.rebalance.clientsPerSecond";
    in_range(path, rebalance.clients_per_second, 1, MAX_CLIENTS_PER_SECOND)?;
    Ok(())
}

/// Validates `spec.busyPods` and `spec.maxReplicasFrom`.
fn limiting_queries(spec: &Spec) -> Result<(), SpecError> {
    for (field, query) in spec.limiting_queries() {
        let path = format!("spec.{field}.query");
        check_count(&path, query.chars().count(), MAX_QUERY, "characters")?;
    }
    let Some(busy) = &spec.busy_pods else {
        return Ok(());
    };
    seconds(
        "spec.busyPods.maxWaitSeconds",
        busy.max_wait_seconds,
        0,
        MAX_DAY_SECONDS,
    )?;
    match spec.membership {
        Some(_) => Err(SpecError::new("spec.busyPods", "cannot be combined with membership")),
        None => Ok(()),
    }
}

fn bounds(spec: &Spec) -> Result<Bounds, SpecError> {
    let max = replicas("spec.maxReplicas", spec.max_replicas)?;
    if spec.min_replicas == 0 {
        let given = spec
            .cooldown
            .as_ref()
            .and_then(|cooldown| cooldown.scale_to_zero_seconds);
        let path = "spec.cooldown.scaleToZeroSeconds";
        let down = spec.behavior.as_ref().and_then(|behavior| behavior.scale_down.as_ref());
        let window = down
            .and_then(|down| down.stabilization_window_seconds)
            .unwrap_or_default();
        let after = seconds(
            path,
            given.unwrap_or(window.clamp(DEFAULT_SCALE_TO_ZERO_SECONDS, MAX_WINDOW_SECONDS)),
            0,
            MAX_DAY_SECONDS,
        )?;
        return Bounds::from_zero(max, after).map_err(|error| SpecError::new("spec.maxReplicas", error.to_string()));
    }
    let min = replicas("spec.minReplicas", spec.min_replicas)?;
    Bounds::new(min, max).map_err(|error| SpecError::new("spec.minReplicas", error.to_string()))
}

/// Converts the rules of one direction. Omitted fields get the defaults, as in the HPA's `copyHPAScalingRules`.
fn rules(
    path: &str,
    given: Option<ScalingRules>,
    defaults: autoscaler_core::ScalingRules,
) -> Result<autoscaler_core::ScalingRules, SpecError> {
    let ScalingRules {
        stabilization_window_seconds,
        select_policy,
        policies,
        tolerance,
    } = given.unwrap_or_default();
    let window_path = format!("{path}.stabilizationWindowSeconds");
    Ok(autoscaler_core::ScalingRules {
        window: match stabilization_window_seconds {
            Some(window) => seconds(&window_path, window, 0, MAX_WINDOW_SECONDS)?,
            None => defaults.window,
        },
        select: match select_policy {
            Some(SelectPolicy::Max) => autoscaler_core::SelectPolicy::Max,
            Some(SelectPolicy::Min) => autoscaler_core::SelectPolicy::Min,
            Some(SelectPolicy::Disabled) => autoscaler_core::SelectPolicy::Disabled,
            None => defaults.select,
        },
        policies: match policies {
            Some(policies) => rate_policies(&format!("{path}.policies"), &policies)?,
            None => defaults.policies,
        },
        tolerance: match tolerance {
            Some(tolerance) => not_negative(&format!("{path}.tolerance"), &tolerance)?,
            None => defaults.tolerance,
        },
    })
}

fn rate_policies(path: &str, policies: &[ScalingPolicy]) -> Result<Vec<RatePolicy>, SpecError> {
    check_count(path, policies.len(), MAX_POLICIES, "policies")?;
    let convert = |(index, policy): (usize, &ScalingPolicy)| {
        let path = format!("{path}[{index}]");
        let ScalingPolicy {
            r#type,
            value,
            period_seconds,
        } = policy;
        Ok(RatePolicy {
            unit: match r#type {
                PolicyType::Pods => RateUnit::Pods,
                PolicyType::Percent => RateUnit::Percent,
            },
            value: in_range(&format!("{path}.value"), *value, 1, i32::MAX)?,
            period: seconds(&format!("{path}.periodSeconds"), *period_seconds, 1, MAX_PERIOD_SECONDS)?,
        })
    };
    policies.iter().enumerate().map(convert).collect()
}

fn cooldown(spec: &Spec) -> Result<Cooldown, SpecError> {
    let given = spec.cooldown.clone().unwrap_or_default();
    let length = |field, given: Option<i32>| {
        seconds(
            &format!("spec.cooldown.{field}"),
            given.unwrap_or_default(),
            0,
            MAX_DAY_SECONDS,
        )
    };
    Ok(Cooldown {
        up: length("scaleUpSeconds", given.scale_up_seconds)?,
        down: length("scaleDownSeconds", given.scale_down_seconds)?,
    })
}

fn fallback(spec: &Spec) -> Result<Option<Fallback>, SpecError> {
    let Some(given) = &spec.fallback else { return Ok(None) };
    let path = "spec.fallback.minReplicas";
    let min_replicas = replicas(path, given.min_replicas)?;
    if given.min_replicas > spec.max_replicas {
        let message = format!(
            "fallback.minReplicas ({min_replicas}) must not be larger than maxReplicas ({})",
            spec.max_replicas
        );
        return Err(SpecError::new(path, message));
    }
    let after = seconds("spec.fallback.afterSeconds", given.after_seconds, 1, MAX_DAY_SECONDS)?;
    Ok(Some(Fallback { after, min_replicas }))
}

fn replicas(path: &str, given: i32) -> Result<Replicas, SpecError> {
    in_range(path, given, 1, i32::MAX).map(Replicas::new)
}

fn seconds(path: &str, given: i32, min: i32, max: i32) -> Result<Seconds, SpecError> {
    in_range(path, given, min, max).map(Seconds::new)
}

pub(crate) fn in_range(path: &str, given: i32, min: i32, max: i32) -> Result<u32, SpecError> {
    match u32::try_from(given) {
        Ok(value) if (min..=max).contains(&given) => Ok(value),
        Ok(_) | Err(_) if max == i32::MAX => Err(SpecError::new(path, format!("must be at least {min}, not {given}"))),
        Ok(_) | Err(_) => Err(SpecError::new(
            path,
            format!("must be from {min} to {max}, not {given}"),
        )),
    }
}

pub(crate) fn check_count(path: &str, length: usize, max: usize, what: impl Display) -> Result<(), SpecError> {
    if (1..=max).contains(&length) {
        return Ok(());
    }
    Err(SpecError::new(
        path,
        format!("must have 1 to {max} {what}, not {length}"),
    ))
}

fn not_negative(path: &str, given: &IntOrQuantity) -> Result<Quantity, SpecError> {
    let amount = quantity(path, given)?;
    if amount < Quantity::ZERO {
        return Err(SpecError::new(path, format!("must be 0 or above, not {given}")));
    }
    Ok(amount)
}

fn quantity(path: &str, given: &IntOrQuantity) -> Result<Quantity, SpecError> {
    given.parse().map_err(|error| SpecError::new(path, error.to_string()))
}

fn target_from_quantity(path: &str, name: &str, kind: TargetKind, amount: &IntOrQuantity) -> Result<Target, SpecError> {
    Target::new(name, kind, quantity(path, amount)?)
        .map_err(|error: PolicyError| SpecError::new(path, error.to_string()))
}

#[cfg(test)]
mod tests;
