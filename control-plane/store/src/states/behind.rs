//! Finds how far results are behind, and the monitors that have no evidence for their `up` meanwhile.
//!
//! Under overload, the task that stores `unknown` is late too. So whatever shows a verdict asks here.

use super::{MonitorState, verdicts};
use crate::limits::{BEHIND_AFTER_MS, BEHIND_AT_MOST_MS};
use crate::monitors::Monitor;
use crate::{Row, StoreError, Tx, params};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::collections::BTreeMap;

/// How far the results of the slowest agent that is not offline are behind, ms. `None` asks for all organisations.
///
/// An agent whose heartbeats are late counts too: they wait for the same database as its results.
pub async fn lag(
    tx: &mut Tx,
    organisation_id: Option<OrganisationId>,
    now: Timestamp,
) -> Result<TimeDelta, StoreError> {
    const SQL: &str = "SELECT MIN(complete_through) AS through FROM agents
        WHERE ($1 OR organisation_id = $2) AND state = 'enrolled' AND lost_at IS NULL AND last_heartbeat_at > $3";
    let (is_all, id) = (organisation_id.is_none(), organisation_id.unwrap_or_default());
    let row = tx.fetch_optional(SQL, params![is_all, id, now - BEHIND_AT_MOST_MS]).await?;
    let through: Option<Timestamp> = row.map_or(Ok(None), |row| row.get("through"))?;
    Ok(through.map_or(TimeDelta::ZERO, |through| (now - through).max(TimeDelta::ZERO)))
}

/// The monitors whose agents are all behind by three intervals, and by at least [`BEHIND_AFTER_MS`].
#[derive(Debug, Default)]
pub struct Behind {
    /// Since when that is so.
    since: BTreeMap<MonitorId, Timestamp>,
}

macro_rules! behind {
    ($among:literal) => {
        concat!(
            "SELECT * FROM (SELECT a.monitor_id, MAX(COALESCE(g.complete_through, a.assigned_at)
                + CASE WHEN 3 * a.interval_ms > $3 THEN 3 * a.interval_ms ELSE $3 END) AS since
            FROM assignments a CROSS JOIN agents g
            WHERE a.organisation_id = $1 AND a.ended_at IS NULL AND g.organisation_id = $1 AND g.id = a.agent_id",
            $among,
            " GROUP BY a.monitor_id) AS newest WHERE since < $2"
        )
    };
}

impl Behind {
    /// Looks at these monitors, or at all. It takes one small query unless an agent is behind.
    pub async fn read(
        tx: &mut Tx,
        organisation_id: OrganisationId,
        among: Option<&[MonitorId]>,
    ) -> Result<Self, StoreError> {
        let now = tx.now().await?;
        if lag(tx, Some(organisation_id), now).await? <= BEHIND_AFTER_MS {
            return Ok(Self::default());
        }
        let mut values = params![organisation_id, now, BEHIND_AFTER_MS];
        values.extend(among.map(|ids| ids.to_vec().into()));
        let sql = match (among, tx.dialect()) {
            (None, _) => behind!(""),
            (_, crate::Dialect::Postgres) => behind!(" AND a.monitor_id = ANY($4)"),
            _ => behind!(" AND a.monitor_id IN (SELECT unhex(value) FROM json_each($4))"),
        };
        let read = |row: &Row| Ok((row.get("monitor_id")?, row.get("since")?));
        Ok(Self { since: tx.fetch_as(sql, values, read).await?.into_iter().collect() })
    }

    pub fn is_empty(&self) -> bool {
        self.since.is_empty()
    }

    pub(super) fn monitor_ids(&self) -> Vec<MonitorId> {
        self.since.keys().copied().collect()
    }

    /// The verdict to show for a stored one, and since when it holds.
    pub fn shown(
        &self,
        monitor_id: MonitorId,
        (verdict, since): (Verdict, Timestamp),
    ) -> (Verdict, Timestamp) {
        match self.since.get(&monitor_id).filter(|_| verdict == Verdict::Up) {
            Some(behind_since) => (Verdict::Unknown, since.max(*behind_since)),
            None => (verdict, since),
        }
    }
}

/// Like [`verdicts()`], for people.
pub async fn shown_verdicts(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<BTreeMap<MonitorId, MonitorState>, StoreError> {
    let behind = Behind::read(tx, organisation_id, Some(monitor_ids)).await?;
    let mut states = verdicts(tx, organisation_id, monitor_ids.to_vec()).await?;
    for (id, state) in &mut states {
        (state.verdict, state.since) = behind.shown(*id, (state.verdict, state.since));
    }
    Ok(states)
}

/// Gives monitors the verdict that people see.
pub async fn show(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitors: &mut [Monitor],
) -> Result<(), StoreError> {
    let ids: Vec<MonitorId> = monitors.iter().map(|monitor| monitor.id).collect();
    let behind = Behind::read(tx, organisation_id, Some(&ids)).await?;
    for monitor in monitors.iter_mut().filter(|it| it.verdict == Verdict::Up.as_str()) {
        behind
            .shown(monitor.id, (Verdict::Up, Timestamp::UNIX_EPOCH))
            .0
            .as_str()
            .clone_into(&mut monitor.verdict);
    }
    Ok(())
}
