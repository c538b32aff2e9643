//! Loads the history of an SLO's monitors, for SLO evaluation and reports.

mod audience;
mod slow;

pub use audience::Audience;

use crate::limits::HISTORY_BATCH_SIZE;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::objective::burn::MAX_BURN_WINDOW;
use hyperverge_control_core::objective::{MemberHistory, ObjectiveHistory, ObjectiveSpec};
use hyperverge_control_core::selection::SelectedMonitor;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::slow_days::SlowDayKey;
use hyperverge_control_store::{Store, StoreError, suppressions, uptime_history};
use std::ops::Range;

/// Loads the combined history of an SLO's monitors (`members`) within `range`.
///
/// `audience` holds the channels that receive the SLO's alerts. If it is `None`, the returned
/// history does not trigger alerts.
pub async fn load_history(
    store: &Store,
    organisation: OrganisationId,
    spec: &ObjectiveSpec, members: &[SelectedMonitor<'_>],
    range: &Range<Timestamp>,
    mut audience: Option<&mut Audience<'_>>,
) -> Result<ObjectiveHistory, StoreError> {
    let mut combined = ObjectiveHistory::default();
    let recent = range.end - MAX_BURN_WINDOW..range.end;
    for batch in members.chunks(HISTORY_BATCH_SIZE) {
        let ids = Vec::from_iter(batch.iter().map(|member| member.monitor.id));
        let mut tx = store.read().await?;
        let mut histories = uptime_history::load(&mut tx, organisation, &ids, range).await?;
        let mut incidents =
            uptime_history::outage_incidents(&mut tx, organisation, &ids, &recent).await?;
        if let Some(audience) = &mut audience {
            audience.mark_notified(&mut tx, organisation, &mut incidents).await?;
        }
        let mut suppressed =
            suppressions::suppressed_periods(&mut tx, organisation, ids, &recent).await?;
        drop(tx);

        let mut parts = vec![combined];
        for member in batch {
            let monitor = member.monitor.id;
            let slow = match spec.latency {
                Some(limit) => {
                    let cache_key = SlowDayKey {
                        organisation,
                        monitor,
                        limit: TimeDelta::from_millis(limit.as_millis() as i64),
                    };
                    Some(slow::load_timeline(store, cache_key, range).await?)
                }
                None => None,
            };
            let member = MemberHistory {
                history: histories.remove(&monitor).unwrap_or_default(),
                slow,
                selected: member.time_ranges(),
                suppressed: suppressed.remove(&monitor).unwrap_or_default(),
                incidents: incidents.remove(&monitor).unwrap_or_default(),
            };
            parts.push(ObjectiveHistory::from_member(spec, member, range.end));
        }
        combined = ObjectiveHistory::merge_worst(&parts);
    }

    Ok(combined)
}
