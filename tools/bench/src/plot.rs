//! Plots one cost against the number of autoscalers on log-log axes, where proportional growth is a straight line.

use std::path::Path;

use anyhow::Result;
use clap::ValueEnum;
use plotters::prelude::{
    ChartBuilder, Circle, Color, IntoDrawingArea, IntoLogRange, LineSeries, RGBColor, SVGBackend, WHITE,
};

use crate::contender::Contender;
use crate::figures::Figures;

/// The Okabe-Ito palette, which colour-blind readers can distinguish.
const COLOURS: [RGBColor; 5] = [
    RGBColor(0, 114, 178),
    RGBColor(86, 180, 233),
    RGBColor(213, 94, 0),
    RGBColor(230, 159, 0),
    RGBColor(0, 158, 115),
];

pub(crate) fn draw(file: &Path, title: &str, runs: &[Figures], cost: fn(&Figures) -> Option<f64>) -> Result<()> {
    let costs = runs.iter().filter_map(cost);
    let (least, most) = (costs.clone().fold(f64::MAX, f64::min), costs.fold(0.0, f64::max));
    let area = SVGBackend::new(file, (560, 320)).into_drawing_area();
    area.fill(&WHITE)?;
    let (sizes, costs) = (150.0..13_000.0, least / 2.0..most * 2.0);
    let mut chart = ChartBuilder::on(&area)
        .caption(title, ("sans-serif", 18))
        .margin(10)
        .margin_right(140)
        .x_label_area_size(38)
        .y_label_area_size(52)
        .build_cartesian_2d(sizes.log_scale(), costs.log_scale())?;
    let label = |number: &f64| format!("{number}");
    // Label only some ticks, because more labels would overlap.
    let size = |number: &f64| {
        Some(label(number))
            .filter(|text| ["1000", "2000", "5000", "10000"].contains(&text.as_str()))
            .unwrap_or_default()
    };
    chart
        .configure_mesh()
        .max_light_lines(0)
        .x_desc("autoscalers")
        .label_style(("sans-serif", 14))
        .x_label_formatter(&size)
        .y_label_formatter(&label)
        .draw()?;
    let mut height = 40;
    for (contender, colour) in Contender::value_variants().iter().zip(COLOURS) {
        let own = runs.iter().filter(|run| run.contender == *contender);
        let points: Vec<_> = own.filter_map(|run| Some((f64::from(run.size), cost(run)?))).collect();
        if points.is_empty() {
            continue;
        }
        chart.draw_series(points.iter().map(|point| Circle::new(*point, 4, colour.filled())))?;
        chart.draw_series(LineSeries::new(points, colour.stroke_width(2)))?;
        // The library's own legend would cover points.
        area.draw(&Circle::new((435, height + 6), 5, colour.filled()))?;
        area.draw_text(contender.title(), &("sans-serif", 15).into(), (446, height))?;
        height += 20;
    }
    Ok(area.present()?)
}
