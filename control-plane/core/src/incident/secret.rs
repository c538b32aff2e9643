//! Incidents for secret managers that fail to refresh named secrets.

use super::{Closing, Condition, Details, Failure, Open};
use crate::notification::clean;
use crate::recovery::{Ending, Observation, Proof};
use crate::secrets::source::Manager;
use crate::time::{TimeDelta, Timestamp};
use std::collections::BTreeSet;

/// The cause recorded for secret manager incidents.
pub const CAUSE: &str = "secrets_not_refreshed";
/// Number of consecutive failed refreshes before users are warned, since the manager may just be
/// restarting.
pub const FAILED_REFRESHES: i64 = 5;
/// Maximum number of secrets listed in a summary.
const NAMED: usize = 5;

/// A secret that couldn't be refreshed, and so keeps its last value.
#[derive(Debug, Clone)]
pub struct StaleSecret {
    pub name: String,
    /// Time of the first failed refresh.
    pub since: Timestamp,
    pub why: String,
}

/// Returns a secret manager's condition, given when it last returned a value (`refreshed_at`) and
/// the refresh interval.
pub fn condition(
    (manager, refreshed_at): (Manager, Option<Timestamp>),
    stale: &[StaleSecret],
    open: Option<&Open>,
    (refresh_ms, now): (TimeDelta, Timestamp),
) -> Condition {
    let title = manager.title();
    let refreshes =
        |secret: &StaleSecret| (now - secret.since) / refresh_ms.max(TimeDelta::MILLISECOND);
    let lasting: Vec<_> = stale.iter().filter(|it| refreshes(it) >= FAILED_REFRESHES).collect();
    let Some(first) = lasting.iter().min_by_key(|secret| secret.since) else {
        let Some(open) = open.filter(|_| stale.is_empty()) else { return Condition::Unseen };
        return match Proof::from_observation(
            refreshed_at.map(Observation::SecretRefresh),
            open.started_at,
            now,
        ) {
            None => Closing::new(
                format!("no secret comes from {title} any more"),
                "they were deleted or changed",
            )
            .because(Ending::Deleted),
            proof => Closing::new(
                format!("secrets are refreshed from {title} again"),
                "it gave their values",
            )
            .if_proven(proof),
        };
    };

    let names: Vec<&str> = lasting.iter().take(NAMED).map(|it| it.name.as_str()).collect();
    let more = lasting.len() - names.len();
    let more = if more > 0 { format!(" and {more} more") } else { String::new() };
    let summary = format!(
        "secrets cannot be refreshed from {title}, and keep their last values: {}{more}. {}: {}",
        names.join(", "),
        first.name,
        clean(&first.why)
    );

    let members: BTreeSet<String> = lasting.iter().map(|it| it.name.clone()).collect();
    // Escalate whenever another secret goes stale. Skip this if no names are stored, as with older
    // versions.
    let stage = open.map(|open| &open.details).map_or(0, |known| {
        known.stage + i64::from(!known.members.is_empty() && !members.is_subset(&known.members))
    });
    let reason = "monitors and channels keep the last values";
    let details = Details { stage, members, ..Details::default() };
    Failure { details, ..Failure::warning(CAUSE, summary, first.since, reason) }.into()
}
