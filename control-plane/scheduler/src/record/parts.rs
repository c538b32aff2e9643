//! Chooses the part of each record that is computed next.

use super::compute::Step;
use hyperverge_control_core::history::History;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::record::{Cause, Window};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::VerdictChange;
use hyperverge_control_store::record::{self, Claimed, WaitingEnd};
use hyperverge_control_store::{StoreError, Tx, history};
use hyperverge_protocol::monitor::Kind;

/// No further part is added to those that have about this many checks in a region.
const CHECKS_AT_ONCE: u64 = 2_000;
/// The end of an incident waits this long for an agent that was lost, ms. It may only be cut off.
const RETURN_MS: TimeDelta = TimeDelta::from_secs(45);

/// A part of a record, and what is read for it.
pub(super) struct Part {
    pub(super) claimed: Claimed,
    pub(super) is_preview: bool,
    /// All inputs from this time on are stored.
    pub(super) kept_from: Timestamp,
    pub(super) window: Window,
    /// The window before it was widened for a failure rate.
    pub(super) narrow: Option<Window>,
    pub(super) history: History,
    pub(super) stored: Vec<VerdictChange>,
}

/// Divides the first of these marks into those with nothing to compute, and the parts of the others.
pub(super) async fn choose(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    claimed: &[Claimed],
    kept_from: Timestamp,
    now: Timestamp,
) -> Result<(Vec<(Claimed, Step)>, Vec<Part>), StoreError> {
    let spans: Vec<_> = claimed.iter().map(|one| one.span(one.mark.from..now)).collect();
    let mut reported =
        record::complete_through(tx, organisation_id, &spans, Timestamp::MAX).await?;
    let ends = record::waiting_ends(tx, organisation_id, claimed, now).await?;
    if !ends.is_empty() {
        let patient =
            record::complete_through(tx, organisation_id, &spans, now - RETURN_MS).await?;
        let all = claimed.iter().zip(&mut reported).zip(patient);
        all.filter(|((one, _), _)| ends.contains_key(&one.monitor_id))
            .for_each(|((_, through), patient)| *through = patient);
    }
    let ids = claimed.iter().map(|one| one.monitor_id).collect();
    let mut revisions = history::revisions_of(tx, organisation_id, ids, now).await?;
    let (mut steps, mut parts, mut checks) = (Vec::new(), Vec::new(), 0);
    for (&claimed, through) in claimed.iter().zip(reported) {
        let (Claimed { monitor_id, mut mark, .. }, mut kept_from) = (claimed, kept_from);
        let is_upgrade = mark.cause == Cause::Upgrade;
        // Without late results, an end needs only the results up to its own time.
        let is_known = |end: &WaitingEnd| mark.cause == Cause::Change && end.ended_at <= through;
        let is_urgent = ends.get(&monitor_id).is_some_and(|end| end.is_due || is_known(end));
        let is_preview = through < mark.until && !is_upgrade && is_urgent;
        if !is_preview && !mark.is_ready(through, now) {
            steps.push((claimed, Step::Waits));
            continue;
        }
        let through = if is_preview { now } else { through };
        let revisions = revisions.remove(&monitor_id).unwrap_or_default();
        let checked = revisions.iter().filter(|revision| revision.spec.kind != Kind::Heartbeat);
        let Some(interval) = checked.map(|revision| revision.spec.interval.as_millis()).min()
        else {
            steps.push((claimed, Step::Empty));
            continue;
        };
        if is_upgrade {
            // The retention may have been shorter in the past.
            kept_from = kept_from.max(record::kept_from(tx, &claimed, now).await?);
            mark.from = mark.from.max(kept_from);
        }
        let Some(window) = mark.window(&revisions, kept_from, through, now) else {
            let is_early = !is_upgrade && through < mark.until.min(now);
            steps.push((claimed, if is_early { Step::Waits } else { Step::Empty }));
            continue;
        };
        checks +=
            window.read.end.as_millis().abs_diff(window.read.start.as_millis()) / interval.max(1);
        let (history, stored) = (History { revisions, ..History::default() }, Vec::new());
        parts.push(Part { claimed, is_preview, kept_from, window, narrow: None, history, stored });
        if checks >= CHECKS_AT_ONCE {
            break;
        }
    }
    Ok((steps, parts))
}
