//! Loads a monitor's history for `hyperverge_control_core::history`, which replays it under another
//! policy or reconstructs the state at a given time.
//!
//! All queries are bounded. Data deleted by retention is absent, and callers must make that clear
//! to the user.

mod arrivals;
mod checks;
mod context;
mod incidents;
mod load;
mod membership;
mod revisions;

use super::{StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::history::{AgentWatermark, DistrustPeriod, RegionHistory};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::Timestamp;

pub use arrivals::MIN_UNIX_TIME;
pub(crate) use arrivals::arrival_from_check;
pub use arrivals::decode_outcome;
pub use arrivals::{
    MonitorSpan, count_results, count_undated_results, load_arrivals, load_missed_ranges,
};
pub use checks::{Check, load_checks};
pub(crate) use context::{group_by_monitor, load_context, spans_to_json};
pub use incidents::{
    StoredNotificationRequest, incident_at, late_incident_at, load_notification_requests,
    load_outages,
};
pub use load::{LoadOptions, load_as_of, load_span, lookback_period};
pub use membership::{
    GroupMembership, IncidentDelivery, announces_opening, incident_deliveries, load_memberships,
    subject_name,
};
pub use revisions::{load_revisions, load_revisions_by_monitor};

/// Maximum number of periods to load in which an agent was marked as faulty. The most recent are
/// kept.
const MAX_DISTRUST_PERIODS: i64 = 1_000;

/// Selects which periods of agent distrust apply to historical results.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum TrustView {
    /// What live evaluation knew at the time, which replays must reproduce.
    Live,
    /// Also the faults that were only recognised afterwards.
    Hindsight,
}

/// Returns the periods overlapping `from..=until` in which the given agents were marked as faulty.
pub async fn distrust_periods(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_ids: Vec<String>,
    from: Timestamp,
    until: Timestamp,
    view: TrustView,
) -> Result<Vec<DistrustPeriod>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT agent_id, lost_at, regained_at FROM discredits
        WHERE organisation_id = $1 AND lost_at <= $3
            AND (regained_at IS NULL OR regained_at >= $2)
            AND (NOT is_retroactive OR $6) AND agent_id ", texts "$4",
        " ORDER BY lost_at DESC, agent_id LIMIT $5");
    let values = params![
        organisation_id,
        from,
        until,
        agent_ids,
        MAX_DISTRUST_PERIODS,
        view == TrustView::Hindsight
    ];
    let rows = tx.fetch_all(sql, values).await?;
    rows.iter()
        .rev()
        .map(|row| {
            Ok(from_row!(row => DistrustPeriod {
                get: agent_id, from = "lost_at", until = "regained_at";
            }))
        })
        .collect()
}

/// Returns each agent's watermark, the time up to which it had reported all results, based on the
/// batches received in `from..=until`.
pub async fn load_watermarks(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    agent_ids: Vec<String>,
    from: Timestamp,
    until: Timestamp,
) -> Result<Vec<AgentWatermark>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT agent_id, MAX(received_at) AS received_at,
            MAX(complete_through) AS through
        FROM agent_batches WHERE received_at BETWEEN $2 AND $3 AND organisation_id = $1
            AND complete_through IS NOT NULL AND agent_id ", texts "$4",
        " GROUP BY agent_id ORDER BY received_at, agent_id");
    tx.fetch_as(sql, params![organisation_id, from, until, agent_ids], |row| {
        Ok(from_row!(row => AgentWatermark {
            get: agent_id, received_at, complete_through = "through";
        }))
    })
    .await
}

/// Returns all of the organisation's regions, including retired regions, ordered by name.
pub async fn load_regions(
    tx: &mut Tx,
    organisation_id: OrganisationId,
) -> Result<Vec<RegionHistory>, StoreError> {
    const SQL: &str = "SELECT * FROM regions WHERE organisation_id = $1 ORDER BY name";
    tx.fetch_as(SQL, params![organisation_id], |row| {
        Ok(from_row!(row => RegionHistory {
            get: id, name, first_agent_at, retired_at, private_from, private_until;
        }))
    })
    .await
}
