//! Loads individual checks to display as evidence for a decision.

use super::MonitorSpan;
use super::arrivals::{MIN_UNIX_TIME, span_to_micros};
use crate::results::{self, Direction};
use crate::{StoreError, Tx, series};
use hyperverge_control_core::series::StoredCheck;
use hyperverge_control_core::time::{Timestamp, TimestampMicros};

/// Number of extra checks to fetch, to make up for checks that are filtered out because they
/// arrived after the requested span.
const LATE_ARRIVAL_MARGIN: usize = 200;

/// A check with its region and agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Check {
    pub region: String,
    pub agent_id: String,
    pub revision: i64,
    pub slot: i64,
    /// Position in a sequence of confirmation checks, or 0 for a scheduled check.
    pub confirmation_index: i64,
    pub due_at: TimestampMicros,
    pub started_at: TimestampMicros,
    pub ended_at: TimestampMicros,
    /// The numeric value of the wire `Outcome`.
    pub outcome: i64,
    pub reason: Option<String>,
    pub message: Option<String>,
    pub received_at: Timestamp,
}

/// Returns up to `limit` of a region's checks from `span`, most recent first.
pub async fn load_checks(
    tx: &mut Tx,
    span: MonitorSpan,
    region: &str,
    limit: usize,
) -> Result<Vec<Check>, StoreError> {
    let span_range = span_to_micros(span);
    let range = (*span_range.start()).max(MIN_UNIX_TIME)..=*span_range.end();
    let mut matching_checks = Vec::new();
    let organisation_id = span.organisation_id;
    let monitor_id = span.monitor_id;
    for series in series::list_for_monitor(tx, organisation_id, monitor_id, Some(region)).await? {
        // A few of the latest checks may have arrived after the span ended, so fetch extra rows
        // before filtering them out.
        let fetch_limit = limit + LATE_ARRIVAL_MARGIN;
        let checks =
            results::load_range(tx, &series, range.clone(), Direction::NewestFirst, fetch_limit)
                .await?;
        matching_checks.extend(checks.into_iter().filter(|check| check.received_at <= span.until));
    }

    matching_checks.truncate(limit);
    Ok(matching_checks.into_iter().map(|check| check_from_stored(region, check)).collect())
}

fn check_from_stored(region: &str, check: StoredCheck) -> Check {
    let StoredCheck { agent_id, received_at, row, .. } = check;
    Check {
        region: region.to_owned(),
        agent_id,
        revision: row.revision,
        slot: row.slot,
        confirmation_index: row.confirmation_index,
        due_at: row.due,
        started_at: row.started,
        ended_at: row.ended,
        outcome: row.outcome,
        reason: row.reason,
        message: row.message,
        received_at,
    }
}
