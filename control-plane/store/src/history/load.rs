//! Loads a monitor's complete history for a time range.

use super::context::{distinct_agent_ids, load_context};
use super::{
    MonitorSpan, count_undated_results, load_arrivals, load_missed_ranges, load_revisions,
    load_watermarks,
};
use crate::{StoreError, Tx};
use hyperverge_control_core::backtest::InputStats;
use hyperverge_control_core::correlation::{CheckReport, SlotReport, Thresholds};
use hyperverge_control_core::failure_rate::WINDOW_SIZE;
use hyperverge_control_core::history::History;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;

/// Safety margin added to the lookback period that a monitor's thresholds require.
const LOOKBACK_MARGIN: TimeDelta = TimeDelta::from_mins(10);
/// Upper bound on the lookback period.
const MAX_LOOKBACK: TimeDelta = TimeDelta::from_days(2);

/// How far back to search for an agent's last complete batch.
const WATERMARK_LOOKBACK: TimeDelta = TimeDelta::from_hours(1);

/// Returns how far back results can still affect a monitor's state, given its thresholds.
pub fn lookback_period(spec: &MonitorSpec) -> TimeDelta {
    let thresholds = Thresholds::from_spec(spec);
    let interval = TimeDelta::from_std(spec.interval.0);
    let check_count = i64::from(thresholds.fail_after) + i64::from(thresholds.recover_after);
    // A failure rate policy also depends on each region's window of recent checks.
    let check_count =
        check_count + spec.policy.failure_rate.0.map_or(0, |_| i64::from(WINDOW_SIZE));
    thresholds
        .stale_after
        .saturating_add(interval.saturating_mul(check_count))
        .saturating_add(LOOKBACK_MARGIN)
        .min(MAX_LOOKBACK)
}

/// Controls how much history is loaded.
#[derive(Debug, Clone, Copy)]
pub struct LoadOptions {
    pub max_results: usize,
    pub max_missed_ranges: i64,
    /// Whether to load check messages for display to users.
    pub include_messages: bool,
}

/// Loads the monitor's history for `span`, along with statistics about the data read.
pub async fn load_span(
    tx: &mut Tx,
    span: MonitorSpan,
    options: LoadOptions,
) -> Result<(History, InputStats), StoreError> {
    let mut arrivals =
        load_arrivals(tx, span, options.max_results, options.include_messages).await?;
    let confirmations = arrivals.iter().filter(|arrival| is_confirmation(&arrival.report)).count();
    let mut stats = InputStats {
        results: arrivals.len() as u64,
        confirmations: confirmations as u64,
        missed_ranges: 0,
        undated: count_undated_results(tx, span).await?.unsigned_abs(),
        first_result_at: arrivals.first().map(|arrival| arrival.received_at),
    };

    let missed_ranges = load_missed_ranges(tx, span, options.max_missed_ranges).await?;
    stats.missed_ranges = missed_ranges.len() as u64;
    arrivals.extend(missed_ranges);
    arrivals.sort_by_key(|arrival| arrival.received_at);

    let revisions = load_revisions(tx, span.organisation_id, span.monitor_id, span.until).await?;
    let context =
        load_context(tx, &[span], super::TrustView::Live).await?.pop().unwrap_or_default();
    Ok((History { arrivals, revisions, ..context }, stats))
}

/// Loads the history needed to reconstruct a monitor's state at time `at`, and returns it with the
/// span that it covers.
pub async fn load_as_of(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    at: Timestamp,
    options: LoadOptions,
) -> Result<(MonitorSpan, History, InputStats), StoreError> {
    let revisions = load_revisions(tx, organisation_id, monitor_id, at).await?;
    let lookback =
        revisions.last().map_or(TimeDelta::ZERO, |revision| lookback_period(&revision.spec));
    let from = at.saturating_sub(lookback);
    let span = MonitorSpan { organisation_id, monitor_id, from, until: at };
    let (mut history, stats) = load_span(tx, span, options).await?;

    let agents = distinct_agent_ids(&history.assignments);
    let since = from.max(at.saturating_sub(WATERMARK_LOOKBACK));
    history.watermarks = load_watermarks(tx, organisation_id, agents, since, at).await?;
    Ok((span, history, stats))
}

fn is_confirmation(report: &SlotReport) -> bool {
    matches!(report, SlotReport::Check(CheckReport { confirmation: Some(_), .. }))
}
