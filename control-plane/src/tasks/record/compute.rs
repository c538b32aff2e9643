//! Computes the next part of one monitor's record, from one snapshot of the database.

use crate::shared::Shared;
use crate::store::record::{self, Claimed};
use crate::store::{StoreError, Tx, history, states, uptime};
use hyperverge_control_core::history::{History, Revision};
use hyperverge_control_core::record::{
    Cause, Outage, Record, Rewrite, Window, may_have_rate, record, rewrite,
};
use hyperverge_control_core::uptime::VerdictChange;
use hyperverge_protocol::monitor::Kind;
use std::ops::Range;

const DAY_MS: i64 = 86_400_000;
/// How long a mark waits at most while failures are scattered, ms. The next checks may show that
/// the outages among them belong to a rate, and need no incidents of their own.
const DOUBT_WAIT_MS: i64 = 600_000;

/// What became of a mark.
#[derive(Debug)]
pub(super) enum Step {
    /// Its results are not complete yet.
    Waits,
    /// Nothing can be computed: the monitor is a job, or has no stored results.
    Empty,
    Computed(Box<Computed>),
    /// Computed from incomplete results, only for the span of an incident whose end must be sent.
    Preview(Box<Computed>),
}

/// A part of a record.
#[derive(Debug)]
pub(super) struct Computed {
    pub(super) window: Window,
    /// The time that `rewrite` is about. For a failure rate, it begins before the window.
    pub(super) written: Range<i64>,
    pub(super) rewrite: Rewrite,
    pub(super) outages: Vec<Outage>,
    pub(super) newest: Revision,
}

pub(super) async fn step(shared: &Shared, claimed: &Claimed) -> Result<Step, StoreError> {
    let Claimed { organisation_id, monitor_id, mut mark } = *claimed;
    let mut tx = shared.store.read().await?;
    let now = tx.now().await?;
    let through = record::complete_through(&mut tx, claimed, now).await?;
    let is_preview = through < mark.until
        && mark.cause != Cause::Upgrade
        && record::has_urgent_end(&mut tx, claimed, now).await?;
    if !is_preview && !mark.is_ready(through, now) {
        return Ok(Step::Waits);
    }
    let through = if is_preview { now } else { through };
    let revisions = history::revisions(&mut tx, organisation_id, monitor_id, now).await?;
    let is_job = revisions.iter().all(|revision| revision.spec.kind == Kind::Heartbeat);
    let Some(newest) = revisions.last().filter(|_| !is_job).cloned() else {
        return Ok(Step::Empty);
    };
    let mut kept_from = now - i64::from(shared.settings().retention.results_days) * DAY_MS;
    if mark.cause == Cause::Upgrade {
        // The retention may have been shorter in the past.
        kept_from = kept_from.max(record::kept_from(&mut tx, claimed, now).await?);
        mark.from = mark.from.max(kept_from);
    }
    let Some(mut window) = mark.window(&revisions, kept_from, through, now) else {
        let is_early = mark.cause != Cause::Upgrade && through < mark.until.min(now);
        return Ok(if is_early { Step::Waits } else { Step::Empty });
    };
    let (mut inputs, mut stored) = read(&mut tx, claimed, revisions, &mut window).await?;
    let mut written = window.clone();
    if may_have_rate(&inputs, &stored, mark.cause) {
        let is_new = mark.cause != Cause::Upgrade && now - mark.marked_at < DOUBT_WAIT_MS;
        if is_new
            && !is_preview
            && states::is_in_doubt(&mut tx, organisation_id, monitor_id).await?
        {
            return Ok(Step::Waits);
        }
        written = window.widened(&inputs.revisions, kept_from, now);
        (inputs, stored) = read(&mut tx, claimed, inputs.revisions, &mut written).await?;
        window.range.end = written.range.end.max(window.range.start + 1);
    }
    drop(tx);
    let Record { changes, mut outages } = record(inputs, &stored, &written);
    outages.retain(|outage| outage.ended_at.is_none_or(|at| at > window.range.start));
    let rewrite = rewrite(&stored, &changes, &written.range);
    let computed = Box::new(Computed { window, written: written.range, rewrite, outages, newest });
    Ok(if is_preview { Step::Preview(computed) } else { Step::Computed(computed) })
}

/// The checks and the stored verdicts that the record of `window` depends on.
async fn read(
    tx: &mut Tx,
    claimed: &Claimed,
    revisions: Vec<Revision>,
    window: &mut Window,
) -> Result<(History, Vec<VerdictChange>), StoreError> {
    let Claimed { organisation_id, monitor_id, .. } = *claimed;
    let inputs = record::inputs(tx, claimed, revisions, window).await?;
    let read = window.read.start..window.read.end.max(window.range.end) + 1;
    let mut stored = uptime::changes(tx, organisation_id, vec![monitor_id], &read).await?;
    Ok((inputs, stored.remove(&monitor_id).unwrap_or_default()))
}
