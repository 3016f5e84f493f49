//! Setups from public bug reports, on a real Prometheus. They are the situations of `make test-backends` that CI runs.
//!
//! One more report needs VictoriaMetrics (<https://github.com/VictoriaMetrics/VictoriaMetrics/issues/3522>), so only
//! `make test-backends` runs it, as `counted_twice::rates_of_ended_pods`.

use crate::suites::backends::store::Backend::{Otlp, RemoteWrite, Scrape};
use crate::suites::backends::{healthy, lost, zero};

/// <https://github.com/micrometer-metrics/micrometer/issues/3207>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r2_idle_pods_without_series_do_not_block_a_scale_down() {
    healthy::idle_pods_have_no_series(Scrape).await;
}

/// <https://github.com/kedacore/keda/issues/5487>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r2_series_that_only_replaced_pods_exported_do_not_block_a_scale_down() {
    healthy::replaced_pods_take_rare_series_along(Scrape).await;
}

/// <https://github.com/oliver006/redis_exporter/issues/472>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r2_series_that_vanish_when_a_redis_list_is_empty_do_not_block_a_scale_down() {
    healthy::lists_vanish_when_empty(Scrape).await;
}

/// <https://github.com/hipages/php-fpm_exporter/issues/160>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r2_saturated_pods_that_report_only_a_lost_backend_cause_no_scale_down() {
    lost::saturated_pods_report_only_a_lost_backend(Scrape).await;
}

/// <https://github.com/prometheus/prometheus/issues/10755>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r2_a_failed_pod_that_remains_a_scrape_target_does_not_block_a_scale_down() {
    healthy::failed_pod_stays_a_target(Scrape).await;
}

/// <https://github.com/prometheus/prometheus/issues/6333>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r2a_late_samples_from_remote_write_still_allow_a_scale_up() {
    healthy::gauge_is_late(RemoteWrite).await;
}

/// <https://github.com/prometheus-operator/prometheus-operator/issues/6432>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r10_per_pod_metric_accepts_label_names_with_dots() {
    healthy::utf8_names_per_pod(Otlp).await;
}

/// <https://github.com/oliver006/redis_exporter/issues/472>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r25_an_empty_queue_scales_to_zero_after_its_exporter_was_replaced() {
    zero::exporter_of_an_empty_queue_is_replaced(Scrape).await;
}

/// <https://github.com/deckhouse/deckhouse/pull/4395>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r25_query_with_or_vector_zero_can_scale_the_target_to_zero() {
    zero::or_vector_zero(Scrape).await;
}

/// <https://github.com/kedacore/keda/issues/7475>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r25_an_infinite_metric_value_keeps_the_target_awake() {
    zero::infinity_is_work(Scrape).await;
}

/// <https://github.com/prometheus-operator/prometheus-operator/issues/3965>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r2_unready_pods_that_are_still_scraped_keep_their_replicas_across_restarts_of_the_operator() {
    lost::all_pods_are_unready(Scrape).await;
}

/// <https://github.com/prometheus/prometheus/issues/18635>
#[tokio::test]
#[ignore = "needs Prometheus 3: make test-extended"]
async fn r1_probes_work_with_type_and_unit_labels() {
    healthy::series_have_a_type_label(Scrape).await;
}
