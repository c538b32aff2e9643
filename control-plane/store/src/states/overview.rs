//! Loads monitor verdicts and per-region states for display.

use super::{MonitorWithRegions, load_display_verdicts, load_monitors};
use crate::bulk_reads::deserialize_nullable_bytes;
use crate::results::{latest_checks_sql, max_due_time, to_phases};
use crate::{Row, StoreError, Tx, fetch_bulk_by_monitor, params};
use hyperverge_control_core::correlation::{
    CrossCheck, MonitorRegion, RegionState, RegionView, Scope, Thresholds, Verdict, VoteExclusion,
    unverified_regions, view,
};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::results::MAX_CLOCK_SKEW;
use hyperverge_control_core::time::{Micros, Timestamp, TimestampMicros};
use hyperverge_protocol::failure::FailureDetails;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Phases;
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::Arc;

/// A monitor's verdict and region states, as displayed to users.
#[derive(Debug, Clone)]
pub struct MonitorOverview {
    pub monitor_id: MonitorId,
    pub spec: Arc<MonitorSpec>,
    pub verdict: Verdict,
    /// How widespread the current failure is, or `None` if no region is failing.
    pub scope: Option<Scope>,
    /// When the current verdict took effect.
    pub since: Timestamp,
    /// The state of each region, sorted by name. Includes regions with no assigned agent.
    pub items: Vec<RegionItem>,
}

impl MonitorOverview {
    /// Returns `true` if the monitor is up although a region's latest check failed.
    pub fn is_failing_unconfirmed(&self) -> bool {
        self.spec.enabled
            && self.verdict == Verdict::Up
            && self.items.iter().any(|item| item.cross_check == Some(CrossCheck::Failed))
    }
}

/// A region's current state and latest result.
#[derive(Debug, Clone)]
pub struct RegionItem {
    pub region: String,
    pub state: RegionState,
    /// Set if the region is up, but hasn't passed a check since the current failure started.
    pub cross_check: Option<CrossCheck>,
    /// When the region entered this state, or `None` if that predates the stored results.
    pub since: Option<Timestamp>,
    /// When the latest check started.
    pub last_result_at: Option<Timestamp>,
    pub reason: Option<String>,
    pub message: Option<String>,
    /// Structured details of the failure, if the agent sent any.
    pub failure: Option<Box<FailureDetails>>,
    pub quorum_exclusion: Option<VoteExclusion>,
    /// Timing breakdown of the latest check.
    pub phases: Option<Phases>,
    /// The wire-encoded `Details` of the latest check.
    pub details: Option<Vec<u8>>,
}

/// Returns a monitor's verdict and region states, or `None` if the monitor does not exist.
pub async fn load_overview(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    now: Timestamp,
) -> Result<Option<MonitorOverview>, StoreError> {
    Ok(load_overviews(tx, organisation_id, &[monitor_id], now).await?.pop())
}

/// Returns an overview of each existing monitor in `monitor_ids`, ordered by ID.
///
/// The number of queries is constant, so callers should request a whole page at once.
pub async fn load_overviews(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
    now: Timestamp,
) -> Result<Vec<MonitorOverview>, StoreError> {
    let mut latest_results = load_latest_results(tx, organisation_id, monitor_ids).await?;
    let mut states = load_display_verdicts(tx, organisation_id, monitor_ids).await?;
    let monitors = load_monitors(tx, organisation_id, monitor_ids).await?;
    let starts = load_verdict_starts(tx, organisation_id, monitor_ids).await?;

    let overviews = monitors.into_iter().filter_map(|monitor| {
        let state = states.remove(&monitor.monitor_id)?;
        let items = build_region_items(&monitor, &mut latest_results, now);
        // A lagging monitor is displayed as unknown, which isn't its stored verdict.
        let start = starts.get(&monitor.monitor_id).filter(|_| state.verdict != Verdict::Unknown);
        Some(MonitorOverview {
            monitor_id: monitor.monitor_id,
            spec: monitor.spec,
            verdict: state.verdict,
            scope: state.scope,
            since: start
                .copied()
                .flatten()
                .filter(|at| *at <= now + MAX_CLOCK_SKEW)
                .unwrap_or(state.since),
            items,
        })
    });
    Ok(overviews.collect())
}

/// Returns when each monitor's stored verdict started according to its history, which includes
/// late results. The time is `None` if the history ends with a different verdict.
async fn load_verdict_starts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<BTreeMap<MonitorId, Option<Timestamp>>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT m.monitor_id, (SELECT MIN(v.since) FROM verdicts v
            WHERE v.organisation_id = $1 AND v.monitor_id = m.monitor_id
                AND v.since > (SELECT p.since FROM verdicts p
                    WHERE p.organisation_id = $1 AND p.monitor_id = m.monitor_id
                        AND p.verdict <> m.verdict ORDER BY p.since DESC LIMIT 1)) AS started_at
        FROM monitor_states m WHERE m.organisation_id = $1 AND m.monitor_id ", uuids "$2", "");
    let parse_row = |row: &Row| Ok((row.get("monitor_id")?, row.get("started_at")?));
    let rows = tx.fetch_as(sql, params![organisation_id, monitor_ids.to_vec()], parse_row).await?;
    Ok(rows.into_iter().collect())
}

fn build_region_items(
    monitor: &MonitorWithRegions,
    latest_results: &mut LatestResults,
    now: Timestamp,
) -> Vec<RegionItem> {
    let has_assignment = monitor.regions.iter().any(|entry| entry.assignment.is_some());
    let stale_after = Thresholds::from_spec(&monitor.spec).stale_after;
    let mut results_by_region = BTreeMap::new();
    for entry in monitor.regions.iter().filter(|entry| entry.assignment.is_some()) {
        let result =
            entry.region_id.and_then(|id| latest_results.remove(&(monitor.monitor_id, id)));
        let result = result.filter(|result| monitor.check_revisions().contains(&result.revision));
        results_by_region.extend(entry.region_id.zip(result));
    }

    let views = Vec::from_iter(monitor.regions.iter().map(|entry| view(entry, stale_after, now)));
    let checked_at = |entry: &MonitorRegion| {
        Some(results_by_region.get(&entry.region_id?)?.started_at.to_millis())
    };
    let unverified = unverified_regions(&monitor.regions, &views, &monitor.spec, checked_at, now);

    monitor
        .regions
        .iter()
        .zip(views)
        .map(|(entry, view)| {
            let RegionView { region, state, since, reason, message, failure, .. } = view;
            let latest_result = entry.region_id.and_then(|id| results_by_region.remove(&id));
            RegionItem {
                cross_check: unverified.get(&region).copied(),
                region,
                state,
                since,
                last_result_at: latest_result.as_ref().map(|result| result.started_at.to_millis()),
                reason,
                message,
                failure,
                // Having no assignments is normal for a new or paused monitor, so only report
                // revocations in that case.
                quorum_exclusion: entry
                    .vote_exclusion
                    .filter(|cause| has_assignment || *cause == VoteExclusion::Revoked),
                phases: latest_result.as_ref().map(|result| result.phases),
                details: latest_result.and_then(|result| result.details),
            }
        })
        .collect()
}

/// The latest results, keyed by monitor ID and region ID.
type LatestResults = BTreeMap<(MonitorId, RegionId), LatestResult>;

struct LatestResult {
    revision: i64,
    started_at: TimestampMicros,
    phases: Phases,
    details: Option<Vec<u8>>,
}

/// Returns the latest result from each of the monitors' regions.
async fn load_latest_results(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<LatestResults, StoreError> {
    let sql = latest_checks_sql!(tx, "c.revision, c.due_us + c.late_us,
            c.resolve_us, c.connect_us, c.tls_us, c.processing_us, c.transfer_us",
        bytes ["c.details"], uuids ["s.monitor_id", "s.region_id"], "series s", "TRUE",
        "s.organisation_id = $1");
    let until = max_due_time(tx).await?;
    let rows =
        fetch_bulk_by_monitor(tx, sql, params![organisation_id, until], monitor_ids.to_vec())
            .await?;
    let to_entry = |row: LatestRow| {
        let result = LatestResult {
            revision: row.revision,
            started_at: row.started_at,
            phases: to_phases([row.resolve, row.connect, row.tls, row.processing, row.transfer]),
            details: row.details,
        };
        ((row.monitor_id, row.region_id), result)
    };
    Ok(rows.into_iter().map(to_entry).collect())
}

/// A row read by [`load_latest_results`]. The field order must match the query's column order.
#[derive(Deserialize)]
struct LatestRow {
    revision: i64,
    started_at: TimestampMicros,
    resolve: Option<Micros>,
    connect: Option<Micros>,
    tls: Option<Micros>,
    processing: Option<Micros>,
    transfer: Option<Micros>,
    #[serde(deserialize_with = "deserialize_nullable_bytes")]
    details: Option<Vec<u8>>,
    monitor_id: MonitorId,
    region_id: RegionId,
}
