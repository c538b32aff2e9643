//! Loads the latest result from each of a monitor's regions.

use crate::history::decode_outcome;
use crate::states::phases_from_row;
use crate::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::correlation::LatestOutcome;
use hyperverge_control_core::ids::{MonitorId, OrganisationId, RegionId};
use hyperverge_control_core::time::{Micros, TimestampMicros};
use hyperverge_protocol::outcome::{Outcome, Phases};
use std::collections::BTreeMap;

/// A monitor's latest result in one region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CurrentResult {
    pub region: String,
    /// The currently assigned agent. The check itself may have been run by a previous agent.
    pub assigned_agent: String,
    pub started_us: TimestampMicros,
    pub ended_us: TimestampMicros,
    pub outcome: Outcome,
    pub reason: Option<String>,
    pub phases: Phases,
    pub address: Option<String>,
    pub status: Option<i64>,
    pub certificate_expires_s: Option<i64>,
    /// The wire-encoded `Details`.
    pub details: Option<Vec<u8>>,
}

impl CurrentResult {
    pub fn latest_outcome(&self) -> LatestOutcome {
        LatestOutcome::from_result(
            self.started_us.to_millis(),
            self.outcome,
            self.reason.as_deref(),
        )
    }

    /// Returns the total duration of the check's phases, or `None` if the check did not succeed.
    pub fn duration(&self) -> Option<Micros> {
        let duration = Micros::from_micros(self.phases.total().as_micros() as i64);
        matches!(self.outcome, Outcome::Ok | Outcome::Degraded).then_some(duration)
    }
}

/// Returns the latest result from each assigned region, keyed by `(monitor ID, region ID)`.
pub async fn load_current(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_ids: Vec<MonitorId>,
) -> Result<BTreeMap<(MonitorId, RegionId), CurrentResult>, StoreError> {
    // Select the result with the latest due time. Among confirmation checks, the last to start
    // wins.
    let sql = crate::in_list_sql!(tx, "SELECT s.monitor_id, s.region_id, g.name AS region,
            a.agent_id AS assigned_agent, c.reason,
            c.due_us + c.late_us AS started_us, c.due_us + c.late_us + c.total_us AS ended_us,
            c.outcome, c.resolve_us, c.connect_us, c.tls_us, c.processing_us,
            c.transfer_us, c.address, c.status, c.certificate_expires_s, c.details
        FROM assignments a
            JOIN regions g ON g.organisation_id = a.organisation_id AND g.id = a.region_id
            JOIN series s ON s.organisation_id = a.organisation_id
                AND s.monitor_id = a.monitor_id AND s.region_id = a.region_id
            JOIN checks c ON c.series = s.id AND c.revision = a.revision AND c.burst_index >= 0
                AND c.due_us = (SELECT n.due_us FROM checks n
                    WHERE n.series = s.id AND n.revision = a.revision AND n.burst_index >= 0
                    ORDER BY n.due_us DESC LIMIT 1)
        WHERE a.organisation_id = $1 AND a.ended_at IS NULL AND a.monitor_id ",
        uuids "$2", " ORDER BY c.burst_index");
    let rows = tx.fetch_all(sql, params![organisation_id, monitor_ids]).await?;
    rows.iter()
        .map(|row| {
            Ok(((row.get("monitor_id")?, row.get("region_id")?), current_result_from_row(row)?))
        })
        .collect()
}

fn current_result_from_row(row: &Row) -> Result<CurrentResult, StoreError> {
    Ok(from_row!(row => CurrentResult {
        get: region, assigned_agent, started_us, ended_us, reason, address, status,
            certificate_expires_s, details;
        .. outcome: decode_outcome(row.get("outcome")?),
        phases: phases_from_row(row)?,
    }))
}
