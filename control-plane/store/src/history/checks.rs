//! Loads individual checks to display as evidence for a decision.

use super::Span;
use super::arrivals::{DATED_FROM_US, micros};
use crate::results::{self, Direction};
use crate::{StoreError, Tx, series};
use hyperverge_control_core::series::StoredCheck;
use hyperverge_control_core::time::{Timestamp, TimestampMicros};

/// Number of extra checks to fetch, to make up for checks that are filtered out because they
/// arrived after the requested span.
const ARRIVED_LATER: usize = 200;

/// A check with its region and agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    pub region: String,
    pub agent_id: String,
    pub revision: i64,
    pub slot: i64,
    /// Position within a confirmation round, or 0 for a scheduled check.
    pub burst_index: i64,
    pub due_us: TimestampMicros,
    pub started_us: TimestampMicros,
    pub ended_us: TimestampMicros,
    /// The numeric value of the wire `Outcome`.
    pub outcome: i64,
    pub reason: Option<String>,
    pub message: Option<String>,
    pub received_at: Timestamp,
}

/// Returns up to `limit` of a region's checks from `span`, most recent first.
pub async fn checks(
    tx: &mut Tx,
    span: Span,
    region: &str,
    most: usize,
) -> Result<Vec<Check>, StoreError> {
    let all = micros(span);
    let range = (*all.start()).max(DATED_FROM_US)..=*all.end();
    let mut found = Vec::new();
    let (organisation_id, monitor_id) = (span.organisation_id, span.monitor_id);
    for series in series::of_monitor(tx, organisation_id, monitor_id, Some(region)).await? {
        // A few of the latest checks may have arrived after the span ended, so fetch extra rows
        // before filtering them out.
        let most = most + ARRIVED_LATER;
        let checks =
            results::span(tx, &series, range.clone(), Direction::NewestFirst, most).await?;
        found.extend(checks.into_iter().filter(|check| check.received_at <= span.until));
    }

    found.truncate(most);
    Ok(found.into_iter().map(|check| shown(region, check)).collect())
}

fn shown(region: &str, check: StoredCheck) -> Check {
    let StoredCheck { agent_id, received_at, row, .. } = check;
    Check {
        region: region.to_owned(),
        agent_id,
        revision: row.revision,
        slot: row.slot,
        burst_index: row.confirmation_index,
        due_us: row.due,
        started_us: row.started,
        ended_us: row.ended,
        outcome: row.outcome,
        reason: row.reason,
        message: row.message,
        received_at,
    }
}
