//! What people see of monitors: the verdict, and the present state of each region.

use super::{WatchedMonitor, shown_verdicts, watched};
use crate::params;
use crate::{Row, StoreError, Tx};
use hyperverge_control_core::correlation::{
    NoVote, RegionState, RegionView, Scope, Thresholds, Verdict, view,
};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::{Micros, Timestamp, TimestampMicros};
use hyperverge_protocol::failure::{FailureDetails};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Phases;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

/// A monitor as people see it.
#[derive(Debug, Clone)]
pub struct MonitorRegions {
    pub monitor_id: MonitorId,
    pub spec: Arc<MonitorSpec>,
    pub verdict: Verdict,
    /// `None` while nothing fails.
    pub scope: Option<Scope>,
    /// Since when the verdict holds.
    pub since: Timestamp,
    /// One item for each region, by name, also if no agent checks there.
    pub items: Vec<RegionItem>,
}

/// The present state of a region, with its newest result.
#[derive(Debug, Clone)]
pub struct RegionItem {
    pub region: String,
    pub state: RegionState,
    /// `None` if it began before the stored results.
    pub since: Option<Timestamp>,
    /// When the newest check started.
    pub last_result_at: Option<Timestamp>,
    pub reason: Option<String>,
    pub message: Option<String>,
    /// The details behind `message`, if the agent sent any.
    pub failure: Option<Box<FailureDetails>>,
    pub no_vote: Option<NoVote>,
    /// Of the newest check.
    pub phases: Option<Phases>,
    /// Wire `Details` of the newest check, encoded.
    pub details: Option<Vec<u8>>,
}

/// One monitor; `None` if it does not exist.
pub async fn monitor_regions(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    now: Timestamp,
) -> Result<Option<MonitorRegions>, StoreError> {
    Ok(overview(tx, organisation_id, &[monitor_id], now).await?.pop())
}

/// These monitors, in the order of their ids, without those that do not exist. The number of
/// queries does not depend on the number of monitors, so request a whole page at once.
pub async fn overview(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
    now: Timestamp,
) -> Result<Vec<MonitorRegions>, StoreError> {
    let mut newest = newest_results(tx, organisation_id, monitor_ids).await?;
    let mut states = shown_verdicts(tx, organisation_id, monitor_ids).await?;
    let monitors = watched(tx, organisation_id, monitor_ids).await?;
    let seen = monitors.into_iter().filter_map(|monitor| {
        let state = states.remove(&monitor.monitor_id)?;
        let items = items(&monitor, &mut newest, now);
        Some(MonitorRegions {
            monitor_id: monitor.monitor_id,
            spec: monitor.spec,
            verdict: state.verdict,
            scope: state.scope,
            since: state.since,
            items,
        })
    });
    Ok(seen.collect())
}

fn items(monitor: &WatchedMonitor, newest: &mut NewestResults, now: Timestamp) -> Vec<RegionItem> {
    let is_checked = monitor.seats.iter().any(|seat| seat.held.is_some());
    let stale_after_ms = Thresholds::of(&monitor.spec).stale_after_ms;
    monitor
        .seats
        .iter()
        .map(|seat| {
            let RegionView { region, region_id, state, since, reason, message, failure } =
                view(seat, stale_after_ms, now);
            let last = region_id.and_then(|id| {
                newest.remove(&(monitor.monitor_id, id, seat.held.as_ref()?.revision))
            });
            RegionItem {
                region,
                state,
                since,
                last_result_at: last.as_ref().map(|last| last.started_us.to_millis()),
                reason,
                message,
                failure,
                // A new monitor waits for its assignments, and a paused one has none.
                no_vote: seat.no_vote.filter(|why| is_checked || *why == NoVote::Revoked),
                phases: last.as_ref().map(|last| last.phases),
                details: last.and_then(|last| last.details),
            }
        })
        .collect()
}

/// By monitor, region and revision.
type NewestResults = BTreeMap<(MonitorId, RegionId, i64), NewestResult>;

struct NewestResult {
    started_us: TimestampMicros,
    phases: Phases,
    details: Option<Vec<u8>>,
}

/// The newest result of each region.
async fn newest_results(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<NewestResults, StoreError> {
    let sql = crate::among!(tx, "SELECT s.monitor_id, s.region_id, c.revision,
            c.due_us + c.late_us AS started_us, c.details, c.resolve_us, c.connect_us, c.tls_us,
            c.processing_us, c.transfer_us
        FROM series s CROSS JOIN checks c
        WHERE c.series = s.id AND c.burst_index >= 0 AND c.due_us = (SELECT n.due_us FROM checks n
                WHERE n.series = s.id AND n.burst_index >= 0 ORDER BY n.due_us DESC LIMIT 1)
            AND s.organisation_id = $1 AND s.monitor_id ", uuids "$2",
        " ORDER BY c.burst_index");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids.to_vec()]).await?;
    rows.iter()
        .map(|row| {
            let result = NewestResult {
                started_us: row.get("started_us")?,
                phases: phases(row)?,
                details: row.get("details")?,
            };
            Ok(((row.get("monitor_id")?, row.get("region_id")?, row.get("revision")?), result))
        })
        .collect()
}

/// Reads the five phase columns.
pub(crate) fn phases(row: &Row) -> Result<Phases, StoreError> {
    let phase = |column| Ok::<_, StoreError>(row.get::<Option<Micros>>(column)?.map(micros));
    Ok(Phases {
        resolve: phase("resolve_us")?,
        connect: phase("connect_us")?,
        tls: phase("tls_us")?,
        processing: phase("processing_us")?,
        transfer: phase("transfer_us")?,
    })
}

fn micros(us: Micros) -> Duration {
    Duration::from_micros(us.as_micros().max(0).unsigned_abs())
}
