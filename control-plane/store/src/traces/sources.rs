//! Finds the monitors that need a traceroute, and the agent and address to use in each region.

use crate::incidents::monitor_id_from_row;
use crate::{StoreError, Tx, assignments, from_row, params, results};
use hyperverge_control_core::ids::{IncidentId, MonitorId, OrganisationId};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::trace::{CONNECT_FAILURES, is_connect_failure};
use std::collections::BTreeMap;
use std::net::SocketAddr;

/// A monitor that is down in at least one region because of connection failures.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct FailingMonitor {
    pub organisation_id: OrganisationId,
    pub monitor_id: MonitorId,
    pub regions: i64,
    /// When the most recently affected region started failing.
    pub since: Timestamp,
}

/// A region from which a monitor's target can be traced, based on its latest check.
#[derive(Debug, Clone)]
pub struct TraceSource {
    pub region: String,
    /// The agent assigned to the monitor in this region.
    pub agent_id: String,
    /// The IP address and port that the latest check used.
    pub address: Option<String>,
    /// Whether the latest check failed to connect.
    pub is_failing: bool,
    pub is_online: bool,
}

impl TraceSource {
    /// Returns why a traceroute cannot be run from this region, or `None` if it can.
    pub fn unavailable_reason(&self) -> Option<&'static str> {
        match self {
            Self { is_online: false, .. } => Some("the agent is offline"),
            Self { address: None, .. } => {
                Some("the latest check did not try to connect to an IP address")
            }
            _ => None,
        }
    }
}

/// Returns the monitors with connection failures, across all organisations.
pub async fn list_failing_monitors(
    tx: &mut Tx,
    limit: i64,
) -> Result<Vec<FailingMonitor>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT organisation_id, monitor_id, COUNT(*) AS regions,
            MAX(since) AS since
        FROM region_states WHERE failures > 0 AND state = 'down' AND reason ", texts "$1",
        " GROUP BY organisation_id, monitor_id LIMIT $2");
    let reasons: Vec<String> = CONNECT_FAILURES.map(str::to_owned).into();
    tx.fetch_as(sql, params![reasons, limit], |row| {
        Ok(from_row!(row => FailingMonitor { get: organisation_id, monitor_id, regions, since; }))
    })
    .await
}

/// Returns a trace source for each region that has checked a monitor's current revision, keyed by
/// monitor ID.
pub async fn load_sources(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<MonitorId, Vec<TraceSource>>, StoreError> {
    let agents = assignments::load_fleet(tx, organisation_id).await?.agents;
    let mut sources_by_monitor: BTreeMap<MonitorId, Vec<TraceSource>> = BTreeMap::new();
    for ((monitor_id, _), check) in results::load_current(tx, organisation_id, monitor_ids).await? {
        let agent = agents.iter().find(|agent| agent.id == check.assigned_agent);
        sources_by_monitor.entry(monitor_id).or_default().push(TraceSource {
            region: check.region,
            agent_id: check.assigned_agent,
            address: check.address.filter(|address| address.parse::<SocketAddr>().is_ok()),
            is_failing: is_connect_failure(check.reason.as_deref()),
            is_online: agent.is_some_and(|agent| agent.is_online()),
        });
    }
    Ok(sources_by_monitor)
}

/// Returns the given monitors' open incidents as a map from incident ID to monitor ID. Certificate
/// incidents are excluded.
pub async fn load_open_incidents(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: &[MonitorId],
) -> Result<BTreeMap<IncidentId, MonitorId>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT id, subject_id FROM incidents
        WHERE organisation_id = $1 AND subject_kind = 'monitor' AND resolved_at IS NULL
            AND track <> 'certificate' AND subject_id ", texts "$2", "");
    let subjects: Vec<String> = monitor_ids.iter().map(MonitorId::to_string).collect();
    let rows = tx.fetch_all(sql, params![organisation_id, subjects]).await?;
    let valid_rows = rows.iter().filter_map(|row| Some((row, monitor_id_from_row(row)?)));
    valid_rows.map(|(row, monitor_id)| Ok((row.get("id")?, monitor_id))).collect()
}
