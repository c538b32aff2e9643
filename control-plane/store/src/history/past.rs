//! Reads the whole past of a monitor within a time.

use super::surroundings::{agents_of, surroundings};
use super::{Span, arrivals, marks, missed, revisions, undated};
use crate::{StoreError, Tx};
use hyperverge_control_core::backtest::Read;
use hyperverge_control_core::correlation::{CheckReport, SlotReport, Thresholds};
use hyperverge_control_core::failure_rate::CHECKS;
use hyperverge_control_core::history::History;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;

/// How much earlier to start reading than the specification requires, ms.
const RUN_UP_MS: TimeDelta = TimeDelta::from_mins(10);
/// The earliest start of reading, ms before the time.
const RUN_UP_MAX_MS: TimeDelta = TimeDelta::from_days(2);

/// How far back to search for an agent's last complete batch, ms.
const MARKS_MS: TimeDelta = TimeDelta::from_hours(1);

/// How long before a time results still influence the state at that time, ms. This depends on the
/// specification's thresholds.
pub fn run_up(spec: &MonitorSpec) -> TimeDelta {
    let thresholds = Thresholds::of(spec);
    let interval = TimeDelta::from_std(spec.interval.0);
    let streaks = i64::from(thresholds.fail_after) + i64::from(thresholds.recover_after);
    // A failure rate depends on the checks that a region remembers.
    let streaks = streaks + spec.policy.failure_rate.0.map_or(0, |_| i64::from(CHECKS));
    thresholds
        .stale_after_ms
        .saturating_add(interval.saturating_mul(streaks))
        .saturating_add(RUN_UP_MS)
        .min(RUN_UP_MAX_MS)
}

/// How much to read.
#[derive(Debug, Clone, Copy)]
pub struct Depth {
    /// The largest numbers of results and of ranges of missed slots.
    pub results: usize,
    pub ranges: i64,
    /// Whether people will see the messages of the checks.
    pub messages: bool,
}

/// Everything that is stored about `span`.
pub async fn read(tx: &mut Tx, span: Span, depth: Depth) -> Result<(History, Read), StoreError> {
    let mut found = arrivals(tx, span, depth.results, depth.messages).await?;
    let confirmations = found.iter().filter(|arrival| is_confirmation(&arrival.step)).count();
    let mut read = Read {
        results: found.len() as u64,
        confirmations: confirmations as u64,
        missed_ranges: 0,
        undated: undated(tx, span).await?.unsigned_abs(),
        first_at: found.first().map(|arrival| arrival.received_at),
    };
    let missed = missed(tx, span, depth.ranges).await?;
    read.missed_ranges = missed.len() as u64;
    found.extend(missed);
    found.sort_by_key(|arrival| arrival.received_at);
    let revisions = revisions(tx, span.organisation_id, span.monitor_id, span.until).await?;
    let around = surroundings(tx, &[span]).await?.pop().unwrap_or_default();
    Ok((History { arrivals: found, revisions, ..around }, read))
}

/// Everything that had arrived by `at` and still influenced the state then, with the span that was
/// read.
pub async fn moment(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    at: Timestamp,
    depth: Depth,
) -> Result<(Span, History, Read), StoreError> {
    let known = revisions(tx, organisation_id, monitor_id, at).await?;
    let run_up = known.last().map_or(TimeDelta::ZERO, |revision| run_up(&revision.spec));
    let from = at.saturating_sub(run_up);
    let span = Span { organisation_id, monitor_id, from, until: at };
    let (mut history, found) = read(tx, span, depth).await?;
    let agents = agents_of(&history.assignments);
    let since = from.max(at.saturating_sub(MARKS_MS));
    history.marks = marks(tx, organisation_id, agents, since, at).await?;
    Ok((span, history, found))
}

fn is_confirmation(step: &SlotReport) -> bool {
    matches!(step, SlotReport::Check(CheckReport { confirmation: Some(_), .. }))
}
