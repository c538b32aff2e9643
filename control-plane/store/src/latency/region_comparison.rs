//! Finds monitors that behave differently across regions, and loads each region's current state.

use super::{baselines, slowdowns};
use crate::{Row, StoreError, Tx, params, results, states};
use hyperverge_control_core::correlation::{MonitorRegion, Thresholds, own_view};
use hyperverge_control_core::differences::{
    BaselineDelay, Breakdown, CheckTimings, ComparedMonitor, ComparedRegion, MIN_OUTLIER_DELAY,
    attributable_requests,
};
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::latency::ObservedCertificate;
use hyperverge_control_core::time::{Micros, TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Phases;
use std::collections::BTreeMap;
use std::ops::Range;

/// Returns up to `limit` monitors that are failing in some regions, are slow, or have different
/// content, certificates or baselines across regions.
pub async fn find_divergent_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    limit: i64,
) -> Result<Vec<MonitorId>, StoreError> {
    const SQL: &str = "SELECT monitor_id FROM (
            SELECT monitor_id, 0 AS place FROM monitor_states
                WHERE organisation_id = $1 AND scope IN ('local', 'regional')
            UNION ALL SELECT monitor_id, 1 FROM slowdowns
                WHERE organisation_id = $1 AND resolved_at IS NULL
            UNION ALL SELECT r.monitor_id, 2 FROM region_states r JOIN monitor_states m
                    ON m.organisation_id = r.organisation_id AND m.monitor_id = r.monitor_id
                WHERE r.organisation_id = $1 AND r.state IN ('down', 'degraded')
                    AND (m.scope IS NULL OR (m.verdict <> 'down' AND r.state = 'down'))
            UNION ALL SELECT monitor_id, 2 FROM comparisons
                WHERE organisation_id = $1 AND difference IS NOT NULL
            UNION ALL SELECT s.monitor_id, 3 FROM series s JOIN bands b ON b.series = s.id
                WHERE s.organisation_id = $1 GROUP BY s.monitor_id
                HAVING MIN(b.certificate_expires_s) < MAX(b.certificate_expires_s)
            UNION ALL SELECT s.monitor_id, 3 FROM bands b CROSS JOIN series s
                WHERE b.delay_us >= $3 AND s.id = b.series AND s.organisation_id = $1
                    AND b.delay_us - $3 >= (SELECT MIN(o.delay_us)
                        FROM series p JOIN bands o ON o.series = p.id
                        WHERE p.organisation_id = $1 AND p.monitor_id = s.monitor_id)
        ) AS found GROUP BY monitor_id ORDER BY MIN(place), monitor_id LIMIT $2";
    let values = params![organisation_id, limit, MIN_OUTLIER_DELAY];
    tx.fetch_as(SQL, values, |row| row.get("monitor_id")).await
}

/// Ranks the monitors that had an incident or slowdown in `range`, as known at time `as_of`.
///
/// The rank is 0 if the problem was ongoing at that time, and 1 if it had resolved.
pub async fn rank_affected_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    range: &Range<Timestamp>,
    as_of: Timestamp,
) -> Result<BTreeMap<MonitorId, u8>, StoreError> {
    const SELECT_SLOWDOWNS: &str = "SELECT monitor_id, MAX(COALESCE(resolved_at, $4)) AS until_at
        FROM slowdowns WHERE organisation_id = $1 AND started_at < $3 AND opened_at < $4
            AND (resolved_at IS NULL OR resolved_at >= $4 OR ended_at > $2)
        GROUP BY monitor_id";
    const SELECT_INCIDENTS: &str = "SELECT subject_id, MAX(COALESCE(resolved_at, $4)) AS until_at
        FROM incidents WHERE organisation_id = $1 AND subject_kind = 'monitor'
            AND started_at < $3 AND opened_at < $4 AND (resolved_at IS NULL OR resolved_at > $2)
        GROUP BY subject_id";

    let values = params![organisation_id, range.start, range.end, as_of];
    let mut ranks: BTreeMap<MonitorId, u8> = BTreeMap::new();
    let mut update_rank = |id: MonitorId, ended_at: Timestamp| {
        let rank = ranks.entry(id).or_insert(1);
        *rank = (*rank).min(u8::from(ended_at < as_of));
    };

    for row in &tx.fetch_all(SELECT_SLOWDOWNS, values.clone()).await? {
        update_rank(row.get("monitor_id")?, row.get("until_at")?);
    }
    for row in &tx.fetch_all(SELECT_INCIDENTS, values).await? {
        update_rank(row.parse("subject_id")?, row.get("until_at")?);
    }
    Ok(ranks)
}

/// Loads the given monitors with the regions that can check them, skipping disabled monitors.
pub async fn load_monitors(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    ids: &[MonitorId],
    now: Timestamp,
) -> Result<Vec<ComparedMonitor>, StoreError> {
    if ids.is_empty() {
        return Ok(Vec::new());
    }

    let monitors = states::load_monitors(tx, organisation_id, ids).await?;
    let mut latest_results = results::load_current(tx, organisation_id, ids.to_vec()).await?;
    let ongoing_range = Timestamp::MAX - TimeDelta::MILLISECOND..Timestamp::MAX;
    let mut open_slowdowns =
        slowdowns::list_overlapping(tx, organisation_id, ids.to_vec(), &ongoing_range, 1).await?;
    let baselines = load_baseline_summaries(tx, organisation_id, ids).await?;

    let enabled_monitors = monitors.into_iter().filter(|monitor| monitor.spec.enabled);
    let compared_monitors = enabled_monitors.map(|monitor| {
        let id = monitor.monitor_id;
        let spec = &monitor.spec;
        let to_compared_region = |monitor_region: &MonitorRegion| {
            let key = (id, monitor_region.region_id?);
            let status = own_view(monitor_region, Thresholds::from_spec(spec).stale_after, now);
            let baseline = baselines.get(&key).copied().unwrap_or_default();
            let check = latest_results.remove(&key);
            let slowdown = open_slowdowns.remove(&key);
            let duration = check.as_ref().and_then(results::CurrentResult::duration);
            (monitor_region.vote_exclusion.is_none() || slowdown.is_some()).then(|| {
                ComparedRegion {
                    id: key.1,
                    name: status.region,
                    state: status.state,
                    since: status.since.unwrap_or(now),
                    reason: status.reason,
                    message: status.message,
                    failure: status.failure,
                    checked_at: check.as_ref().map_or(now, |check| check.started_us.to_millis()),
                    latest_outcome: check.as_ref().map(results::CurrentResult::latest_outcome),
                    latest_timings: check.as_ref().and_then(|check| check_timings(spec, check)),
                    address: check.and_then(|check| check.address),
                    slowdown: slowdown.and_then(|mut ongoing| ongoing.pop()),
                    is_above_baseline: duration
                        .zip(baseline.limit)
                        .map(|(duration, limit)| duration > limit),
                    certificate: baseline.certificate,
                    mismatch: monitor_region.mismatch.clone(),
                    baseline_delay: baseline.delay,
                }
            })
        };

        ComparedMonitor {
            id,
            name: spec.name.clone(),
            labels: spec.labels.clone(),
            interval: TimeDelta::from_std(spec.interval.0),
            regions: monitor.regions.iter().filter_map(to_compared_region).collect(),
        }
    });
    Ok(compared_monitors.collect())
}

fn check_timings(spec: &MonitorSpec, check: &results::CurrentResult) -> Option<CheckTimings> {
    let requests = attributable_requests(spec)? + i64::from(check.redirects);
    let Phases { resolve, connect, tls, processing, transfer } = check.phases;
    let phases = [resolve, connect, tls, processing, transfer]
        .map(|phase| phase.map(|duration| Micros::from_micros(duration.as_micros() as i64)));
    let has_succeeded = check.duration().is_some();
    has_succeeded.then(|| CheckTimings { breakdown: Breakdown::from_phases(phases), requests })
}

/// The parts of a series' baseline that can be read without decoding its detector.
#[derive(Clone, Copy, Default)]
struct BaselineSummary {
    /// The upper bound for normal response times.
    limit: Option<Micros>,
    certificate: Option<ObservedCertificate>,
    delay: Option<BaselineDelay>,
}

async fn load_baseline_summaries(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    ids: &[MonitorId],
) -> Result<BTreeMap<(MonitorId, RegionId), BaselineSummary>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT s.monitor_id, s.region_id, b.*
        FROM monitors m JOIN series s ON s.organisation_id = m.organisation_id AND s.monitor_id = m.id
            JOIN bands b ON b.series = s.id AND b.target_revision = m.target_revision
        WHERE m.organisation_id = $1 AND m.id ", uuids "$2", "");
    let parse_row = |row: &Row| {
        let key = (row.get("monitor_id")?, row.get("region_id")?);
        let delay: Option<Micros> = row.get("delay_us")?;
        let since: Option<Timestamp> = row.get("delay_since")?;
        let summary = BaselineSummary {
            limit: row.get("limit_us")?,
            certificate: baselines::certificate_from_row(row)?,
            delay: delay.zip(since).map(|(delay, since)| BaselineDelay { delay, since }),
        };
        Ok((key, summary))
    };
    tx.fetch_all(sql, params![organisation_id, ids.to_vec()]).await?.iter().map(parse_row).collect()
}
