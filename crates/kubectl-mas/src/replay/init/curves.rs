//! Statistics of time series that a few outliers, such as those of a rollout, do not change.

use crate::replay::timeline::to_f64;

/// One value for each step of a grid, or `None` where it is unknown.
pub(super) type Curve = Vec<Option<f64>>;

/// The fewest steps from which a correlation is computed.
pub(super) const FEWEST_STEPS: usize = 12;

pub(super) fn percentile(values: impl IntoIterator<Item = f64>, percent: usize) -> Option<f64> {
    let mut values: Vec<f64> = values.into_iter().collect();
    let index = values.len().checked_sub(1)? * percent / 100;
    Some(*values.select_nth_unstable_by(index, f64::total_cmp).1)
}

/// Returns the lowest and the highest value, without outliers.
pub(super) fn extremes(curve: &[Option<f64>]) -> (f64, f64) {
    let [low, high] = [3, 98].map(|percent| percentile(curve.iter().flatten().copied(), percent).unwrap_or_default());
    (low, high)
}

/// Returns how far a curve falls below its peak: 0 for a constant, and 1 if it falls to zero.
pub(super) fn swing(curve: &[Option<f64>]) -> f64 {
    let (low, high) = extremes(curve);
    if high > 0.0 { 1.0 - low / high } else { 0.0 }
}

/// Returns whether a curve rises and falls as a load does. In noise, one step says nothing about the next.
pub(super) fn varies(curve: &[Option<f64>]) -> bool {
    swing(curve) >= 0.2 && correlation(&curve[1..], curve).is_some_and(|it| it >= 0.5)
}

/// Returns whether a sum over pods is one of counters. That falls only when a pod ends or misses a scrape.
pub(super) fn is_counter(name: &str, sums: &[Option<f64>]) -> bool {
    let changes = || pairs(sums, &sums[1..]).map(|(before, after)| after - before);
    let falls = changes().filter(|change| *change < 0.0).count();
    let rises = changes().filter(|change| *change > 0.0).count();
    if name.ends_with("_total") || name.ends_with("_count") {
        rises >= 2 * falls
    } else {
        rises > 4 * falls
    }
}

/// Returns the growth of a sum of counters in each step. It is unknown where the sum falls, and in the next step, in
/// which a pod may return.
pub(super) fn growth(sums: &[Option<f64>]) -> Curve {
    let change = |step: usize| Some(sums[step]? - sums[step.checked_sub(1)?]?);
    let has_fallen = |step: usize| change(step).is_some_and(|it| it < 0.0);
    let is_valid = |step: usize| !has_fallen(step) && !has_fallen(step.saturating_sub(1));
    let at = |step| if is_valid(step) { change(step) } else { None };
    (0..sums.len()).map(at).collect()
}

/// Returns the mean of a gauge in each step, so that it covers the same time as a rate.
pub(super) fn means(values: &[Option<f64>]) -> Curve {
    let at = |step: usize| Some(values[step]?.midpoint(values[step.checked_sub(1)?]?));
    (0..values.len()).map(at).collect()
}

/// Returns the values of the steps at which both curves have one.
pub(super) fn pairs<'a>(one: &'a [Option<f64>], other: &'a [Option<f64>]) -> impl Iterator<Item = (f64, f64)> + 'a {
    one.iter().zip(other).filter_map(|(one, other)| one.zip(*other))
}

/// Returns the median point of the lowest third of the range of x, and that of the highest third. The line through
/// them is Tukey's resistant line.
pub(super) fn ends(points: &[(f64, f64)]) -> Option<[(f64, f64); 2]> {
    let (low, high) = extremes(&points.iter().map(|(x, _)| Some(*x)).collect::<Curve>());
    let third = (high - low) / 3.0;
    let median = |is_in: &dyn Fn(f64) -> bool| {
        let group = || points.iter().filter(|(x, _)| is_in(*x));
        percentile(group().map(|(x, _)| *x), 50).zip(percentile(group().map(|(_, y)| *y), 50))
    };
    Some([median(&|x| x <= low + third)?, median(&|x| x >= high - third)?])
}

/// Returns Pearson's correlation, without the tenth of the steps that fit least if that makes it higher. Returns `None`
/// if the curves share too few steps.
pub(super) fn correlation(one: &[Option<f64>], other: &[Option<f64>]) -> Option<f64> {
    let mut points: Vec<_> = pairs(one, other).collect();
    if points.len() < FEWEST_STEPS {
        return None;
    }
    let whole = pearson(&points);
    let [(x0, y0), (x1, y1)] = ends(&points)?;
    let distance = |(x, y): &(f64, f64)| ((y - y0) * (x1 - x0) - (x - x0) * (y1 - y0)).abs();
    points.sort_by(|one, other| distance(one).total_cmp(&distance(other)));
    Some(whole.max(pearson(&points[..points.len() - points.len() / 10])))
}

fn pearson(points: &[(f64, f64)]) -> f64 {
    let mean =
        |of: &dyn Fn(f64, f64) -> f64| points.iter().map(|(x, y)| of(*x, *y)).sum::<f64>() / to_f64(points.len());
    let (mean_x, mean_y) = (mean(&|x, _| x), mean(&|_, y| y));
    let spread = (mean(&|x, _| (x - mean_x).powi(2)) * mean(&|_, y| (y - mean_y).powi(2))).sqrt();
    if spread > 0.0 {
        mean(&|x, y| (x - mean_x) * (y - mean_y)) / spread
    } else {
        0.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn day(value: impl Fn(f64, u8) -> f64) -> Curve {
        let at = |step: u8| Some(value(2.0 - (f64::from(step) / 15.0).cos(), step));
        (0..96).map(at).collect()
    }

    #[test]
    fn correlation_ignores_the_cpu_of_rollouts_and_keeps_a_short_burst() {
        let load = day(|load, _| 100.0 * load);
        let cpu = day(|load, step| if step % 30 == 5 { 20.0 } else { 0.2 + load });
        assert!(correlation(&load, &cpu).unwrap() > 0.99);
        let burst = |noise: u8| day(move |_, step| f64::from(step % noise) + if step / 4 == 9 { 100.0 } else { 10.0 });
        assert!(correlation(&burst(3), &burst(5)).unwrap() > 0.99);
        assert!(correlation(&load, &burst(3)).unwrap() < 0.5);
        assert_eq!(correlation(&load[..FEWEST_STEPS - 1], &cpu), None);
    }

    #[test]
    fn only_a_smooth_curve_with_a_clear_swing_varies() {
        assert!(varies(&day(|load, _| load)));
        assert!(!varies(&day(|load, _| 50.0 + load)));
        assert!(!varies(&day(|_, step| f64::from(u32::from(step).pow(3) % 17))));
    }

    #[test]
    fn failed_scrape_of_one_pod_is_no_growth() {
        let sums = [100.0, 110.0, 60.0, 130.0, 140.0].map(Some);
        assert_eq!(growth(&sums), [None, Some(10.0), None, None, Some(10.0)]);
    }

    #[test]
    fn values_tell_a_counter_from_a_gauge_whatever_its_name() {
        assert!(is_counter("published", &day(|_, step| f64::from(step % 40))));
        assert!(!is_counter("sessions_total", &day(|load, _| load)));
    }
}
