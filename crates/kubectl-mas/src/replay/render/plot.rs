//! Plots the recorded and the replayed replica counts, with the load in the background. The load is shown as the number
//! of replicas that it requires. Overloaded minutes are marked below the axis, and periods without data are shaded.

use std::ops::Range;

use anyhow::Result;
use jiff::Timestamp;
use plotters::coord::Shift;
use plotters::coord::combinators::WithKeyPoints;
use plotters::coord::types::{RangedCoordf64, RangedCoordi64};
use plotters::prelude::{
    BLACK, BindKeyPoints, Cartesian2d, ChartBuilder, ChartContext, Color, DrawingArea, IntoDrawingArea, PathElement,
    Polygon, RGBAColor, RGBColor, Rectangle, SVGBackend, Text, WHITE,
};

use crate::replay::grid::Grid;
use crate::replay::outcome::Outcome;
use crate::replay::simulation::score::CLOSE_UP;
use crate::replay::timeline::{ReplicaCounts, Timeline, to_f64};

/// The size of the wide plot, in pixels.
pub(crate) const WIDE: (u32, u32) = (900, 340);
pub(crate) const NARROW: (u32, u32) = (360, 320);

// The lines use the Okabe-Ito palette, which people with color blindness can distinguish.
const LOAD: RGBColor = RGBColor(200, 228, 246);
const RECORDED: RGBColor = RGBColor(184, 184, 184);
const PRESENT: RGBColor = RGBColor(0, 82, 150);
const CHANGED: RGBColor = RGBColor(213, 94, 0);
const SUGGESTED: RGBColor = RGBColor(0, 158, 115);
const GAP: RGBColor = RGBColor(250, 232, 160);

const FONT: (&str, u32) = ("sans-serif", 16);

/// The possible distances between two labels on the time axis, in seconds.
const TICKS: [i64; 18] = [
    5,
    15,
    30,
    60,
    300,
    900,
    1800,
    3600,
    10_800,
    21_600,
    43_200,
    DAY,
    2 * DAY,
    4 * DAY,
    7 * DAY,
    14 * DAY,
    28 * DAY,
    112 * DAY,
];
const DAY: i64 = 86_400;

type Line<'a> = (&'static str, RGBColor, u32, &'a ReplicaCounts);

/// The lowest, the mean and the highest value of the steps between two times, in seconds.
#[derive(Clone, Copy)]
struct Stair {
    times: [i64; 2],
    values: [f64; 3],
}

type Chart<'a, 'b> = ChartContext<'a, SVGBackend<'b>, Cartesian2d<WithKeyPoints<RangedCoordi64>, RangedCoordf64>>;

/// Returns the steps around a moment, or `None` if the whole plot is not much longer than they are.
pub(crate) fn close_up(timeline: &Timeline, moment: Timestamp) -> Option<Range<usize>> {
    let (Range { start, end }, half) = (timeline.counted.clone(), timeline.grid.steps_in(CLOSE_UP / 2));
    let middle = timeline.grid.step_at(moment).filter(|_| end - start > 4 * half)?;
    let middle = middle.clamp(start + half, end - half);
    Some(middle - half..middle + half)
}

/// Renders these steps as SVG. Where a point covers several steps, a line shows their mean, and a band their range.
pub(crate) fn plot(outcome: &Outcome, timeline: &Timeline, steps: Range<usize>, size: (u32, u32)) -> Result<String> {
    let (grid, length) = (timeline.grid, steps.len().div_ceil(usize::try_from(size.0 / 2)?));
    let part = |first| first..steps.end.min(first + length);
    let parts: Vec<_> = steps.clone().step_by(length).map(part).collect();
    let load = stretches(&parts, grid, &|step| Some(outcome.needs[step]?.load));
    let lines = lines(outcome, length == 1);
    let of_line = |(.., counts): &Line<'_>| stretches(&parts, grid, &|step| Some(counts[step]?.replicas.into()));
    let paths: Vec<_> = lines.iter().map(of_line).collect();
    let highest = |all: &Vec<Vec<Stair>>| all.iter().flatten().map(|stair| stair.values[2]).fold(1.0, f64::max);
    let most = paths.iter().map(highest).fold(1.0, f64::max);
    // Cap the axis, so that one outlier does not flatten the rest of the plot.
    let top = highest(&load).clamp(most, 3.0 * most) * 1.06;
    let has_gap = |part: &&Range<usize>| outcome.needs[(*part).clone()].contains(&None);
    let seconds = |part: &Range<usize>| [part.start, part.end].map(|step| grid.second(step));
    let gaps: Vec<_> = parts.iter().filter(has_gap).map(seconds).collect();
    let [from, to] = seconds(&steps);
    let (tick, ticks) = ticks(from..to, size.0);
    // Each line gets a row below zero for its overloaded minutes.
    let row = top * 0.03;

    let mut svg = String::new();
    let area = SVGBackend::with_string(&mut svg, size).into_drawing_area();
    area.fill(&WHITE)?;
    let keys = lines.iter().map(|(title, colour, ..)| (*title, *colour));
    let keys = [("load, in replicas", LOAD)].into_iter().chain(keys);
    let keys = keys.chain([("below 0: overloaded", WHITE)]);
    let height = legend(&area, keys.chain(gaps.first().map(|_| ("no data", GAP))))?;
    let mut chart = ChartBuilder::on(&area)
        .margin_top(height)
        .margin_right(30)
        .x_label_area_size(26)
        .y_label_area_size(38)
        .build_cartesian_2d(
            (from..to).with_key_points(ticks),
            -row * (to_f64(lines.len()) + 0.5)..top,
        )?;
    for stretch in &load {
        fill(&mut chart, stretch, |[_, _, high]| [0.0, high.min(top)], LOAD.mix(0.45))?;
        fill(&mut chart, stretch, |[_, mean, _]| [0.0, mean.min(top)], LOAD.mix(1.0))?;
    }
    let shade = |[from, to]: &[i64; 2]| Rectangle::new([(*from, 0.0), (*to, top)], GAP.mix(0.75).filled());
    chart.draw_series(gaps.iter().map(shade))?;
    draw_axes(&mut chart, top, tick)?;
    for ((line, stretches), number) in lines.iter().zip(paths).zip(1_u8..) {
        draw_line(&mut chart, line, &stretches)?;
        let heights = [0.4, -0.4].map(|edge| row * (edge - f64::from(number)));
        let overload = |step: usize| Some(u8::from(outcome.needs[step]?.replicas > line.3[step]?.ready).into());
        draw_overload(&mut chart, &self::stretches(&parts, grid, &overload), heights, line.1)?;
    }
    let split = outcome.search.as_ref().map(|search| search.unseen_since.as_second());
    if let Some(split) = split.filter(|split| (from..to).contains(split)) {
        chart.draw_series([PathElement::new([(split, 0.0), (split, top)], BLACK.mix(0.6))])?;
        chart.draw_series([Text::new(" last third", (split, top), FONT)])?;
    }
    area.present()?;
    drop((chart, area));
    Ok(svg)
}

fn draw_axes(chart: &mut Chart<'_, '_>, top: f64, tick: i64) -> Result<()> {
    Ok(chart
        .configure_mesh()
        .disable_x_mesh()
        .max_light_lines(0)
        .bold_line_style(RECORDED.mix(0.3))
        .axis_style(RECORDED)
        .label_style(FONT)
        .y_labels(if top < 2.0 { 2 } else { 7 })
        .x_label_formatter(&|second| label(*second, tick))
        .y_label_formatter(&|replicas| whole(*replicas))
        .draw()?)
}

fn draw_line(chart: &mut Chart<'_, '_>, (_, colour, width, _): &Line<'_>, stretches: &[Vec<Stair>]) -> Result<()> {
    for stretch in stretches {
        fill(chart, stretch, |[low, _, high]| [low, high], colour.mix(0.2))?;
        let means = stretch
            .iter()
            .flat_map(|stair| stair.times.map(|time| (time, stair.values[1])));
        chart.draw_series([PathElement::new(means.collect::<Vec<_>>(), colour.stroke_width(*width))])?;
    }
    Ok(())
}

/// Marks each point that has an overloaded step. The mark is paler if only some of its steps are overloaded.
fn draw_overload(
    chart: &mut Chart<'_, '_>,
    shares: &[Vec<Stair>],
    [top, bottom]: [f64; 2],
    colour: RGBColor,
) -> Result<()> {
    let overloaded = shares.iter().flatten().filter(|stair| stair.values[1] > 0.0);
    chart.draw_series(overloaded.map(|Stair { times, values }| {
        let colour = colour.mix(0.35 + 0.65 * values[1]);
        Rectangle::new([(times[0], top), (times[1], bottom)], colour.filled())
    }))?;
    Ok(())
}

/// Fills the area between the two heights that `heights` picks from the values of each stair.
fn fill(
    chart: &mut Chart<'_, '_>,
    stairs: &[Stair],
    heights: impl Fn([f64; 3]) -> [f64; 2],
    colour: RGBAColor,
) -> Result<()> {
    let edge = |side: usize| {
        let heights = &heights;
        stairs
            .iter()
            .flat_map(move |stair| stair.times.map(|time| (time, heights(stair.values)[side])))
    };
    chart.draw_series([Polygon::new(edge(1).chain(edge(0).rev()).collect::<Vec<_>>(), colour)])?;
    Ok(())
}

/// Returns the lines in drawing order. The recorded line is wider, so it stays visible under the replays.
fn lines(outcome: &Outcome, has_room: bool) -> Vec<Line<'_>> {
    let (wide, thin) = if has_room { (9, 3) } else { (5, 2) };
    // Other settings would have changed a metric that depends on the replicas, so their replay means little.
    let best = outcome
        .diagnosis
        .suggestion
        .as_ref()
        .filter(|_| outcome.no_saving.is_none());
    let lines = [
        outcome
            .recorded
            .as_ref()
            .map(|run| ("recorded", RECORDED, wide, &run.replica_counts)),
        outcome
            .changed
            .as_ref()
            .map(|run| ("replay: changed", CHANGED, thin, &run.replica_counts)),
        best.map(|best| ("replay: suggested", SUGGESTED, thin, &best.replica_counts)),
        Some(("replay: present", PRESENT, thin, &outcome.present.replica_counts)),
    ];
    lines.into_iter().flatten().collect()
}

/// Returns one stair for each part, grouped into the periods in which `value` has no gaps.
fn stretches(parts: &[Range<usize>], grid: Grid, value: &dyn Fn(usize) -> Option<f64>) -> Vec<Vec<Stair>> {
    let stair = |part: &Range<usize>| {
        let values = || part.clone().filter_map(value);
        let mean = values().sum::<f64>() / to_f64(values().count());
        Some(Stair {
            times: [part.start, part.end].map(|step| grid.second(step)),
            values: [values().reduce(f64::min)?, mean, values().reduce(f64::max)?],
        })
    };
    let stairs: Vec<_> = parts.iter().map(stair).collect();
    let stretches = stairs.split(Option::is_none).filter(|stretch| !stretch.is_empty());
    stretches
        .map(|stretch| stretch.iter().flatten().copied().collect())
        .collect()
}

/// Draws the legend above the plot, because the legend of `plotters` would cover the data. Returns its height.
fn legend(
    area: &DrawingArea<SVGBackend<'_>, Shift>,
    keys: impl Iterator<Item = (&'static str, RGBColor)>,
) -> Result<i32> {
    let (left, right) = (38, i32::try_from(area.dim_in_pixel().0)?);
    let (mut x, mut y) = (left, 6);
    for (title, colour) in keys {
        let width = 30 + 7 * i32::try_from(title.len())?;
        if x + width > right {
            (x, y) = (left, y + 20);
        }
        area.draw(&Rectangle::new([(x, y), (x + 12, y + 12)], colour.filled()))?;
        area.draw_text(title, &FONT.into(), (x + 17, y + 1))?;
        x += width;
    }
    Ok(y + 26)
}

/// Returns the distance between two time labels, and their positions.
fn ticks(Range { start, end }: Range<i64>, width: u32) -> (i64, Vec<i64>) {
    let fits = |tick: &i64| (end - start) / tick <= i64::from(width / 95);
    let tick = TICKS.into_iter().find(fits).unwrap_or(DAY * 365);
    let all = (start.div_euclid(tick)..=end / tick).map(|number| number * tick);
    (tick, all.filter(|at| *at >= start).collect())
}

/// Formats a label of the replica axis. Fractions get no label.
fn whole(replicas: f64) -> String {
    if replicas.fract() == 0.0 && replicas >= 0.0 {
        replicas.abs().to_string()
    } else {
        String::new()
    }
}

fn label(second: i64, tick: i64) -> String {
    let format = match tick {
        ..60 => "%T",
        _ if second % DAY == 0 => "%b %-d",
        _ => "%R",
    };
    Timestamp::from_second(second)
        .unwrap_or_default()
        .strftime(format)
        .to_string()
}
