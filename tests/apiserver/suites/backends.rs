//! `make test-backends`: runs each situation on each real monitoring backend, and prints the results as a table.
//!
//! All times are a fifteenth of the usual ones: a scrape every second, and ranges and windows of 20 s. Each run has its
//! own servers and its own operator. The runs share only the control plane.

mod adapter;
mod counted_twice;
mod feed;
pub(crate) mod healthy;
pub(crate) mod lost;
mod pair;
mod pods;
pub(crate) mod store;
pub(crate) mod watch;
mod workload;
pub(crate) mod zero;

use std::collections::BTreeMap;
use std::time::Instant;

use futures::future::LocalBoxFuture;
use futures::{StreamExt, stream};

use store::Backend::{self, Otlp, RemoteWrite, Scrape, Thanos, VictoriaMetrics};

/// The number of concurrent runs. The runs mostly wait, so two cores are enough for this many.
const CONCURRENT: usize = 20;

/// The backends on which a situation cannot occur, and the reason.
type Exception = (&'static [Backend], &'static str);

const NOT_PUSHED: Exception = (
    &[Scrape],
    "a server that scrapes by itself gets its samples without delay",
);
const NO_UP: Exception = (&[Otlp], "pushed data has no `up`");
const NO_MARKERS: Exception = (
    &[Otlp],
    "without staleness markers, an ended series lasts for 5 minutes",
);
const HAS_UP: Exception = (&[Scrape, RemoteWrite, VictoriaMetrics, Thanos], "scraped data has `up`");
const NO_NAN: Exception = (&[VictoriaMetrics], "it leaves NaN out of its results");
const NO_RULES: Exception = (&[VictoriaMetrics], "it does not evaluate recording rules by itself");
const NO_WARNINGS: Exception = (&[VictoriaMetrics], "its single-node version sends no warnings");
const NO_LOW_RATE: Exception = (
    &[VictoriaMetrics],
    "its `rate` is correct even if the range is not full",
);
const ALWAYS_MARKERS: Exception = (&[VictoriaMetrics], "its scraper always writes staleness markers");
const NO_TYPES: Exception = (
    &[RemoteWrite, VictoriaMetrics],
    "only Prometheus adds the label, and not to samples from remote write 1.0",
);
const BEHIND_ADAPTER: Exception = (
    &[RemoteWrite, Otlp, VictoriaMetrics, Thanos],
    "the operator sees only the adapter, so one backend is enough",
);

struct Situation {
    name: &'static str,
    run: fn(Backend) -> LocalBoxFuture<'static, ()>,
    exception: Option<Exception>,
}

macro_rules! situations {
    ($($run:path $(| $exception:ident)?,)*) => {
        &[$(Situation {
            name: stringify!($run),
            run: |backend| Box::pin($run(backend)),
            exception: [$(Some($exception),)? None][0],
        }),*]
    };
}

/// All situations. The slowest come first, so that the suite ends sooner.
const SITUATIONS: &[Situation] = situations![
    adapter::pasted_hpa | BEHIND_ADAPTER,
    lost::all_pods_are_unready,
    lost::unready_pods_have_the_label_of_otlp,
    lost::unready_pods_have_an_older_label,
    lost::unready_pods_supply_an_unprobed_query,
    healthy::series_have_a_type_label | NO_TYPES,
    lost::offset_follows_a_scale_down_per_pod,
    healthy::failed_pod_stays_a_target_per_pod,
    healthy::utf8_names_per_pod,
    lost::own_pods_are_not_scraped,
    lost::only_the_sidecar_of_a_pod_is_scraped | NO_UP,
    lost::own_pod_is_not_scraped_with_a_value_target,
    lost::own_pod_is_in_a_crash_loop | NO_UP,
    lost::saturated_pods_report_only_a_lost_backend | NO_MARKERS,
    lost::foreign_target_is_down | NO_UP,
    lost::scrapes_resume | NO_UP,
    lost::unready_pods_leave_a_join,
    lost::unready_pods_leave_a_join_with_a_value,
    lost::rates_fade_per_pod,
    lost::store_restarts,
    lost::range_is_not_full | NO_LOW_RATE,
    lost::range_is_too_short,
    lost::all_samples_stop | NOT_PUSHED,
    lost::samples_are_stale | NOT_PUSHED,
    lost::query_returns_nothing | NO_MARKERS,
    lost::response_has_a_warning | NO_WARNINGS,
    counted_twice::rates_of_ended_pods,
    counted_twice::ended_series_linger | ALWAYS_MARKERS,
    counted_twice::some_series_are_later,
    healthy::idle_pods_have_no_series,
    healthy::lists_vanish_when_empty,
    healthy::other_up_gauges_are_zero | NO_MARKERS,
    healthy::replaced_pods_take_rare_series_along,
    healthy::foreign_pod_is_replaced,
    healthy::failed_pod_stays_a_target,
    healthy::gauge_is_late | NOT_PUSHED,
    healthy::rate_is_late | NOT_PUSHED,
    healthy::nan_counts_as_zero | NO_NAN,
    healthy::recording_rule | NO_RULES,
    healthy::subquery,
    healthy::unready_pods_do_not_supply_the_series,
    zero::infinity_is_work,
    zero::exporter_of_an_empty_queue_is_replaced | NO_UP,
    zero::or_vector_zero | NO_UP,
    zero::query_never_had_series | NO_UP,
    zero::exporter_is_down | NO_UP,
    zero::exporter_has_lost_its_backend | NO_UP,
    zero::job_has_no_target | NO_UP,
    zero::store_has_no_up | HAS_UP,
    zero::only_own_pods_have_series,
    zero::only_a_recording_rule_has_series | NO_RULES,
];

impl Situation {
    /// Returns the reason why this situation cannot occur on `backend`, if there is one.
    fn why_not(&self, backend: Backend) -> Option<&'static str> {
        let (backends, reason) = self.exception?;
        backends.contains(&backend).then_some(reason)
    }

    fn on(&self, backend: Backend) -> String {
        format!("{}/{backend:?}", self.name)
    }

    /// Runs the situation with its own thread and runtime, like a `#[tokio::test]`. Returns whether it passed.
    async fn passes(&'static self, backend: Backend) -> bool {
        let (name, began) = (self.on(backend), Instant::now());
        let run = move || {
            let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
            runtime.unwrap().block_on((self.run)(backend));
        };
        let thread = std::thread::Builder::new().name(name.clone()).spawn(run).unwrap();
        let passed = tokio::task::spawn_blocking(|| thread.join().is_ok()).await.unwrap();
        println!("{name}: {} after {:.0?}", verdict(passed), began.elapsed());
        passed
    }
}

const fn verdict(passed: bool) -> &'static str {
    if passed { "ok" } else { "FAILED" }
}

/// To run only some combinations of situation and backend, set `BACKENDS_FILTER` to parts of their names, such as
/// `lost:: zero::or_vector_zero/Thanos`.
#[tokio::test]
#[ignore = "needs Thanos and other backends: make test-backends"]
async fn operator_passes_every_test_situation_on_every_metrics_backend() {
    let filter = std::env::var("BACKENDS_FILTER").unwrap_or_default();
    let is_selected = |name: String| filter.split(' ').any(|part| name.contains(part));
    let runs = SITUATIONS
        .iter()
        .flat_map(|situation| Backend::ALL.map(|backend| (situation, backend)))
        .filter(|(situation, backend)| situation.why_not(*backend).is_none() && is_selected(situation.on(*backend)));
    let results: BTreeMap<String, bool> = stream::iter(runs)
        .map(|(situation, backend)| async move { (situation.on(backend), situation.passes(backend).await) })
        .buffer_unordered(CONCURRENT)
        .collect()
        .await;
    print_table(&results);
    assert!(!results.is_empty(), "no situation matches {filter:?}");
    assert!(results.values().all(|passed| *passed), "see the table above");
}

fn print_table(results: &BTreeMap<String, bool>) {
    let row = |name: &str, cells: [String; 5], note: &str| {
        println!("{name:50}{}{note}", cells.map(|cell| format!("{cell:16}")).concat());
    };
    let names = Backend::ALL.map(|backend| format!("{backend:?}"));
    row("situation", names, "why a backend cannot show it (-)");
    for situation in SITUATIONS {
        let cells = Backend::ALL.map(|backend| match results.get(&situation.on(backend)) {
            Some(passed) => verdict(*passed),
            None if situation.why_not(backend).is_some() => "-",
            None => "filtered out",
        });
        let reason = situation.exception.map_or("", |(_, reason)| reason);
        row(situation.name, cells.map(str::to_owned), reason);
    }
}
