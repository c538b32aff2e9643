//! Recalculates the next segment of verdict history for a batch of monitors, from a single database
//! snapshot.

use super::parts::{Part, choose};
use hyperverge_control_core::history::{History, Revision};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::record::{
    RecomputeCause, Outage, VerdictHistory, RegionFailure, HistoryRewrite, Window, may_have_failure_rate, compute_history, plan_rewrite,
};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::record::{self, ClaimedMark};
use hyperverge_control_store::{StoreError, Tx, states, uptime};
use std::ops::Range;

const DAY_MS: TimeDelta = TimeDelta::from_days(1);
/// Maximum time to defer recalculation while a monitor fails intermittently.
///
/// Later checks may show that its short outages are part of an elevated failure rate, and don't
/// need separate incidents.
const DOUBT_WAIT_MS: TimeDelta = TimeDelta::from_mins(10);

/// The result of trying to recalculate a monitor's invalidated history.
#[derive(Debug)]
pub(super) enum Step {
    /// Not all of the required results have arrived yet.
    Waits,
    /// There is nothing to recalculate, because this is a heartbeat monitor or it has no stored
    /// results.
    Empty,
    Computed(Box<Computed>),
    /// Calculated from incomplete results, and used only to correct the duration of an incident
    /// whose recovery notification is due.
    Preview(Box<Computed>),
}

/// A recalculated segment of a monitor's verdict history.
#[derive(Debug)]
pub(super) struct Computed {
    pub(super) window: Window,
    /// The time range that `rewrite` covers. With an elevated failure rate, this starts before
    /// `window`.
    pub(super) written: Range<Timestamp>,
    pub(super) rewrite: HistoryRewrite,
    pub(super) outages: Vec<Outage>,
    pub(super) failures: Vec<RegionFailure>,
    pub(super) newest: Revision,
}

/// Recalculates a non-empty prefix of `claims`, which must all belong to the same organisation.
pub(super) async fn steps(
    shared: &Shared,
    organisation_id: OrganisationId,
    claimed: &[ClaimedMark],
) -> Result<Vec<(ClaimedMark, Step)>, StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let kept_from = now - i64::from(shared.settings().retention.results_days) * DAY_MS;
    let (mut steps, parts) = choose(&mut tx, organisation_id, claimed, kept_from, now).await?;

    let (mut scattered, mut plain): (Vec<Part>, Vec<Part>) = read(&mut tx, organisation_id, parts)
        .await?
        .into_iter()
        .partition(|part| may_have_failure_rate(&part.history, &part.stored, part.claimed.mark.cause));
    let ids: Vec<MonitorId> = scattered.iter().map(|part| part.claimed.monitor_id).collect();
    let recent = states::load_recent_checks(&mut tx, organisation_id, &ids).await?;

    scattered.retain_mut(|part| {
        let ClaimedMark { monitor_id, mark, .. } = part.claimed;
        let is_new = mark.cause != RecomputeCause::Upgrade && now - mark.marked_at < DOUBT_WAIT_MS;
        if is_new && !part.is_preview && recent.get(&monitor_id).is_some_and(|it| it.is_rate_suspected())
        {
            steps.push((part.claimed, Step::Waits));
            return false;
        }

        let wide = part.window.extend_for_failure_rate(&part.history.revisions, part.kept_from, now);
        part.narrow = Some(std::mem::replace(&mut part.window, wide));
        true
    });
    plain.extend(read(&mut tx, organisation_id, scattered).await?);
    drop(tx);

    steps.extend(plain.into_iter().map(|part| (part.claimed, compute(part))));
    Ok(steps)
}

fn compute(Part { history, stored, window: written, narrow, is_preview, .. }: Part) -> Step {
    let Some(newest) = history.revisions.last().cloned() else { return Step::Empty };
    let mut window = narrow.unwrap_or_else(|| written.clone());
    window.range.end = written.range.end.max(window.range.start + TimeDelta::MILLISECOND);

    let VerdictHistory { changes, mut outages, failures } = compute_history(history, &stored, &written);
    outages.retain(|outage| outage.ended_at.is_none_or(|at| at > window.range.start));
    let rewrite = plan_rewrite(&stored, &changes, &written.range);
    let computed =
        Box::new(Computed { window, written: written.range, rewrite, outages, failures, newest });
    if is_preview { Step::Preview(computed) } else { Step::Computed(computed) }
}

/// Loads the checks and stored verdicts that each segment depends on.
async fn read(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    mut parts: Vec<Part>,
) -> Result<Vec<Part>, StoreError> {
    let needed =
        |it: &Window| it.read_range.start..it.read_range.end.max(it.range.end) + TimeDelta::MILLISECOND;
    let all = parts.iter().map(|part| needed(&part.window));
    let Some(all) = all.reduce(|a, b| a.start.min(b.start)..a.end.max(b.end)) else {
        return Ok(parts);
    };

    let ids = parts.iter().map(|part| part.claimed.monitor_id).collect();
    let mut stored = uptime::load_changes(tx, organisation_id, ids, &all).await?;
    let mut windows: Vec<_> =
        parts.iter_mut().map(|it| (it.claimed.monitor_id, &mut it.window)).collect();
    let inputs = record::load_inputs(tx, organisation_id, &mut windows).await?;

    for (part, inputs) in parts.iter_mut().zip(inputs) {
        part.history = History { revisions: std::mem::take(&mut part.history.revisions), ..inputs };
        let range = needed(&part.window);
        let mut changes = stored.remove(&part.claimed.monitor_id).unwrap_or_default();
        changes.retain(|(at, _)| *at < range.end);
        let begun = changes.partition_point(|(at, _)| *at <= range.start);
        part.stored = changes.split_off(begun.saturating_sub(1));
    }
    Ok(parts)
}
