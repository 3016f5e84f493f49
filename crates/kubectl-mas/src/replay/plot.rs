//! Plots the recorded and the replayed replica counts, with the load in the background. The load is shown as the number
//! of replicas that it requires. Periods without data are shaded.

use std::ops::Range;

use anyhow::Result;
use jiff::Timestamp;
use plotters::coord::Shift;
use plotters::prelude::{
    BindKeyPoints, ChartBuilder, Color, DrawingArea, IntoDrawingArea, PathElement, Polygon, RGBColor, Rectangle,
    SVGBackend, WHITE,
};

use super::outcome::Outcome;
use super::timeline::{ReplicaCounts, Timeline};

/// The size of the wide plot, in pixels.
pub(super) const WIDE: (u32, u32) = (900, 340);
pub(super) const NARROW: (u32, u32) = (360, 320);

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

/// Renders the plot as SVG. If a point covers several steps, it shows their maximum, so that no peak disappears.
pub(super) fn plot(outcome: &Outcome, timeline: &Timeline, size: (u32, u32)) -> Result<String> {
    let (grid, Range { start, end }) = (timeline.grid, timeline.counted.clone());
    let length = (end - start).div_ceil(usize::try_from(size.0 / 2)?);
    let parts: Vec<_> = (start..end)
        .step_by(length)
        .map(|first| first..end.min(first + length))
        .collect();
    let outline = |value: &dyn Fn(usize) -> Option<f64>| outlines(&parts, timeline, value);
    let load = outline(&|step| Some(outcome.needs[step]?.load));
    let lines = lines(outcome, length == 1);
    let paths: Vec<_> = lines
        .iter()
        .map(|(.., replica_counts)| outline(&|step| Some(replica_counts[step]?.replicas.into())))
        .collect();
    let highest =
        |outlines: &Vec<Vec<(i64, f64)>>| outlines.iter().flatten().map(|(_, value)| *value).fold(1.0, f64::max);
    let most = paths.iter().map(highest).fold(1.0, f64::max);
    // Cap the axis, so that one outlier does not flatten the rest of the plot.
    let top = highest(&load).clamp(most, 3.0 * most) * 1.06;
    let gaps = parts
        .iter()
        .filter(|part| outcome.needs[(*part).clone()].contains(&None));
    let (from, to) = (grid.second(start), grid.second(end));
    let (tick, ticks) = ticks(from..to, size.0);

    let mut svg = String::new();
    let area = SVGBackend::with_string(&mut svg, size).into_drawing_area();
    area.fill(&WHITE)?;
    let keys = [("load, in replicas", LOAD)]
        .into_iter()
        .chain(lines.iter().map(|(title, colour, ..)| (*title, *colour)));
    let height = legend(&area, keys.chain(gaps.clone().next().map(|_| ("no data", GAP))))?;
    let mut chart = ChartBuilder::on(&area)
        .margin_top(height)
        .margin_right(30)
        .x_label_area_size(26)
        .y_label_area_size(38)
        .build_cartesian_2d((from..to).with_key_points(ticks), 0.0..top)?;
    let filled = |points: &Vec<(i64, f64)>| {
        let ends = [(points[points.len() - 1].0, 0.0), (points[0].0, 0.0)];
        let points = points.iter().map(|(time, load)| (*time, load.min(top))).chain(ends);
        Polygon::new(points.collect::<Vec<_>>(), LOAD)
    };
    chart.draw_series(load.iter().map(filled))?;
    chart.draw_series(gaps.map(|part| {
        Rectangle::new(
            [(grid.second(part.start), 0.0), (grid.second(part.end), top)],
            GAP.mix(0.75).filled(),
        )
    }))?;
    chart
        .configure_mesh()
        .disable_x_mesh()
        .max_light_lines(0)
        .bold_line_style(RECORDED.mix(0.3))
        .axis_style(RECORDED)
        .label_style(FONT)
        .y_labels(if top < 2.0 { 2 } else { 7 })
        .x_label_formatter(&|second| label(*second, tick))
        .y_label_formatter(&|replicas| whole(*replicas))
        .draw()?;
    for ((_, colour, width, _), paths) in lines.iter().zip(paths) {
        chart.draw_series(
            paths
                .into_iter()
                .map(|path| PathElement::new(path, colour.stroke_width(*width))),
        )?;
    }
    area.present()?;
    drop((chart, area));
    Ok(svg)
}

/// Returns the lines in drawing order. The recorded line is wider, so it stays visible under the replays.
fn lines(outcome: &Outcome, has_room: bool) -> Vec<Line<'_>> {
    let (wide, thin) = if has_room { (9, 3) } else { (5, 2) };
    let best = outcome.search.as_ref().and_then(|search| search.suggestions.first());
    let lines = [
        outcome
            .recorded
            .as_ref()
            .map(|run| ("recorded", RECORDED, wide, &run.replica_counts)),
        outcome
            .changed
            .as_ref()
            .map(|run| ("replay: changed", CHANGED, thin, &run.replica_counts)),
        best.map(|best| ("replay: suggestion 1", SUGGESTED, thin, &best.replica_counts)),
        Some(("replay: present", PRESENT, thin, &outcome.present.replica_counts)),
    ];
    lines.into_iter().flatten().collect()
}

/// Returns one staircase-shaped line for each period in which `value` has no gaps.
fn outlines(parts: &[Range<usize>], timeline: &Timeline, value: &dyn Fn(usize) -> Option<f64>) -> Vec<Vec<(i64, f64)>> {
    let stair = |part: &Range<usize>| {
        let highest = part.clone().filter_map(value).reduce(f64::max)?;
        Some([part.start, part.end].map(|step| (timeline.grid.second(step), highest)))
    };
    let stairs: Vec<_> = parts.iter().map(stair).collect();
    let stretches = stairs.split(Option::is_none).filter(|stretch| !stretch.is_empty());
    stretches
        .map(|stretch| stretch.iter().flatten().flatten().copied().collect())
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
    if replicas.fract() == 0.0 {
        replicas.to_string()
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
