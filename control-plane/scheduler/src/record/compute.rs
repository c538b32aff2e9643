//! Recalculates the next segment of verdict history for a batch of monitors, from a single database
//! snapshot.

use super::parts::{PendingSegment, select_segments};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::history::{History, Revision};
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::record::{
    HistoryRewrite, Outage, RecomputeCause, RegionFailure, VerdictHistory, Window, compute_history,
    may_have_failure_rate, may_start_in_unconfirmed_failure, plan_rewrite, provisional_end,
    verdict_at,
};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::outage_tails;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::record::{self, ClaimedRecalculation};
use hyperverge_control_store::{StoreError, Tx, states, uptime};
use std::ops::Range;

const DAY: TimeDelta = TimeDelta::from_days(1);
/// Maximum time to delay recalculating the history of a monitor that fails intermittently.
///
/// Waiting can avoid opening an incident for each short outage. Later checks may show that they all
/// belong to one period with a high failure rate.
const MAX_INTERMITTENT_WAIT: TimeDelta = TimeDelta::from_mins(10);

/// The result of trying to recalculate a monitor's invalidated history.
#[derive(Debug)]
pub(super) enum RecalculationStep {
    /// Not all of the required results have arrived yet.
    Pending,
    /// There is nothing to recalculate, because this is a heartbeat monitor or it has no stored
    /// results.
    Empty,
    Computed(Box<ComputedSegment>),
    /// A provisional history, calculated before all results have arrived. It is only used to
    /// correct an incident's times when a notification is waiting for them.
    Preview(Box<ComputedSegment>),
}

/// A recalculated segment of a monitor's verdict history.
#[derive(Debug)]
pub(super) struct ComputedSegment {
    pub(super) window: Window,
    /// The time range of the history being rewritten. It starts before `window` if earlier checks
    /// were needed to calculate a failure rate.
    pub(super) rewrite_range: Range<Timestamp>,
    pub(super) rewrite: HistoryRewrite,
    pub(super) outages: Vec<Outage>,
    /// Outages that lie within `rewrite_range`, but ended before `window`.
    pub(super) earlier_outages: Vec<Outage>,
    /// The tails of the outages that end within `rewrite_range`.
    pub(super) outage_tails: Vec<Range<Timestamp>>,
    pub(super) failures: Vec<RegionFailure>,
    pub(super) latest_revision: Revision,
    /// Whether an ongoing unconfirmed failure is the only reason to recalculate again.
    pub(super) is_unconfirmed: bool,
    /// Whether an alert is waiting for the start of the monitor's open incident to be corrected.
    pub(super) is_start_awaited: bool,
}

/// Recalculates history for one or more monitors from the start of `claims`. All the monitors must
/// belong to the same organisation.
pub(super) async fn compute_steps(
    shared: &Shared,
    organisation_id: OrganisationId,
    claims: &[ClaimedRecalculation],
) -> Result<Vec<(ClaimedRecalculation, RecalculationStep)>, StoreError> {
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let retained_from = now - i64::from(shared.settings().retention.results_days) * DAY;
    let (mut steps, segments) =
        select_segments(&mut tx, organisation_id, claims, retained_from, now).await?;

    let (mut segments_to_widen, mut ready_segments): (Vec<PendingSegment>, Vec<PendingSegment>) =
        load_inputs(&mut tx, organisation_id, segments).await?.into_iter().partition(|segment| {
            let PendingSegment { history, stored_verdicts, window, claim, .. } = segment;
            may_have_failure_rate(history, stored_verdicts, claim.mark.cause)
                || may_start_in_unconfirmed_failure(history, stored_verdicts, window)
        });
    let ids: Vec<MonitorId> =
        segments_to_widen.iter().map(|segment| segment.claim.monitor_id).collect();
    let recent_checks = states::load_recent_checks(&mut tx, organisation_id, &ids).await?;

    segments_to_widen.retain_mut(|segment| {
        let ClaimedRecalculation { monitor_id, mark, .. } = segment.claim;
        let can_wait =
            mark.cause != RecomputeCause::Upgrade && now - mark.marked_at < MAX_INTERMITTENT_WAIT;
        if can_wait
            && !segment.is_preview
            && recent_checks.get(&monitor_id).is_some_and(|checks| checks.is_rate_suspected())
        {
            steps.push((segment.claim, RecalculationStep::Pending));
            return false;
        }

        let extended_window =
            segment.window.widen(&segment.history.revisions, segment.retained_from, now);
        segment.original_window = Some(std::mem::replace(&mut segment.window, extended_window));
        true
    });
    ready_segments.extend(load_inputs(&mut tx, organisation_id, segments_to_widen).await?);
    load_context(&mut tx, organisation_id, &mut ready_segments).await?;
    drop(tx);

    steps.extend(
        ready_segments.into_iter().map(|segment| (segment.claim, compute_segment(segment))),
    );
    Ok(steps)
}

fn compute_segment(
    PendingSegment {
        history,
        stored_verdicts,
        window: rewrite_window,
        original_window,
        is_preview,
        is_start_awaited,
        ..
    }: PendingSegment,
) -> RecalculationStep {
    let Some(latest_revision) = history.revisions.last().cloned() else {
        return RecalculationStep::Empty;
    };
    let mut window = original_window.unwrap_or_else(|| rewrite_window.clone());
    window.range.end = rewrite_window.range.end.max(window.range.start + TimeDelta::MILLISECOND);

    let failure_times = history.failure_times();
    let VerdictHistory { changes, outages, failures, unconfirmed_from } =
        compute_history(history, &stored_verdicts, &rewrite_window);
    let (outages, mut earlier_outages): (Vec<Outage>, Vec<Outage>) = outages
        .into_iter()
        .partition(|outage| outage.ended_at.is_none_or(|ended_at| ended_at > window.range.start));
    earlier_outages.retain(|outage| outage.started_at > rewrite_window.range.start);

    let mut rewrite = plan_rewrite(&stored_verdicts, &changes, &rewrite_window.range);
    let live_verdict = verdict_at(&stored_verdicts, rewrite_window.range.end);
    let unconfirmed_from = unconfirmed_from.filter(|_| live_verdict == Some(Verdict::Unknown));
    let provisional_end = provisional_end(&outages, &latest_revision, &window);
    rewrite.differs_since =
        unconfirmed_from.or(rewrite.differs_since).into_iter().chain(provisional_end).min();

    let previous_verdict =
        verdict_at(&stored_verdicts, rewrite_window.range.start - TimeDelta::MILLISECOND);
    let segment = Box::new(ComputedSegment {
        outage_tails: outage_tails(previous_verdict, &changes, &failure_times),
        window,
        rewrite_range: rewrite_window.range,
        rewrite,
        outages,
        earlier_outages,
        failures,
        latest_revision,
        is_unconfirmed: unconfirmed_from.is_some() && provisional_end.is_none(),
        is_start_awaited,
    });
    if is_preview {
        RecalculationStep::Preview(segment)
    } else {
        RecalculationStep::Computed(segment)
    }
}

/// Loads the checks and stored verdicts that each segment depends on.
async fn load_inputs(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    mut segments: Vec<PendingSegment>,
) -> Result<Vec<PendingSegment>, StoreError> {
    let required_range = |window: &Window| {
        window.read_range.start
            ..window.read_range.end.max(window.range.end) + TimeDelta::MILLISECOND
    };
    let ranges = segments.iter().map(|segment| required_range(&segment.window));
    let Some(overall_range) = ranges.reduce(|a, b| a.start.min(b.start)..a.end.max(b.end)) else {
        return Ok(segments);
    };

    let ids = segments.iter().map(|segment| segment.claim.monitor_id).collect();
    let mut stored_changes = uptime::load_changes(tx, organisation_id, ids, &overall_range).await?;
    let arrivals = record::load_arrivals(tx, organisation_id, &mut windows(&mut segments)).await?;

    for (segment, arrivals) in segments.iter_mut().zip(arrivals) {
        segment.history.arrivals = arrivals;
        let range = required_range(&segment.window);
        let mut changes = stored_changes.remove(&segment.claim.monitor_id).unwrap_or_default();
        changes.retain(|(at, _)| *at < range.end);
        let first_after_start = changes.partition_point(|(at, _)| *at <= range.start);
        segment.stored_verdicts = changes.split_off(first_after_start.saturating_sub(1));
    }
    Ok(segments)
}

/// Loads the remaining inputs, such as assignments, once each segment's window is final.
async fn load_context(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    segments: &mut [PendingSegment],
) -> Result<(), StoreError> {
    let contexts = record::load_context(tx, organisation_id, &windows(segments)).await?;
    for (segment, context) in segments.iter_mut().zip(contexts) {
        let History { revisions, arrivals, .. } = std::mem::take(&mut segment.history);
        segment.history = History { revisions, arrivals, ..context };
    }
    Ok(())
}

fn windows(segments: &mut [PendingSegment]) -> Vec<(MonitorId, &mut Window)> {
    segments.iter_mut().map(|segment| (segment.claim.monitor_id, &mut segment.window)).collect()
}
