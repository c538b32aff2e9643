//! The condition of the database's disk.

use super::{Closing, Condition, Failure, Open};
use crate::capacity::NOTIFIED_DAYS;
use crate::recovery::{Ending, Observation, Proof};
use crate::time::Timestamp;

/// The cause of such an incident.
pub const CAUSE: &str = "disk_full_soon";
/// With this margin, the incident does not open and resolve in turns.
const MARGIN_DAYS: i64 = 7;

/// `days`: until it is full, if it ever is. `free_bytes`: what was measured at `now`.
pub fn condition(
    open: Option<&Open>,
    days: Option<i64>,
    free_bytes: Option<i64>,
    now: Timestamp,
) -> Condition {
    let Some(free) = free_bytes.map(|bytes| bytes / 1_000_000) else {
        let summary = "the disk of the database cannot be measured any more".to_owned();
        return Closing::new(summary, "watch it on its own host").because(Ending::Unobserved);
    };
    let when = match days {
        Some(0) => "today".to_owned(),
        Some(1) => "in 1 day".to_owned(),
        Some(days) if days <= NOTIFIED_DAYS => format!("in {days} days"),
        Some(days) if days <= NOTIFIED_DAYS + MARGIN_DAYS => return Condition::Unseen,
        _ => {
            let summary = "the disk of the database has room again".to_owned();
            let proof = open.and_then(|open| {
                Proof::from_observation(Some(Observation::FreeDiskSpace(now)), open.started_at, now)
            });
            return Closing::new(summary, "it will not be full within weeks").if_proven(proof);
        }
    };
    let summary = format!(
        "the disk of the database is full {when}: {free} MB are free. Make room, or keep results \
         for fewer days"
    );
    Failure::warning(CAUSE, summary, now, "results of the last days would fill it by then").into()
}
