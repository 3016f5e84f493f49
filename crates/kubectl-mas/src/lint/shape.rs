//! Finds whether a query has a series for each pod of the target, or one for all (R45).

use anyhow::Result;
use autoscaler_promql::archive::Archive;
use autoscaler_promql::checks::{KnownPods, SeriesLabels, Supplier};
use autoscaler_promql::mistakes::SeriesShape;
use autoscaler_promql::{PodNames, When};
use jiff::{SignedDuration, Timestamp};

use crate::metric::Metric;
use crate::prometheus::to_error;

pub(super) async fn find(
    archive: &Archive,
    namespace: &str,
    metric: &Metric,
    names: Option<&PodNames>,
) -> Result<SeriesShape> {
    let pods = KnownPods {
        names,
        ..KnownPods::default()
    };
    let leaves = metric.leaves();
    let (mut single, mut foreign) = (0, 0);
    for leaf in &leaves {
        let text = format!("topk(64, {})", leaf.instant(SignedDuration::ZERO));
        let response = archive
            .ask(&text, namespace, When::At(Timestamp::now()))
            .await
            .map_err(to_error)?;
        let series: Vec<SeriesLabels<'_>> = response.series.iter().map(|it| it.labels.pairs().collect()).collect();
        match pods.supplier(&series) {
            Supplier::Own => return Ok(SeriesShape::OfEachPod),
            Supplier::Other => foreign += 1,
            Supplier::Unknown => {}
        }
        // Without the pod names, the series may be that of the target's only pod.
        if let [one] = response.series.as_slice()
            && (names.is_some() || one.labels.get("pod").is_none())
        {
            single += 1;
        }
    }
    Ok(if single > 0 && single == leaves.len() {
        SeriesShape::OneForAll
    } else if foreign > 0 && foreign == leaves.len() {
        SeriesShape::OfOtherPods
    } else {
        SeriesShape::Unknown
    })
}
