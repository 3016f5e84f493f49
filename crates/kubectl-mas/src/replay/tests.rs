//! From a past that is given to what is said of it. Against a real Prometheus: `tests/apiserver/plugin`.

use autoscaler_core::Quantity;
use jiff::SignedDuration;
use rstest::rstest;
use serde_json::{Value, json};

use super::choose::{Choice, choose};
use super::grid::Grid;
use super::outcome::Outcome;
use super::past::{Load, Loads, Past, Record, Sample, Sharing, Size, Sizes};
use super::{page, tell};
use crate::manifest::Manifest;

fn manifest(kind: &str, name: &str, more: &Value) -> Manifest {
    let metric = json!({"name": "load", "prometheus": {"query": "sum(load)"}, "target": {"averageValue": 10}});
    let target = json!({"apiVersion": "apps/v1", "kind": "Deployment", "name": "web"});
    let mut spec = json!({"scaleTargetRef": target, "maxReplicas": 10, "metrics": [metric]});
    json_patch::merge(&mut spec, more);
    json!({"apiVersion": "v1", "kind": kind, "metadata": {"namespace": "shop", "name": name}, "spec": spec}).into()
}

/// One autoscaler, and its load in steps of 15 s.
struct Case {
    choice: Choice,
    past: Past,
    load: Load,
}

impl Case {
    /// Each part of the load lasts for some minutes. Below zero there is no sample.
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
        let past = Past {
            grid: Grid {
                start: 86_400,
                step: 15,
                steps: totals.len(),
                phase: SignedDuration::ZERO,
            },
            first: 0,
            counted: 0..totals.len(),
            record: None,
            scraping: Vec::new(),
            ready_after: SignedDuration::from_secs(30),
            missing: Vec::new(),
        };
        let choice = choose(&[manifest("MetricAutoscaler", "web", more)], None, &settings).unwrap();
        Self {
            choice,
            past,
            load: Load {
                totals,
                sharing: Sharing::Total,
                spans: SignedDuration::ZERO,
                is_checked: true,
            },
        }
    }

    fn recorded(mut self, sizes: Sizes) -> Self {
        let scrape_interval = SignedDuration::from_secs(15);
        self.past.record = Some(Record {
            sizes,
            source: "sizes",
            scrape_interval,
        });
        self
    }

    fn outcome(&self, suggests: bool) -> Outcome {
        let loads = Loads::from([(self.choice.present.metrics[0].name().to_owned(), self.load.clone())]);
        Outcome::of(&self.choice, &self.past, &[loads], suggests).unwrap()
    }

    /// The seconds from the beginning, and the replicas from then on.
    fn changes(&self) -> Vec<(usize, u32)> {
        let sizes = self.outcome(false).present.sizes;
        super::past::changes(&sizes, 0..sizes.len())
            .map(|(step, _, to)| (15 * step, to))
            .collect()
    }
}

const PEAK: [(usize, i64); 3] = [(10, 20), (10, 95), (20, 20)];

#[rstest]
#[case::policies_and_window(json!({}), &[(600, 6), (615, 10), (1485, 2)])]
#[case::cooldown(json!({"cooldown": {"scaleUpSeconds": 60, "scaleDownSeconds": 900}}), &[(600, 6), (660, 10), (1560, 2)])]
#[case::interval(json!({"intervalSeconds": 45, "maxReplicas": 8}), &[(630, 6), (675, 8), (1485, 2)])]
fn the_decisions_are_the_operators(#[case] more: Value, #[case] expected: &[(usize, u32)]) {
    assert_eq!(Case::new(&more, &[], &PEAK).changes(), expected);
}

#[rstest]
#[case(Sharing::Mean, json!({"name": "load", "prometheus": {"query": "avg(load)"}, "target": {"value": 10}}))]
#[case(Sharing::PerPod, json!({"resource": {"name": "cpu", "target": {"averageUtilization": 1000}}}))]
fn a_share_falls_with_more_replicas_and_pods_that_start_are_not_asked_for_twice(
    #[case] sharing: Sharing,
    #[case] metric: Value,
) {
    let mut case = Case::new(
        &json!({"metrics": [metric], "maxReplicas": 50}),
        &[],
        &[(10, 20), (10, 50), (20, 20)],
    );
    case.load.sharing = sharing;
    assert_eq!(case.changes(), [(600, 5), (1485, 2)]);
}

#[test]
fn the_table_counts_what_happened() {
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
    // 8 are missing for 30 s, and then 4 for 15 s.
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
fn a_gap_holds_the_size_and_is_never_good() {
    let case = Case::new(&json!({}), &[], &[(10, 50), (30, -1), (10, 50)]);
    assert_eq!(case.changes(), []);
    assert!(tell::conclusion(&case.outcome(false)).ends_with("(30 minutes have no data)."));
}

#[test]
fn no_series_is_no_load_only_while_prometheus_scraped() {
    let metric = json!({"name": "load", "prometheus": {"query": "sum(load)"}, "target": {"averageValue": 10}, "whenMissing": "Zero"});
    let mut case = Case::new(
        &json!({"minReplicas": 0, "metrics": [metric]}),
        &[],
        &[(10, 10), (30, -1), (10, 10)],
    );
    assert_eq!(case.changes(), []);
    case.past.scraping = vec![true; case.past.grid.steps];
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
fn a_recorded_change_may_be_two_evaluations_and_a_scrape_late(#[case] late: usize, #[case] replayed: usize) {
    let case = Case::new(&json!({}), &[], &PEAK);
    let mut sizes = case.outcome(false).present.sizes;
    sizes.rotate_right(late);
    let trust = case.recorded(sizes).outcome(false).trust.unwrap();
    assert_eq!((trust.recorded_changes, trust.matched_changes), (3, replayed));
}

#[test]
fn sizes_that_other_settings_have_made_are_a_reason_to_doubt() {
    let sizes = vec![Some(Size { replicas: 4, ready: 4 }); 160];
    let outcome = Case::new(&json!({}), &[], &PEAK).recorded(sizes).outcome(false);
    assert!(tell::conclusion(&outcome).starts_with("The replay does not match"));
}

#[test]
fn a_change_is_short_by_the_present_target() {
    let outcome = Case::new(&json!({}), &["metrics[0].target.averageValue=20"], &[(60, 40)]).outcome(false);
    let score = outcome.changed.unwrap().score;
    assert_eq!(score.most_short, 2);
    assert!(score.short_minutes > 54.0 && score.pod_hours < outcome.present.score.pod_hours);
}

#[test]
fn a_suggestion_is_judged_on_what_the_search_has_not_seen() {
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
fn a_saving_is_found_although_the_maximum_makes_the_short_minutes_and_what_is_set_stays() {
    let parts = [(20, 5), (10, 500), (40, 5), (10, 500), (10, 5)];
    let case = Case::new(
        &json!({"minReplicas": 10}),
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
fn settings_that_cannot_be_bettered_are_called_good() {
    let outcome = Case::new(&json!({}), &[], &[(90, 40)]).outcome(true);
    assert!(tell::conclusion(&outcome).contains("the present settings are good"));
}

#[test]
fn a_users_text_stays_text_on_the_page() {
    let case = Case::new(
        &json!({}),
        &["metrics[0].prometheus.query=sum(load{a=\"<script>\"})"],
        &PEAK,
    );
    let outcome = case.outcome(false);
    let page = page::page(&outcome, &case.past, &tell::blocks(&outcome)).unwrap();
    assert!(page.contains("&lt;script&gt;") && !page.contains("<script"));
}

#[test]
fn one_that_only_reports_is_replayed_beside_the_one_that_scales() {
    let old = manifest("HorizontalPodAutoscaler", "old", &json!({"metrics": null}));
    let all = [manifest("MetricAutoscaler", "web", &json!({"mode": "DryRun"})), old];
    let names =
        |asked| choose(&all, asked, &[]).map(|choice| choice.all().map(|it| it.name.clone()).collect::<Vec<_>>());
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
            .ends_with("there are: hpa/old, mas/web")
    );
    let mistyped = choose(&all, None, &["minReplica=2".parse().unwrap()]).unwrap_err();
    assert!(format!("{mistyped:#}").contains("there is no field minReplica"));
}

#[test]
fn more_than_a_year_is_refused_at_once() {
    let policy = Case::new(&json!({}), &[], &PEAK).choice.present.policy;
    let [since, until] = ["2024-01-01T00:00:00Z", "2026-01-01T00:00:00Z"].map(|time| time.parse().unwrap());
    let refusal = Grid::around(since, until, &[&policy]).unwrap_err();
    assert_eq!(refusal.to_string(), "at most 381 days can be replayed in steps of 15 s");
}
