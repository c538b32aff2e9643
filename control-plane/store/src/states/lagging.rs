//! Measures how far results are lagging, and finds monitors that are stored as `up` but have no
//! recent results.
//!
//! A background task normally changes these monitors to `unknown`, but it also falls behind under
//! overload. Code that displays a monitor's status must therefore check for lag here.

use super::unconfirmed::find_unconfirmed_failures;
use super::{MonitorState, load_verdicts};
use crate::limits::MAX_LAG;
use crate::monitors::Monitor;
use crate::{Row, StoreError, Tx, params, presence};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::liveness::listening_since;
use hyperverge_control_core::overload::STALE_RESULT_THRESHOLD;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::collections::BTreeMap;

/// Returns how far the slowest online agent's results are lagging. Pass `None` to include all
/// organisations.
///
/// Agents with late heartbeats are included, because a slow database delays heartbeats as well as
/// results.
pub async fn max_result_lag(
    tx: &mut Tx,
    organisation_id: Option<OrganisationId>,
    now: Timestamp,
) -> Result<TimeDelta, StoreError> {
    const SQL: &str = "SELECT MIN(complete_through) AS through FROM agents
        WHERE ($1 OR organisation_id = $2) AND state = 'enrolled' AND lost_at IS NULL AND last_heartbeat_at > $3";
    let all_organisations = organisation_id.is_none();
    let id = organisation_id.unwrap_or_default();
    let row = tx.fetch_optional(SQL, params![all_organisations, id, now - MAX_LAG]).await?;
    let watermark: Option<Timestamp> = row.map_or(Ok(None), |row| row.get("through"))?;
    Ok(watermark.map_or(TimeDelta::ZERO, |watermark| (now - watermark).max(TimeDelta::ZERO)))
}

/// Monitors whose results are stale: every assigned agent is behind by at least three check
/// intervals or [`STALE_RESULT_THRESHOLD`], whichever is longer.
#[derive(Debug, Default)]
pub struct LaggingMonitors {
    /// When each monitor started lagging, keyed by monitor ID.
    lagging_since: BTreeMap<MonitorId, Timestamp>,
}

macro_rules! lagging_monitors_sql {
    ($id_filter:literal) => {
        concat!(
            "SELECT * FROM (SELECT a.monitor_id, MAX(COALESCE(g.complete_through, a.assigned_at)
                + CASE WHEN 3 * a.interval_ms > $3 THEN 3 * a.interval_ms ELSE $3 END) AS since
            FROM assignments a CROSS JOIN agents g
            WHERE a.organisation_id = $1 AND a.ended_at IS NULL AND g.organisation_id = $1 AND g.id = a.agent_id",
            $id_filter,
            " GROUP BY a.monitor_id) AS newest WHERE since < $2"
        )
    };
}

impl LaggingMonitors {
    /// Finds the lagging monitors among `monitor_ids`, or among all monitors if it is `None`.
    ///
    /// This needs only one cheap query when no agent is lagging.
    pub async fn load(
        tx: &mut Tx,
        organisation_id: OrganisationId,
        monitor_ids: Option<&[MonitorId]>,
    ) -> Result<Self, StoreError> {
        let now = tx.now().await?;
        if max_result_lag(tx, Some(organisation_id), now).await? <= STALE_RESULT_THRESHOLD {
            return Ok(Self::default());
        }

        let mut values = params![organisation_id, now, STALE_RESULT_THRESHOLD];
        values.extend(monitor_ids.map(|ids| ids.to_vec().into()));
        let sql = match (monitor_ids, tx.dialect()) {
            (None, _) => lagging_monitors_sql!(""),
            (_, crate::Dialect::Postgres) => lagging_monitors_sql!(" AND a.monitor_id = ANY($4)"),
            _ => lagging_monitors_sql!(
                " AND a.monitor_id IN (SELECT unhex(value) FROM json_each($4))"
            ),
        };
        let parse_row = |row: &Row| Ok((row.get("monitor_id")?, row.get("since")?));
        Ok(Self { lagging_since: tx.fetch_as(sql, values, parse_row).await?.into_iter().collect() })
    }

    pub fn is_empty(&self) -> bool {
        self.lagging_since.is_empty()
    }

    pub(super) fn monitor_ids(&self) -> Vec<MonitorId> {
        self.lagging_since.keys().copied().collect()
    }

    /// Returns the verdict to display and its start time. A stored `up` becomes `unknown` if the
    /// monitor is lagging.
    pub fn display_verdict(
        &self,
        monitor_id: MonitorId,
        verdict: Verdict,
        since: Timestamp,
    ) -> (Verdict, Timestamp) {
        match self.lagging_since.get(&monitor_id) {
            Some(lag_start) if verdict == Verdict::Up => (Verdict::Unknown, since.max(*lag_start)),
            _ => (verdict, since),
        }
    }
}

/// Like [`load_verdicts()`], but adjusted for result lag so that the verdicts can be shown to
/// users.
pub async fn load_display_verdicts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<BTreeMap<MonitorId, MonitorState>, StoreError> {
    let lagging_monitors = LaggingMonitors::load(tx, organisation_id, Some(monitor_ids)).await?;
    let mut states = load_verdicts(tx, organisation_id, monitor_ids.to_vec()).await?;

    // A verdict from before the clock was set back has held at least since that change, which
    // starts a new period of gateway uptime.
    let now = tx.now().await?;
    if states.values().any(|state| state.starts_in_future(now)) {
        let changed_at = listening_since(&presence::recent_gateway_periods(tx, now).await?, now);
        for state in states.values_mut().filter(|state| state.starts_in_future(now)) {
            state.since = changed_at.min(now);
        }
    }

    for (id, state) in &mut states {
        (state.verdict, state.since) =
            lagging_monitors.display_verdict(*id, state.verdict, state.since);
    }
    Ok(states)
}

/// Prepares monitors for display by changing `up` to `unknown` where results are lagging, and by
/// marking unconfirmed failures.
pub async fn apply_display_verdicts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: &mut [Monitor],
) -> Result<(), StoreError> {
    let ids: Vec<MonitorId> = monitors.iter().map(|monitor| monitor.id).collect();
    let lagging_monitors = LaggingMonitors::load(tx, organisation_id, Some(&ids)).await?;
    let failing_ids = find_unconfirmed_failures(tx, organisation_id, Some(&ids)).await?;
    for monitor in monitors.iter_mut().filter(|monitor| monitor.verdict == Verdict::Up.as_str()) {
        let (verdict, _) =
            lagging_monitors.display_verdict(monitor.id, Verdict::Up, Timestamp::UNIX_EPOCH);
        verdict.as_str().clone_into(&mut monitor.verdict);
        monitor.is_failing_unconfirmed =
            verdict == Verdict::Up && failing_ids.contains(&monitor.id);
    }
    Ok(())
}
