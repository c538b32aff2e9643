//! Loads per-region statistics for monitors.

use crate::Timestamp as ApiTimestamp;
use crate::limits::MAX_LISTED_SLOWDOWNS;
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::{RegionState, Thresholds, view};
use hyperverge_control_core::differences::{Gap, RegionTimings, find_gaps};
use hyperverge_control_core::evaluation::MonitorWithRegions;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::latency::{Band, Slowdown};
use hyperverge_control_core::series::ChartPoint;
use hyperverge_control_core::time::{Micros, Timestamp};
use hyperverge_control_store::latency::{baselines, slowdowns};
use hyperverge_control_store::results::{self, CurrentResult};
use hyperverge_control_store::{StoreError, Tx, charts, damage, series};
use hyperverge_protocol::outcome::{Details, TlsFacts};
use hyperverge_protocol::wire;
use std::collections::BTreeMap;
use std::ops::Range;

/// The stored data for one monitor in one region.
#[derive(Default)]
struct RegionData<'a> {
    /// `None` if the region no longer checks the monitor.
    state: Option<RegionState>,
    totals: ChartPoint,
    baseline: Option<&'a Band>,
    slowdowns: &'a [Slowdown],
    latest_result: Option<&'a CurrentResult>,
}

impl RegionData<'_> {
    fn timings<'a>(&'a self, name: &'a str) -> RegionTimings<'a> {
        let successful_check = self.latest_result.filter(|check| check.duration().is_some());
        RegionTimings {
            name,
            totals: &self.totals,
            redirects: successful_check.map(|check| check.redirects),
            address: successful_check.and_then(|check| check.address.as_deref()),
        }
    }
}

pub(super) async fn load(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitors: &[&MonitorWithRegions],
    range: &Range<Timestamp>,
    now: Timestamp,
) -> Result<Vec<types::MonitorComparison>, StoreError> {
    let ids: Vec<MonitorId> = monitors.iter().map(|monitor| monitor.monitor_id).collect();
    let baselines = baselines::load_for_monitors(tx, organisation, ids.clone()).await?;
    let latest_results = results::load_current(tx, organisation, ids.clone()).await?;
    let slowdowns =
        slowdowns::list_overlapping(tx, organisation, ids, range, MAX_LISTED_SLOWDOWNS).await?;

    let mut items = Vec::new();
    for monitor in monitors {
        let monitor_id = monitor.monitor_id;
        let mut data_by_region: BTreeMap<String, RegionData<'_>> = BTreeMap::new();
        for monitor_region in &monitor.regions {
            let region_view =
                view(monitor_region, Thresholds::from_spec(&monitor.spec).stale_after, now);
            data_by_region.entry(region_view.region).or_default().state = Some(region_view.state);
        }

        for series in series::list_for_monitor(tx, organisation, monitor_id, None).await? {
            let key = (monitor_id, series.region_id);
            let data = data_by_region.entry(series.region.clone()).or_default();
            data.totals = charts::load_totals(tx, &series, range, now).await?;
            data.baseline = baselines.get(&series.id);
            data.slowdowns = slowdowns.get(&key).map_or(&[], Vec::as_slice);
            data.latest_result = latest_results.get(&key);
        }

        data_by_region.retain(|_, data| data.state.is_some() || data.totals.checks > 0);
        let timings: Vec<_> =
            data_by_region.iter().map(|(region, data)| data.timings(region)).collect();
        let gaps = find_gaps(&monitor.spec, &timings);
        let regions = data_by_region
            .into_iter()
            .zip(gaps)
            .map(|((region, data), gap)| region_stats(region, data, gap))
            .collect();
        items.push(types::MonitorComparison {
            monitor_id: monitor_id.as_uuid(),
            monitor: monitor.spec.name.clone(),
            regions,
        });
    }
    Ok(items)
}

fn region_stats(region: String, data: RegionData<'_>, gap: Option<Gap>) -> types::RegionStats {
    let RegionData { state, totals, baseline: band, slowdowns, latest_result } = data;
    let latest_state = latest_result.map(|check| check.latest_outcome().state);
    let details = latest_result.and_then(decode_details).unwrap_or_default();
    let checks = u64::from(totals.checks);
    let failed = u64::from(totals.failed);
    let median_ratio = totals
        .p50
        .zip(band)
        .map(|(p50, baseline)| p50.as_micros() as f64 / baseline.median.max(1) as f64);
    let latency_ratio = slowdowns
        .iter()
        .map(|slowdown| slowdown.factor)
        .reduce(f64::max)
        .or(median_ratio)
        .filter(|_| checks > failed);

    types::RegionStats {
        region,
        state: state.unwrap_or(RegionState::Unknown).into(),
        failing_unconfirmed: (state, latest_state)
            == (Some(RegionState::Up), Some(RegionState::Down)),
        checks,
        failed,
        // Round down, so that availability is never shown as 100% when a check has failed.
        availability: ((checks - failed) * 1_000_000)
            .checked_div(checks)
            .map(|ppm| ppm as f64 / 1e6),
        p50: totals.p50.map(micros_to_millis),
        p95: totals.p95.map(micros_to_millis),
        p99: totals.p99.map(micros_to_millis),
        phases: phases_from_micros(totals.phases),
        band: band.map(|baseline| types::LatencyBand {
            usual: micros_to_millis(Micros::from_micros(baseline.median)),
            limit: micros_to_millis(Micros::from_micros(baseline.limit)),
            phases: phases_from_micros(baseline.phase_medians()),
        }),
        change: latency_ratio.map(|ratio| (ratio * 100.0).round() / 100.0),
        slowdowns: slowdowns.iter().map(slowdown_response).collect(),
        checked_at: latest_result.map(|check| ApiTimestamp::from(check.started_us.to_millis())),
        address: latest_result.and_then(|check| check.address.clone()),
        gap: gap.map(gap_response),
        latest: latest_result.and_then(|check| latest_response(check, &details)),
        certificate: latest_result.and_then(|check| extract_certificate(check, details.tls)),
    }
}

fn gap_response(gap: Gap) -> types::RegionGap {
    let causes = gap.causes.iter().map(|excess| types::GapCause {
        cause: excess.cause.to_string(),
        extra: micros_to_millis(excess.extra),
    });
    types::RegionGap {
        causes: causes.collect(),
        label: gap.label(),
        extra: micros_to_millis(gap.extra),
        compared_with: gap.compared_with,
        summary: gap.summary,
    }
}

fn latest_response(check: &CurrentResult, details: &Details) -> Option<types::LatestResponse> {
    let non_empty = |version: &String| (!version.is_empty()).then(|| version.clone());
    let status = check.status.and_then(|status| u16::try_from(status).ok());
    let tls_version = details.tls.as_ref().and_then(|tls| non_empty(&tls.version));
    (status.is_some() || tls_version.is_some()).then(|| types::LatestResponse {
        status,
        redirects: status.map(|_| check.redirects),
        http_version: details.http.as_ref().and_then(|http| non_empty(&http.version)),
        tls_version,
    })
}

fn decode_details(check: &CurrentResult) -> Option<Details> {
    let details = damage::decode::<wire::Details>("details", check.details.as_deref()?)?;
    Some(Details::from_wire(&details))
}

fn slowdown_response(slowdown: &Slowdown) -> types::Slowdown {
    types::Slowdown {
        started_at: ApiTimestamp::from(slowdown.started_at),
        ended_at: slowdown.end.map(|(at, _)| ApiTimestamp::from(at)),
        ending: slowdown.end.map(|(_, ending)| ending.to_string()),
        phase: slowdown.phase.map(|phase| phase.to_string()),
        usual: micros_to_millis(slowdown.baseline),
        observed: micros_to_millis(slowdown.observed),
        summary: slowdown.summary(),
    }
}

fn extract_certificate(
    check: &CurrentResult,
    tls: Option<TlsFacts>,
) -> Option<types::SeenCertificate> {
    let expires_at = ApiTimestamp(check.certificate_expires_s?.saturating_mul(1_000));
    let tls = tls.unwrap_or_default();
    let [subject, issuer, fingerprint] =
        [tls.subject, tls.issuer, tls.fingerprint].map(|text| (!text.is_empty()).then_some(text));
    Some(types::SeenCertificate { subject, issuer, fingerprint, expires_at })
}

fn phases_from_micros(micros: [Option<Micros>; 5]) -> types::Phases {
    let [resolve, connect, tls, processing, transfer] =
        micros.map(|duration| duration.map(micros_to_millis));
    types::Phases { resolve, connect, tls, processing, transfer }
}

fn micros_to_millis(micros: Micros) -> f64 {
    micros.as_micros() as f64 / 1e3
}
