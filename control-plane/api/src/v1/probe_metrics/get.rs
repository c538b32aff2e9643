//! `GET /metrics/probes`: exports the latest check results in the `blackbox_exporter` format.

use super::scraper::Scraper;
use crate::limits::{MAX_CONCURRENT_SCRAPES, SCRAPE_BATCH_SIZE};
use crate::{Api, Problem};
use axum::body::Body;
use axum::extract::State;
use axum::response::{IntoResponse, Response};
use futures_util::{StreamExt, stream};
use http::header::{CACHE_CONTROL, CONTENT_TYPE};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::probe_metrics::{
    Gauge, LatestProbeResult, ProbeSample, encode_samples,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::monitors::{self, Monitor};
use hyperverge_control_store::results::{self, CurrentResult};
use hyperverge_control_store::{damage, states};
use hyperverge_protocol::outcome::Details;
use hyperverge_protocol::wire;
use std::convert::Infallible;
use std::time::Duration;
use tokio::sync::Semaphore;

/// Limits the number of concurrent scrapes. Additional scrapes wait for a permit.
static SCRAPE_PERMITS: Semaphore = Semaphore::const_new(MAX_CONCURRENT_SCRAPES);

/// Returns Prometheus metrics for each monitor's latest result in each region, using the same
/// metric names as `blackbox_exporter`. Regions without a recent result are omitted. Additional
/// series expose monitor labels and SLOs.
///
/// Prometheus can authenticate with an API token, or with an email address and password using HTTP
/// basic authentication.
#[utoipa::path(get, path = "/metrics/probes", tag = "monitors", operation_id = "get_probe_metrics",
    responses((status = 200, body = String, content_type = "text/plain")))]
pub(super) async fn get(
    State(api): State<Api>,
    Scraper(organisation): Scraper,
) -> Result<Response, Problem> {
    let permit = SCRAPE_PERMITS.acquire().await.map_err(Problem::internal)?;
    let (samples, gauges) = collect_metrics(&api, organisation).await?;
    let chunks =
        stream::iter(encode_samples(samples).chain(gauges.into_iter().map(|gauge| gauge.text)))
            .map(move |chunk| {
                // Hold the permit until the response has been fully sent or cancelled.
                let _permit = &permit;
                Ok::<_, Infallible>(chunk)
            });
    let headers = [
        (CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8"),
        // Disable caching, because computing an ETag would require buffering the whole response.
        (CACHE_CONTROL, "no-store"),
    ];
    Ok((headers, Body::from_stream(chunks)).into_response())
}

async fn collect_metrics(
    api: &Api,
    organisation: OrganisationId,
) -> Result<(Vec<ProbeSample>, Vec<Gauge>), Problem> {
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let mut samples = Vec::new();
    let mut cursor = String::new();
    let mut info = Gauge::new(
        "probe_monitor_info",
        "1 for each unpaused `monitor`, with its `kind` and labels.",
    );

    loop {
        let page = monitors::list_page(&mut tx, organisation, &cursor, SCRAPE_BATCH_SIZE).await?;
        let Some(last_monitor) = page.last() else { break };
        cursor.clone_from(&last_monitor.spec.name);
        let ids: Vec<MonitorId> = page.iter().map(|monitor| monitor.id).collect();
        let mut recent_checks_by_monitor =
            states::load_recent_checks(&mut tx, organisation, &ids).await?;
        let results = results::load_current(&mut tx, organisation, ids).await?;

        for monitor in page.iter().filter(|monitor| monitor.spec.enabled) {
            let base_labels =
                [("monitor", &*monitor.spec.name), ("kind", monitor.spec.kind.as_str())];
            info.add_info(&base_labels, &monitor.spec.labels);
            let regions =
                results.range((monitor.id, RegionId::nil())..=(monitor.id, RegionId::max()));
            let recent_checks = recent_checks_by_monitor.remove(&monitor.id).unwrap_or_default();
            let age_ms = u64::try_from((now - monitor.created_at).as_millis()).unwrap_or(0);
            let elapsed_intervals = u128::from(age_ms) / monitor.spec.interval.0.as_millis().max(1);
            let elapsed_intervals = u32::try_from(elapsed_intervals).unwrap_or(u32::MAX);
            let policy = &monitor.spec.policy;
            samples.extend(regions.filter_map(|((_, region_id), result)| {
                let compute_ratio = |_| {
                    recent_checks.success_ratio(*region_id, policy.fail_after, elapsed_intervals)
                };
                let success_ratio = policy.failure_rate.0.map(compute_ratio);
                result_to_metrics(monitor, result, success_ratio, now)
            }));
        }
    }

    let mut gauges = super::objectives::collect_gauges(&mut tx, organisation, now).await?;
    gauges.push(info);
    Ok((samples, gauges))
}

/// Converts a check result to metric values. Returns `None` if the result is stale.
fn result_to_metrics(
    monitor: &Monitor,
    result: &CurrentResult,
    success_ratio: Option<f64>,
    now: Timestamp,
) -> Option<ProbeSample> {
    let age = now.saturating_since(result.started_us.to_millis());
    if u128::try_from(age.as_millis()).unwrap_or(0) > monitor.spec.stale_after().as_millis().into()
    {
        return None;
    }

    let duration_us =
        result.ended_us.saturating_since(result.started_us).as_micros().max(0).unsigned_abs();
    let details = result
        .details
        .as_deref()
        .and_then(|bytes| damage::decode::<wire::Details>("details", bytes));
    let latest_result = LatestProbeResult {
        kind: monitor.spec.kind,
        outcome: result.outcome,
        duration: Duration::from_micros(duration_us),
        phases: result.phases,
        address: result.address.as_deref().and_then(|address| address.parse().ok()),
        status: result.status,
        success_ratio,
        certificate_expires_s: result.certificate_expires_s,
        details: details.as_ref().map(Details::from_wire),
    };
    ProbeSample::new(&monitor.spec.name, &result.region, latest_result)
}
