//! Loads a monitor's complete history for a time range.

use super::surroundings::{agents_of, surroundings};
use super::{Span, arrivals, marks, missed, revisions, undated};
use crate::{StoreError, Tx};
use hyperverge_control_core::backtest::InputStats;
use hyperverge_control_core::correlation::{CheckReport, SlotReport, Thresholds};
use hyperverge_control_core::failure_rate::WINDOW_SIZE;
use hyperverge_control_core::history::History;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;

/// Safety margin added to the lookback period that a monitor's thresholds require.
const RUN_UP_MS: TimeDelta = TimeDelta::from_mins(10);
/// Upper bound on the lookback period.
const RUN_UP_MAX_MS: TimeDelta = TimeDelta::from_days(2);

/// How far back to search for an agent's last complete batch.
const MARKS_MS: TimeDelta = TimeDelta::from_hours(1);

/// Returns how far back results can still affect a monitor's state, given its thresholds.
pub fn run_up(spec: &MonitorSpec) -> TimeDelta {
    let thresholds = Thresholds::from_spec(spec);
    let interval = TimeDelta::from_std(spec.interval.0);
    let streaks = i64::from(thresholds.fail_after) + i64::from(thresholds.recover_after);
    // A failure rate policy also depends on each region's window of recent checks.
    let streaks = streaks + spec.policy.failure_rate.0.map_or(0, |_| i64::from(WINDOW_SIZE));
    thresholds
        .stale_after
        .saturating_add(interval.saturating_mul(streaks))
        .saturating_add(RUN_UP_MS)
        .min(RUN_UP_MAX_MS)
}

/// Controls how much history is loaded.
#[derive(Debug, Clone, Copy)]
pub struct Depth {
    pub results: usize,
    pub ranges: i64,
    /// Whether to load check messages for display to users.
    pub messages: bool,
}

/// Loads the monitor's history for `span`, along with statistics about the data read.
pub async fn read(tx: &mut Tx, span: Span, depth: Depth) -> Result<(History, InputStats), StoreError> {
    let mut found = arrivals(tx, span, depth.results, depth.messages).await?;
    let confirmations = found.iter().filter(|arrival| is_confirmation(&arrival.report)).count();
    let mut read = InputStats {
        results: found.len() as u64,
        confirmations: confirmations as u64,
        missed_ranges: 0,
        undated: undated(tx, span).await?.unsigned_abs(),
        first_result_at: found.first().map(|arrival| arrival.received_at),
    };

    let missed = missed(tx, span, depth.ranges).await?;
    read.missed_ranges = missed.len() as u64;
    found.extend(missed);
    found.sort_by_key(|arrival| arrival.received_at);

    let revisions = revisions(tx, span.organisation_id, span.monitor_id, span.until).await?;
    let around = surroundings(tx, &[span]).await?.pop().unwrap_or_default();
    Ok((History { arrivals: found, revisions, ..around }, read))
}

/// Loads the history needed to reconstruct a monitor's state at time `at`, and returns it with the
/// span that it covers.
pub async fn moment(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    at: Timestamp,
    depth: Depth,
) -> Result<(Span, History, InputStats), StoreError> {
    let known = revisions(tx, organisation_id, monitor_id, at).await?;
    let run_up = known.last().map_or(TimeDelta::ZERO, |revision| run_up(&revision.spec));
    let from = at.saturating_sub(run_up);
    let span = Span { organisation_id, monitor_id, from, until: at };
    let (mut history, found) = read(tx, span, depth).await?;

    let agents = agents_of(&history.assignments);
    let since = from.max(at.saturating_sub(MARKS_MS));
    history.watermarks = marks(tx, organisation_id, agents, since, at).await?;
    Ok((span, history, found))
}

fn is_confirmation(step: &SlotReport) -> bool {
    matches!(step, SlotReport::Check(CheckReport { confirmation: Some(_), .. }))
}
