//! Tests cooldowns, which the HPA lacks, together with the stabilization window. If both block a change, it waits for
//! the one that ends later (R19).

use autoscaler_core::{
    Change, ChangeCause, Cooldown, Decision, Evidence, LimitCause, Quantity, Reading, Seconds, decide,
};

use super::row::{Row, at};

/// The expected timeline. The columns are: second, load, recommendation, replicas, limit, and time of the next change.
const EXAMPLE: &str = "\
| 0 | 300 | 3 | 3 | | |
| 60 | 500 | 5 | 5 | | |
| 75 | 700 | 7 | 5 | cooldown | 120 |
| 120 | 700 | 7 | 7 | | |
| 180 | 300 | 3 | 7 | window | 540 |
| 465 | 300 | 3 | 7 | cooldown | 540 |
| 540 | 300 | 3 | 3 | | |
| 600 | 400 | 4 | 4 | | |
| 705 | 200 | 2 | 4 | window | 1020 |
| 990 | 200 | 2 | 4 | cooldown | 1020 |
| 1020 | 200 | 2 | 2 | | |
";

/// One line of the worked example.
#[derive(Debug, PartialEq, Eq)]
struct Line {
    second: i64,
    load: i64,
    recommended: u32,
    replicas: u32,
    held_by: String,
    next_change: Option<i64>,
}

impl Line {
    fn parse(cells: &[&str]) -> Self {
        let number = |cell: &str| cell.parse::<u32>().unwrap_or_else(|_| panic!("{cell:?} in {cells:?}"));
        Self {
            second: number(cells[0]).into(),
            load: number(cells[1]).into(),
            recommended: number(cells[2]),
            replicas: number(cells[3]),
            held_by: cells[4].to_owned(),
            next_change: (!cells[5].is_empty()).then(|| number(cells[5]).into()),
        }
    }

    fn from_decision(decision: &Decision, second: i64, load: i64) -> Self {
        let held_by = match decision.limit().map(|limit| &limit.cause) {
            None => "",
            Some(LimitCause::Window { .. }) => "window",
            Some(LimitCause::Cooldown { .. }) => "cooldown",
            Some(other) => panic!("expected a window or a cooldown as the limit, but got {other:?}"),
        };
        Self {
            second,
            load,
            recommended: decision.merged().expect("the metric can be read").1.get(),
            replicas: decision.desired.get(),
            held_by: held_by.to_owned(),
            next_change: decision.next_change.map(|next| next.duration_since(at(0)).as_secs()),
        }
    }

    /// Returns whether any column but the time differs from the previous line.
    fn differs_from(&self, before: &Self) -> bool {
        self.load != before.load
            || self.recommended != before.recommended
            || self.replicas != before.replicas
            || self.held_by != before.held_by
            || self.next_change != before.next_change
    }
}

#[test]
fn cooldowns_and_stabilization_window_produce_the_expected_timeline() {
    let expected: Vec<Line> = EXAMPLE
        .lines()
        .map(|row| Line::parse(&row.split('|').skip(1).map(str::trim).collect::<Vec<_>>()))
        .collect();
    let load_at = |second: i64| {
        expected
            .iter()
            .rfind(|line| line.second <= second)
            .expect("the example starts at second 0")
            .load
    };
    let mut row = Row::at(3).bounds(1, 10).default_rules().average(100_000, 0);
    row.policy.cooldown = Cooldown {
        up: Seconds::new(60),
        down: Seconds::new(420),
    };
    let mut computed: Vec<Line> = Vec::new();
    for second in (0..=1_200).step_by(15) {
        let load = load_at(second);
        row.observation.metrics[0].reading = Reading::Fresh {
            value: Quantity::from_units(load),
            evidence: Evidence::Probed,
        };
        let decision = decide(&row.policy, &row.observation, &row.history, at(second));
        let line = Line::from_decision(&decision, second, load);
        row.history = decision.history.clone();
        if let Some((from, to)) = decision.change() {
            let (at, cause) = (decision.at, ChangeCause::Ours);
            row.history.record_change(Change { from, to, at, cause }, &row.policy);
            (row.observation.replicas, row.observation.ready) = (to, Some(to));
        }
        computed.push(line);
    }
    // Every expected line must occur. Other lines are allowed only if they repeat the previous one, or if no limit
    // applies and the replica count equals the recommendation.
    for line in &expected {
        assert!(
            computed.contains(line),
            "no decision matches the expected line {line:?}"
        );
    }
    let quiet = |line: &Line| line.held_by.is_empty() && line.recommended == line.replicas;
    for pair in computed
        .windows(2)
        .filter(|pair| pair[1].differs_from(&pair[0]) && !quiet(&pair[1]))
    {
        assert!(expected.contains(&pair[1]), "the example lacks the line {:?}", pair[1]);
    }
    let changes = |lines: &[Line]| -> Vec<u32> {
        let mut counts: Vec<u32> = lines.iter().map(|line| line.replicas).collect();
        counts.dedup();
        counts
    };
    assert_eq!(changes(&expected), changes(&computed));
}
