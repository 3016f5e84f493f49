//! Tests the replay on fixed data, from the simulation to the summary. `tests/apiserver/plugin` tests it against a real
//! Prometheus.

mod advice;
mod diagnoses;
mod first_run;
mod planning;

use autoscaler_core::Quantity;
use jiff::SignedDuration;
use rstest::rstest;
use serde_json::{Value, json};

use super::fetch::choose::{Choice, Workloads, only};
use super::grid::Grid;
use super::outcome::Outcome;
use super::render::conclusion::conclusion;
use super::render::{page, summary, terminal};
use super::timeline::{Load, Loads, Record, ReplicaCount, ReplicaCounts, Sample, Sharing, Timeline};
use crate::manifest::Manifest;
use crate::selection::Filter;
use crate::setting::Setting;

pub(super) fn choose(manifests: &[Manifest], name: Option<&str>, settings: &[Setting]) -> anyhow::Result<Choice> {
    let names = name.iter().map(|name| name.parse().unwrap()).collect();
    let selected = Filter {
        names,
        ..Filter::default()
    }
    .autoscalers(manifests)?;
    Workloads::new(manifests).choose(only(&selected).unwrap(), settings)
}

pub(super) fn manifest(kind: &str, name: &str, more: &Value) -> Manifest {
    let metric = json!({"name": "load", "prometheus": {"query": "sum(load)"}, "target": {"averageValue": 10}});
    let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
    let mut spec = json!({"scaleTargetRef": target, "maxReplicas": 10, "metrics": [metric]});
    json_patch::merge(&mut spec, more);
    json!({"apiVersion": "v1", "kind": kind, "metadata": {"namespace": "shop", "name": name}, "spec": spec}).into()
}

/// One autoscaler, and its load in steps of 15 s.
struct Case {
    choice: Choice,
    timeline: Timeline,
    load: Load,
}

impl Case {
    /// Creates a test case. Each of `parts` is a duration in minutes and the load during it. A negative load means that
    /// there is no sample.
    fn new(more: &Value, settings: &[&str], parts: &[(usize, i64)]) -> Self {
        let sample = |load| {
            if load < 0 {
                Sample::Missing
            } else {
                Sample::Number(Quantity::from_units(load))
            }
        };
        let totals: Vec<_> = parts
            .iter()
            .flat_map(|(minutes, load)| vec![sample(*load); 4 * minutes])
            .collect();
        let settings: Vec<_> = settings.iter().map(|text| text.parse().unwrap()).collect();
        let timeline = Timeline {
            grid: Grid {
                start: 86_400,
                step: 15,
                steps: totals.len(),
                phase: SignedDuration::ZERO,
            },
            counted: 0..totals.len(),
            ready_after: SignedDuration::from_secs(30),
            capacity: 100,
            ..Timeline::default()
        };
        let choice = choose(&[manifest("MetricAutoscaler", "web", more)], None, &settings).unwrap();
        Self {
            choice,
            timeline,
            load: Load {
                totals,
                earlier: Vec::new(),
                sharing: Sharing::Total,
                spans: SignedDuration::ZERO,
                is_checked: true,
            },
        }
    }

    /// Changes each sample by up to this many percent, at random.
    fn with_noise(mut self, percent: u32, mut seed: u32) -> Self {
        for total in &mut self.load.totals {
            seed = seed.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
            let thousandths = i128::from(1_000 - 10 * percent + (seed >> 16) % (20 * percent + 1));
            *total = total.map(|total| Some(Quantity::from_nanos(total.nanos() * thousandths / 1_000)));
        }
        self
    }

    fn recorded(mut self, replica_counts: ReplicaCounts) -> Self {
        let scrape_interval = SignedDuration::from_secs(15);
        self.timeline.record = Some(Record {
            replica_counts,
            source: "sizes",
            scrape_interval,
        });
        self
    }

    fn outcome(&self, suggests: bool) -> Outcome {
        let loads = Loads::from([(self.choice.present.metrics[0].name().to_owned(), self.load.clone())]);
        Outcome::new(&self.choice, &self.timeline, &[loads], suggests).unwrap()
    }

    /// Returns each replayed change as the seconds since the start and the new replica count.
    fn changes(&self) -> Vec<(usize, u32)> {
        let replica_counts = self.outcome(false).present.replica_counts;
        super::timeline::changes(&replica_counts, 0..replica_counts.len())
            .map(|(step, _, to)| (15 * step, to))
            .collect()
    }
}

const PEAK: [(usize, i64); 3] = [(10, 20), (10, 95), (20, 20)];

#[rstest]
#[case::policies_and_window(json!({}), &[(600, 6), (615, 10), (1485, 2)])]
#[case::cooldown(json!({"cooldown": {"scaleUpSeconds": 60, "scaleDownSeconds": 900}}), &[(600, 6), (660, 10), (1560, 2)])]
#[case::interval(json!({"intervalSeconds": 45, "maxReplicas": 8}), &[(630, 6), (675, 8), (1485, 2)])]
fn replay_applies_policies_windows_cooldowns_and_interval(#[case] more: Value, #[case] expected: &[(usize, u32)]) {
    assert_eq!(Case::new(&more, &[], &PEAK).changes(), expected);
}

#[rstest]
#[case(Sharing::Mean, json!({"name": "load", "prometheus": {"query": "avg(load)"}, "target": {"value": 10}}))]
#[case(Sharing::PerPod, json!({"resource": {"name": "cpu", "target": {"averageUtilization": 1000}}}))]
fn per_replica_metric_does_not_scale_up_again_while_pods_start(#[case] sharing: Sharing, #[case] metric: Value) {
    let mut case = Case::new(
        &json!({"metrics": [metric], "maxReplicas": 50}),
        &[],
        &[(10, 20), (10, 50), (20, 20)],
    );
    case.load.sharing = sharing;
    assert_eq!(case.changes(), [(600, 5), (1485, 2)]);
}

#[test]
fn score_counts_pod_hours_missing_replicas_changes_and_reversals() {
    let score = Case::new(&json!({"minReplicas": 2}), &[], &PEAK)
        .outcome(false)
        .present
        .score;
    let minutes = [
        score.short_minutes,
        score.short_pod_minutes,
        score.minutes_at_maximum,
        score.minutes_at_minimum,
    ];
    // 8 replicas are missing for 30 s, and then 4 for 15 s.
    assert_eq!(json!(minutes), json!([0.75, 5.0, 14.5, 25.25]));
    assert_eq!((score.most_short, score.changes, score.flaps), (8, 3, 0));
    assert_eq!(
        json!(score.pod_hours),
        json!((2.0 * 25.25 + 6.0 * 0.25 + 10.0 * 14.5) / 60.0)
    );
    assert_eq!(
        Case::new(&json!({}), &[], &[(10, 20), (1, 40), (20, 20)])
            .outcome(false)
            .present
            .score
            .flaps,
        1
    );
}

#[test]
fn replay_keeps_the_replica_count_during_a_data_gap() {
    let case = Case::new(&json!({}), &[], &[(10, 50), (30, -1), (10, 50)]);
    assert_eq!(case.changes(), []);
    let outcome = case.outcome(false);
    assert_eq!(json!(outcome.present.score.minutes_without_data), json!(30.0));
    insta::assert_snapshot!(conclusion(&outcome));
}

#[test]
fn missing_series_counts_as_zero_only_while_prometheus_was_scraping() {
    let metric = json!({"name": "load", "prometheus": {"query": "sum(load)"}, "target": {"averageValue": 10}, "whenMissing": "Zero"});
    let mut case = Case::new(
        &json!({"minReplicas": 0, "metrics": [metric]}),
        &[],
        &[(10, 10), (30, -1), (10, 10)],
    );
    assert_eq!(case.changes(), []);
    case.timeline.scraping = vec![true; case.timeline.grid.steps];
    assert_eq!(case.changes(), [(900, 0), (2400, 1)]);
    let score = case.outcome(false).present.score;
    assert_eq!(
        json!([score.minutes_at_zero, score.short_minutes, score.minutes_without_data]),
        json!([25.0, 0.5, 0.0])
    );
}

#[rstest]
#[case(2, 3)]
#[case(3, 3)]
#[case(4, 0)]
fn replayed_change_matches_a_recorded_one_within_two_evaluations_plus_one_scrape(
    #[case] late: usize,
    #[case] replayed: usize,
) {
    let case = Case::new(&json!({}), &[], &PEAK);
    let mut replica_counts = case.outcome(false).present.replica_counts;
    replica_counts.rotate_right(late);
    let trust = case.recorded(replica_counts).outcome(false).trust.unwrap();
    assert_eq!((trust.recorded_changes, trust.matched_changes), (3, replayed));
}

#[test]
fn replay_is_not_trusted_if_the_recorded_replicas_differ() {
    let replica_counts = vec![Some(ReplicaCount { replicas: 4, ready: 4 }); 160];
    let outcome = Case::new(&json!({}), &[], &PEAK)
        .recorded(replica_counts)
        .outcome(false);
    assert!(!outcome.trust.as_ref().unwrap().trusted);
    insta::assert_snapshot!(terminal::text(&summary::blocks(&outcome)));
}

#[test]
fn changed_settings_are_scored_against_the_original_target_value() {
    let outcome = Case::new(&json!({}), &["metrics[0].target.averageValue=20"], &[(60, 40)]).outcome(false);
    let score = outcome.changed.unwrap().score;
    assert_eq!(score.most_short, 2);
    assert!(score.short_minutes > 54.0 && score.pod_hours < outcome.present.score.pod_hours);
}

#[test]
fn suggestion_is_rejected_if_it_is_worse_on_the_last_third_of_the_data() {
    let search = |parts: &[(usize, i64)]| {
        Case::new(&json!({"minReplicas": 6}), &[], parts)
            .outcome(true)
            .search
            .unwrap()
    };
    let quiet = search(&[(90, 5)]);
    let patch = json!([{"op": "replace", "path": "/spec/minReplicas", "value": 2}]);
    assert_eq!((quiet.suggestions.len(), json!(quiet.suggestions[0].patch)), (1, patch));
    let surprise = search(&[(80, 5), (10, 60)]);
    assert!(surprise.suggestions.is_empty());
    assert_eq!(surprise.rejected[0].settings, quiet.suggestions[0].settings);
}

#[test]
fn search_finds_cheaper_settings_despite_fixed_fields_or_load_above_max_replicas() {
    let parts = [(20, 5), (10, 500), (40, 5), (10, 500), (10, 5)];
    let case = Case::new(
        &json!({"minReplicas": 9}),
        &["behavior.scaleDown.stabilizationWindowSeconds=200"],
        &[(50, 5), (40, 5)],
    );
    let settings = json!(case.outcome(true).search.unwrap().suggestions[0].settings);
    assert_eq!(
        settings,
        json!([
            "spec.behavior.scaleDown.stabilizationWindowSeconds=200",
            "spec.minReplicas=2"
        ])
    );
    assert!(
        !Case::new(&json!({"minReplicas": 8}), &[], &parts)
            .outcome(true)
            .search
            .unwrap()
            .suggestions
            .is_empty()
    );
}

#[test]
fn conclusion_reports_that_no_better_settings_were_found() {
    let outcome = Case::new(&json!({}), &[], &[(90, 40)]).outcome(true);
    let search = outcome.search.as_ref().unwrap();
    assert!(search.suggestions.is_empty() && search.rejected.is_empty());
    insta::assert_snapshot!(conclusion(&outcome));
}

#[test]
fn html_page_escapes_user_input() {
    let case = Case::new(
        &json!({}),
        &["metrics[0].prometheus.query=sum(load{a=\"<script>\"})"],
        &PEAK,
    );
    let outcome = case.outcome(false);
    let page = page::page(&outcome, &case.timeline, &summary::blocks(&outcome)).unwrap();
    assert!(page.contains("&lt;script&gt;") && !page.contains("<script"));
}

#[test]
fn replay_compares_a_dry_run_autoscaler_with_the_active_hpa() {
    let old = manifest("HorizontalPodAutoscaler", "old", &json!({"metrics": null}));
    let all = [manifest("MetricAutoscaler", "web", &json!({"mode": "DryRun"})), old];
    let names = |name| choose(&all, name, &[]).map(|choice| choice.all().map(|it| it.name.clone()).collect::<Vec<_>>());
    assert_eq!(names(None).unwrap(), ["old", "web"]);
    assert_eq!(names(Some("web")).unwrap(), ["old", "web"]);
    assert_eq!(
        names(Some("metricautoscaler.metricautoscaler.dev/web")).unwrap(),
        ["old", "web"]
    );
    assert_eq!(names(Some("HPA/old")).unwrap(), ["old"]);
    assert!(
        names(Some("new"))
            .unwrap_err()
            .to_string()
            .ends_with("mas/web, hpa/old")
    );
    let mistyped = choose(&all, None, &["minReplica=2".parse().unwrap()]).unwrap_err();
    assert!(format!("{mistyped:#}").contains("field minReplica"));
}

#[test]
fn replay_of_more_than_381_days_is_rejected() {
    let policy = Case::new(&json!({}), &[], &PEAK).choice.present.policy;
    let [since, until] = ["2024-01-01T00:00:00Z", "2026-01-01T00:00:00Z"].map(|time| time.parse().unwrap());
    let error = Grid::around(since, until, &[&policy]).unwrap_err().to_string();
    assert!(error.contains("381 days") && error.contains("15 s"), "{error}");
}
