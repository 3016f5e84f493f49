//! `make bench OF=forecast`: compares the forecast with the HPA and with an oracle on the public traces in
//! `../shared/traces`. It runs the replay's own code. Traces from one source are not independent.
//!
//! 1. Only traces in steps of at most 5 minutes are used, because a coarser one would hide the lateness of a reactive
//!    autoscaler. The first three days are not scored.
//! 2. A decision is made every 15 s, on the mean load from 90 s to 30 s ago. A pod costs from its creation, and serves
//!    after 5 minutes. A step is overloaded if the load exceeds the capacity of the Ready pods.
//! 3. Lowering the target value from 100 % of a pod's capacity gives a curve of overload against cost.
//! 4. "Pod-hours saved" compares the curves at 1 % overloaded time, or at the HPA's share with a target of 100 % if
//!    that is less. "Overload left" compares them at the HPA's pod-hours at that point, or at the method's cheapest
//!    point if that costs more. Overload below 0.02 % counts as 0.02 %.
//! 5. The tuned HPA is the best in hindsight of 16 settings. The oracle knows the load until a new pod would be Ready.

use std::path::{Path, PathBuf};
use std::process::Command;

use autoscaler_core::Quantity;
use jiff::SignedDuration;
use jiff::civil::DateTime;
use plotters::prelude::*;
use serde_json::{Value, json};

use super::grid::Grid;
use super::simulation::forecasts::{Forecasts, forecasts};
use super::simulation::need::Need;
use super::simulation::score::Score;
use super::simulation::simulate::Simulation;
use super::tests::choose;
use super::tests::manifest;
use super::timeline::{Load, Loads, Sample, Sharing, Timeline};

/// The traces whose correlation with the day before is at least 0.7.
const DAILY: &str =
    "crane_00 crane_02 crane_04 crane_11 crane_13 crane_15 ms_ingress_4 ms_mongo_1 ms_mongo_3 ms_mongo_machine";
/// The other traces whose step is no longer than the startup time plus the query's lag.
const OTHER: &str = "crane_03 crane_06 crane_07 crane_08 crane_10 ms_ingress_1 ms_ingress_5 ms_mongo_4 elb_requests \
                     nab_tweets_aapl nab_tweets_amzn worldcup98_requests";
const STEPS_A_DAY: usize = 5_760;
const READY_AFTER: SignedDuration = SignedDuration::from_mins(5);
/// The load that one pod can serve.
const CAPACITY: f64 = 1_000.0;
const LEAST_OVERLOAD: f64 = 0.0002;

/// The mean replicas, the overloaded share of the time, and the changes a day.
#[derive(Clone, Copy)]
struct Point {
    cost: f64,
    overload: f64,
    changes: f64,
}

struct Trace {
    load: Vec<f64>,
    needs: Vec<Option<Need>>,
    timeline: Timeline,
}

/// The curves of the HPA, the tuned HPA, the forecast and the oracle, and what the last three gain.
struct Results {
    name: &'static str,
    curves: [Vec<Point>; 4],
    /// The percentage of pod-hours saved, the percentage of overload left, and the changes a day.
    gains: [[f64; 3]; 3],
}

fn repository() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("../..")
}

fn quantile(mut values: Vec<f64>, thousandths: usize) -> f64 {
    values.sort_by(f64::total_cmp);
    let place = (values.len() - 1) * thousandths;
    f64::midpoint(values[place / 1_000], values[place.div_ceil(1_000)])
}

impl Trace {
    /// Reads a trace, holds each value until the next, and scales it so that its 99.9th percentile fills 100 pods.
    fn read(name: &str) -> Self {
        let file = repository().join(format!("../shared/traces/{name}.csv"));
        let file = if file.exists() {
            file
        } else {
            file.with_extension("csv.gz")
        };
        let text = String::from_utf8(Command::new("gzip").arg("-dcf").arg(&file).output().unwrap().stdout).unwrap();
        let rows = text.lines().skip(1).filter_map(|line| line.split_once(','));
        let rows: Vec<(DateTime, f64)> = rows
            .map(|(at, load)| (at.parse().unwrap(), load.parse().unwrap()))
            .collect();
        assert!(!rows.is_empty(), "cannot read {}", file.display());
        let mut load = Vec::new();
        for pair in rows.windows(2) {
            let steps = pair[1].0.duration_since(rows[0].0).as_secs() / 15;
            load.resize(usize::try_from(steps).unwrap(), pair[0].1);
        }
        let factor = 100.0 * CAPACITY / quantile(load.clone(), 999);
        let load: Vec<f64> = load.iter().map(|load| load * factor).collect();
        let need = |load: &f64| {
            let ratio = autoscaler_core::ratio::Ratio::new(quantity(*load), quantity(CAPACITY));
            let replicas = ratio.times_ceil(autoscaler_core::Replicas::new(1)).get();
            Some(Need {
                load: load / CAPACITY,
                replicas,
            })
        };
        let grid = Grid {
            start: 30 * 86_400,
            step: 15,
            steps: load.len(),
            phase: SignedDuration::ZERO,
        };
        let timeline = Timeline {
            grid,
            counted: 3 * STEPS_A_DAY..load.len(),
            ready_after: READY_AFTER,
            capacity: 100,
            ..Timeline::default()
        };
        Self {
            needs: load.iter().map(need).collect(),
            load,
            timeline,
        }
    }

    fn loads(&self, value: impl Fn(usize) -> f64) -> Loads {
        let load = Load {
            totals: (0..self.load.len())
                .map(|step| Sample::Number(quantity(value(step))))
                .collect(),
            earlier: Vec::new(),
            sharing: Sharing::Total,
            spans: SignedDuration::ZERO,
            is_checked: false,
        };
        Loads::from([("load".to_owned(), load)])
    }

    /// Lowers the target value step by step, from a pod's capacity, until `is_enough` accepts a result.
    fn curve(&self, loads: &Loads, more: &Value, is_enough: impl Fn(Point) -> bool) -> Vec<Point> {
        let (mut curve, mut share, mut known) = (Vec::new(), 1.0, None::<Forecasts>);
        for number in 0..36 {
            let mut spec = json!({"maxReplicas": 10_000, "metrics": [{"name": "load", "prometheus": {"query": "load"}, "target": {"averageValue": format!("{:.3}", share * CAPACITY)}}]});
            json_patch::merge(&mut spec, more);
            let autoscaler = choose(&[manifest("MetricAutoscaler", "web", &spec)], None, &[])
                .unwrap()
                .present;
            let forecasts = known.get_or_insert_with(|| forecasts(&autoscaler, loads, &self.timeline));
            let simulation = Simulation {
                autoscaler: &autoscaler,
                loads,
                forecasts,
                timeline: &self.timeline,
                needs: &self.needs,
            };
            let counts = simulation.run(self.load.len()).unwrap();
            let score = Score::new(
                &counts,
                &self.needs,
                autoscaler.policy.bounds,
                &self.timeline,
                self.timeline.counted.clone(),
            );
            let point = Point {
                cost: score.pod_hours * 60.0 / score.minutes,
                overload: (score.short_minutes / score.minutes).max(LEAST_OVERLOAD),
                changes: f64::from(score.changes) * 1_440.0 / score.minutes,
            };
            curve.push(point);
            if is_enough(point) {
                break;
            }
            share = match number {
                ..12 => share - 0.025,
                12..23 => share * 0.92,
                _ => share * 0.8,
            };
        }
        curve
    }

    fn compare(&self, name: &'static str) -> Results {
        let measured = self.loads(|step| (3..=6).map(|ago| self.load[step.saturating_sub(ago)]).sum::<f64>() / 4.0);
        let hpa = self.curve(&measured, &json!({}), |point| point.overload <= LEAST_OVERLOAD);
        let goal = hpa[0].overload.min(0.01);
        let cost = at_overload(&hpa, goal).cost;
        let is_enough = |point: Point| point.overload <= goal && point.cost >= cost;
        let mut needed: Vec<u32> = self.needs.iter().flatten().map(|need| need.replicas).collect();
        needed.sort_unstable();
        let mut tuned = Vec::new();
        for window in [300, 900, 1_800, 3_600] {
            for (tolerance, min) in ["0.1", "0.02"]
                .into_iter()
                .flat_map(|it| [(it, 1), (it, needed[needed.len() / 2].max(1))])
            {
                let behavior = json!({"scaleUp": {"tolerance": tolerance}, "scaleDown": {"tolerance": tolerance, "stabilizationWindowSeconds": window}});
                tuned.push(self.curve(&measured, &json!({"minReplicas": min, "behavior": behavior}), is_enough));
            }
        }
        let tuned = tuned
            .into_iter()
            .min_by(|one, other| at_overload(one, goal).cost.total_cmp(&at_overload(other, goal).cost));
        let forecast = self.curve(
            &measured,
            &json!({"forecast": {"readyAfterSeconds": READY_AFTER.as_secs()}}),
            is_enough,
        );
        let ahead = self.timeline.grid.steps_in(READY_AFTER) + 1;
        let future = self.loads(|step| self.load[step..].iter().take(ahead).copied().fold(0.0, f64::max));
        let at_once = json!({"scaleUp": {"tolerance": "0", "policies": [{"type": "Pods", "value": 10_000, "periodSeconds": 15}]}});
        let oracle = self.curve(&future, &json!({"behavior": at_once}), is_enough);
        let curves = [hpa, tuned.unwrap(), forecast, oracle];
        let gains = [1, 2, 3].map(|method| {
            let (own, same) = (at_overload(&curves[method], goal), cost.max(curves[method][0].cost));
            let left = overload_at(&curves[method], same) / overload_at(&curves[0], same);
            [100.0 * (1.0 - own.cost / cost), 100.0 * left, own.changes]
        });
        Results { name, curves, gains }
    }
}

fn quantity(value: f64) -> Quantity {
    Quantity::from_f64(value).unwrap()
}

/// Returns the point at which `position` first reaches `goal`. Interpolates in the logarithm of the overload.
fn crossing(curve: &[Point], position: impl Fn(Point) -> f64, goal: f64) -> Point {
    let index = curve.iter().position(|point| position(*point) >= goal);
    let Some(index @ 1..) = index else {
        return curve[index.unwrap_or(curve.len() - 1)];
    };
    let (from, to) = (curve[index - 1], curve[index]);
    let between =
        |one: f64, other: f64| one + (other - one) * (goal - position(from)) / (position(to) - position(from));
    Point {
        cost: between(from.cost, to.cost),
        overload: between(from.overload.ln(), to.overload.ln()).exp(),
        changes: between(from.changes, to.changes),
    }
}

fn at_overload(curve: &[Point], overload: f64) -> Point {
    crossing(curve, |point| -point.overload.ln(), -overload.ln())
}

fn overload_at(curve: &[Point], cost: f64) -> f64 {
    crossing(curve, |point| point.cost, cost).overload
}

fn print_row(name: &str, gains: [[f64; 3]; 3]) {
    let cells = gains.map(|[saved, left, changes]| format!("{saved:8.1} {left:6.0} {changes:7.0}   "));
    println!("{name:22}{}", cells.concat());
}

/// Draws the overload of each method against its pod-hours, for one trace.
fn draw(Results { name, curves, .. }: &Results, file: &Path) {
    let area = SVGBackend::new(file, (720, 360)).into_drawing_area();
    area.fill(&WHITE).unwrap();
    let base = at_overload(&curves[0], curves[0][0].overload.min(0.01)).cost / 100.0;
    let mut chart = ChartBuilder::on(&area);
    let chart = chart.margin(12).x_label_area_size(44).y_label_area_size(64);
    let mut chart = chart
        .build_cartesian_2d(70.0..115.0, (0.015..40.0).log_scale())
        .unwrap();
    let mut mesh = chart.configure_mesh();
    let mesh = mesh
        .max_light_lines(0)
        .label_style(("sans-serif", 16))
        .y_desc("overloaded time, %");
    let mesh = mesh
        .x_label_formatter(&|cost| format!("{cost:.0}"))
        .y_label_formatter(&|share| format!("{share}"));
    mesh.x_desc(format!("pod-hours on {name}, in % of the HPA's at 1 % overload"))
        .draw()
        .unwrap();
    let colours = [
        RGBColor(0, 82, 150),
        RGBColor(86, 180, 233),
        RGBColor(213, 94, 0),
        RGBColor(120, 120, 120),
    ];
    for ((curve, title), colour) in curves
        .iter()
        .zip(["HPA, defaults", "HPA, tuned", "forecast", "oracle"])
        .zip(colours)
    {
        let points = curve.iter().map(|point| (point.cost / base, 100.0 * point.overload));
        let line = LineSeries::new(
            points.filter(|(cost, _)| *cost <= 115.0),
            colour.filled().stroke_width(2),
        );
        let drawn = chart.draw_series(line.point_size(2)).unwrap().label(title);
        drawn.legend(move |(x, y)| PathElement::new([(x, y), (x + 18, y)], colour.stroke_width(3)));
    }
    let mut legend = chart.configure_series_labels();
    let legend = legend.position(SeriesLabelPosition::UpperRight).background_style(WHITE);
    legend.label_font(("sans-serif", 16)).draw().unwrap();
    area.present().unwrap();
}

#[test]
#[ignore = "needs ../shared, and takes minutes: make bench OF=forecast"]
fn forecast_saves_pod_hours_on_daily_traces() {
    let titles = ["tuned HPA", "forecast", "oracle"].map(|title| format!("{title:>23}   "));
    println!(
        "{:22}{}\n{:22}{}",
        "",
        titles.concat(),
        "",
        " saved % left % changes   ".repeat(3)
    );
    for (group, names) in [("daily", DAILY), ("other", OTHER)] {
        let mut results: Vec<Results> = std::thread::scope(|scope| {
            let runs = names
                .split_whitespace()
                .map(|name| scope.spawn(move || Trace::read(name).compare(name)));
            runs.collect::<Vec<_>>()
                .into_iter()
                .map(|run| run.join().unwrap())
                .collect()
        });
        for result in &results {
            print_row(result.name, result.gains);
        }
        let median =
            |method: usize, figure: usize| quantile(results.iter().map(|it| it.gains[method][figure]).collect(), 500);
        let medians = [0, 1, 2].map(|method| [0, 1, 2].map(|figure| median(method, figure)));
        print_row(&format!("median of {} {group}", results.len()), medians);
        let changes = results.iter().map(|it| at_overload(&it.curves[0], 0.01).changes);
        println!(
            "the HPA's defaults make {:.0} changes a day\n",
            quantile(changes.collect(), 500)
        );
        if group == "daily" {
            assert!(
                medians[1][0] > medians[0][0],
                "the forecast saves no more than a tuned HPA"
            );
            results.sort_by(|one, other| one.gains[1][0].total_cmp(&other.gains[1][0]));
            draw(
                &results[(results.len() - 1) / 2],
                &repository().join("docs/forecast-curves.svg"),
            );
        }
    }
}
