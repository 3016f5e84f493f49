//! Additional rows that the HPA's tests lack: the effects of the history and of external replica changes.

use autoscaler_core::history::Stored;
use autoscaler_core::{
    Change, ChangeCause, Continuity, Evidence, Failure, FailureClass, History, Quantity, Reading, Replicas, Rollout,
    ScalingRules, decide,
};
use jiff::{SignedDuration, Timestamp};

use super::row::{Row, at, free, judge};

/// A row that is evaluated every 15 s, with each decision applied.
struct Scenario {
    row: Row,
    now: i64,
}

impl Scenario {
    fn new(row: Row) -> Self {
        Self { row, now: 0 }
    }

    fn now(&self) -> Timestamp {
        at(self.now)
    }

    /// Sets the total of the only metric. `None` makes the metric unreadable.
    fn total(&mut self, units: Option<i64>) -> &mut Self {
        self.row.observation.metrics[0].reading = units.map_or_else(
            || Reading::Failed(Failure::of(FailureClass::Unreachable)),
            |units| Reading::Fresh {
                value: Quantity::from_units(units),
                evidence: Evidence::Probed,
            },
        );
        self
    }

    /// Runs one evaluation, and returns the resulting replica count.
    fn evaluate(&mut self) -> u32 {
        let Row {
            policy,
            observation,
            history,
        } = &mut self.row;
        let decision = decide(policy, observation, history, at(self.now));
        *history = decision.history.clone();
        if let Some((from, to)) = decision.change() {
            let (at, cause) = (decision.at, ChangeCause::Ours);
            history.record_change(Change { from, to, at, cause }, policy);
            (observation.replicas, observation.ready) = (to, Some(to));
        }
        self.now += 15;
        observation.replicas.get()
    }

    /// Evaluates until the replica count falls below `count`, and returns the second at which it does.
    fn falls_below(&mut self, count: u32) -> u32 {
        for _ in 0..100 {
            let then = self.now;
            if self.evaluate() < count {
                return u32::try_from(then).expect("a scenario starts at second 0");
            }
        }
        panic!("the replica count did not fall below {count} within {} s", self.now);
    }
}

/// Returns a row in steady state at `replicas`, with the default rules and one metric. The metric's target value is 1
/// per replica.
fn settled(replicas: u32) -> Row {
    Row::at(replicas)
        .bounds(1, 20)
        .default_rules()
        .average(1_000, i64::from(replicas) * 1_000)
}

/// R13: the metric recommends 9 once, and then 2. With a window of 300 s, the HPA scales down after exactly 300 s.
#[test]
fn case_r13_window_ends_up_to_a_tenth_later_than_in_the_hpa() {
    let mut scenario = Scenario::new(settled(9));
    scenario.evaluate();
    let scaled_down_at = scenario.total(Some(2)).falls_below(9);
    judge("R13", scaled_down_at, 300);
}

/// R14: the metric recommends 5 throughout, and the user scales to 20. The row compares the count 15 s later.
#[test]
fn case_r14_manual_scale_up_is_kept_for_one_window() {
    let mut scenario = Scenario::new(settled(5));
    for _ in 0..40 {
        scenario.evaluate();
    }
    scenario.row.observation.replicas = Replicas::new(20);
    judge("R14", scenario.evaluate(), 5);
    let noticed = scenario.now - 15;
    let held = i64::from(scenario.falls_below(20)) - noticed;
    assert!(
        (300..=330).contains(&held),
        "expected a hold of 300 to 330 s, but it lasted {held} s"
    );
}

/// R14.budget: the user scaled from 4 to 8 ten seconds ago, the policy allows 4 pods per 60 s, and the metric
/// recommends 20.
#[test]
fn case_r14_budget_manual_scale_up_uses_up_the_rate_policy() {
    let up = ScalingRules {
        policies: vec![autoscaler_core::RatePolicy::pods(4, 60)],
        ..free(ScalingRules::default_scale_up())
    };
    let mut row = Row::at(8).rules(up, free(ScalingRules::default_scale_down())).wants(20);
    let (from, to) = (Replicas::new(4), Replicas::new(8));
    let (at, cause) = (at(-10), ChangeCause::Foreign);
    row.history.record_change(Change { from, to, at, cause }, &row.policy);
    judge("R14.budget", row.desired(), 12);
}

/// R18: the metric recommends fewer replicas during a rolling update.
#[test]
fn case_r18_rollout_blocks_scale_down() {
    let mut row = Row::at(5).average(1_000, 2_000);
    row.observation.rollout = Some(Rollout::Updating {
        updated: Replicas::new(2),
        replicas: Replicas::new(5),
        until: None,
    });
    judge("R18", row.desired(), 2);
}

/// Continues row K45: after a ten-minute metric outage, the metric recommends 2. The HPA recorded nothing during the
/// outage, so it scales down at once. This crate recorded the current count, so it waits for one window (R14).
#[test]
fn case_k45_after_an_outage_scale_down_waits_for_one_window() {
    let mut scenario = Scenario::new(settled(5));
    scenario.evaluate();
    scenario.total(None);
    for _ in 0..40 {
        assert_eq!(scenario.evaluate(), 5);
    }
    let unread = scenario.now - 15;
    scenario.total(Some(2));
    judge("K45.after", scenario.evaluate(), 2);
    let held = i64::from(scenario.falls_below(5)) - unread;
    assert!(
        (300..=330).contains(&held),
        "expected a hold of 300 to 330 s, but it lasted {held} s"
    );
}

/// Continues row K19. A restart of the HPA restarts its scale-up window, but a clean leader handover here does not.
#[test]
fn clean_leader_handover_does_not_delay_a_scale_up() {
    let mut up = free(ScalingRules::default_scale_up());
    up.window = autoscaler_core::Seconds::new(60);
    let mut scenario = Scenario::new(settled(3).rules(up, free(ScalingRules::default_scale_down())));
    scenario.evaluate();
    scenario.total(Some(9));
    while scenario.now < 60 {
        assert_eq!(scenario.evaluate(), 3);
        let (text, last_replicas) = (scenario.row.history.encode(), scenario.row.history.last_replicas);
        let stored = Stored::Memory {
            text: &text,
            last_replicas,
        };
        scenario.row.history = History::resume(stored, Continuity::Unbroken, scenario.now(), SignedDuration::ZERO);
    }
    assert_eq!(scenario.evaluate(), 9);
}
