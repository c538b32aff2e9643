//! Loads per-region statistics for monitors.

use crate::Timestamp as ApiTimestamp;
use crate::limits::LISTED_SLOWDOWNS;
use hyperverge_api_types as types;
use hyperverge_control_core::correlation::{RegionState, Thresholds, view};
use hyperverge_control_core::evaluation::MonitorWithRegions;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::latency::{Band, Slowdown};
use hyperverge_control_core::series::ChartPoint;
use hyperverge_control_core::time::{Micros, Timestamp};
use hyperverge_control_store::latency::{bands, slowdowns};
use hyperverge_control_store::results::{self, CurrentResult};
use hyperverge_control_store::{StoreError, Tx, charts, series};
use hyperverge_protocol::outcome::Details;
use hyperverge_protocol::wire;
use prost::Message;
use std::collections::BTreeMap;
use std::ops::Range;

/// The stored data for one monitor in one region.
#[derive(Default)]
struct Cell<'a> {
    /// `None` if the region no longer checks the monitor.
    state: Option<RegionState>,
    totals: ChartPoint,
    band: Option<&'a Band>,
    slowdowns: &'a [Slowdown],
    newest: Option<&'a CurrentResult>,
}

pub(super) async fn read(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitors: &[&MonitorWithRegions],
    range: &Range<Timestamp>,
    now: Timestamp,
) -> Result<Vec<types::MonitorComparison>, StoreError> {
    let ids: Vec<MonitorId> = monitors.iter().map(|monitor| monitor.monitor_id).collect();
    let bands = bands::load_for_monitors(tx, organisation, ids.clone()).await?;
    let newest = results::load_current(tx, organisation, ids.clone()).await?;
    let slowdowns = slowdowns::list_overlapping(tx, organisation, ids, range, LISTED_SLOWDOWNS).await?;

    let mut items = Vec::new();
    for monitor in monitors {
        let monitor_id = monitor.monitor_id;
        let mut cells: BTreeMap<String, Cell<'_>> = BTreeMap::new();
        for seat in &monitor.regions {
            let seen = view(seat, Thresholds::from_spec(&monitor.spec).stale_after, now);
            cells.entry(seen.region).or_default().state = Some(seen.state);
        }

        for series in series::list_for_monitor(tx, organisation, monitor_id, None).await? {
            let place = (monitor_id, series.region_id);
            let cell = cells.entry(series.region.clone()).or_default();
            cell.totals = charts::load_totals(tx, &series, range, now).await?;
            cell.band = bands.get(&series.id);
            cell.slowdowns = slowdowns.get(&place).map_or(&[], Vec::as_slice);
            cell.newest = newest.get(&place);
        }

        cells.retain(|_, cell| cell.state.is_some() || cell.totals.checks > 0);
        let regions = cells.into_iter().map(|(region, cell)| figures(region, cell)).collect();
        items.push(types::MonitorComparison {
            monitor_id: monitor_id.as_uuid(),
            monitor: monitor.spec.name.clone(),
            regions,
        });
    }
    Ok(items)
}

fn figures(region: String, cell: Cell<'_>) -> types::RegionFigures {
    let Cell { state, totals, band, slowdowns, newest } = cell;
    let (checks, failed) = (u64::from(totals.checks), u64::from(totals.failed));
    let change =
        totals.p50.zip(band).map(|(p50, band)| p50.as_micros() as f64 / band.median.max(1) as f64);
    let change = slowdowns
        .iter()
        .map(|it| it.factor)
        .reduce(f64::max)
        .or(change)
        .filter(|_| checks > failed);

    types::RegionFigures {
        region,
        state: state.unwrap_or(RegionState::Unknown).into(),
        checks,
        failed,
        // Round down, so that availability is never shown as 100% when a check has failed.
        availability: ((checks - failed) * 1_000_000).checked_div(checks).map(|it| it as f64 / 1e6),
        p50: totals.p50.map(millis),
        p95: totals.p95.map(millis),
        p99: totals.p99.map(millis),
        phases: phases(totals.phases),
        band: band.map(|band| types::LatencyBand {
            usual: millis(Micros::from_micros(band.median)),
            limit: millis(Micros::from_micros(band.limit)),
            phases: phases(std::array::from_fn(|at| {
                band.phases.get(at).copied().filter(|us| *us > 0).map(Micros::from_micros)
            })),
        }),
        change: change.map(|change| (change * 100.0).round() / 100.0),
        slowdowns: slowdowns.iter().map(slowdown).collect(),
        checked_at: newest.map(|check| ApiTimestamp::from(check.started_us.to_millis())),
        address: newest.and_then(|check| check.address.clone()),
        certificate: newest.and_then(certificate),
    }
}

fn slowdown(slowdown: &Slowdown) -> types::Slowdown {
    types::Slowdown {
        started_at: ApiTimestamp::from(slowdown.started_at),
        ended_at: slowdown.end.map(|(at, _)| ApiTimestamp::from(at)),
        ending: slowdown.end.map(|(_, ending)| ending.to_string()),
        phase: slowdown.phase.map(|phase| phase.to_string()),
        usual: millis(slowdown.baseline),
        observed: millis(slowdown.observed),
        summary: slowdown.summary(),
    }
}

fn certificate(check: &CurrentResult) -> Option<types::SeenCertificate> {
    let expires_at = ApiTimestamp(check.certificate_expires_s?.saturating_mul(1_000));
    let details = check.details.as_deref().and_then(|bytes| wire::Details::decode(bytes).ok());
    let tls = details.and_then(|details| Details::from_wire(&details).tls).unwrap_or_default();
    let [subject, issuer, fingerprint] =
        [tls.subject, tls.issuer, tls.fingerprint].map(|text| (!text.is_empty()).then_some(text));
    Some(types::SeenCertificate { subject, issuer, fingerprint, expires_at })
}

fn phases(us: [Option<Micros>; 5]) -> types::Phases {
    let [resolve, connect, tls, processing, transfer] = us.map(|us| us.map(millis));
    types::Phases { resolve, connect, tls, processing, transfer }
}

fn millis(us: Micros) -> f64 {
    us.as_micros() as f64 / 1e3
}
