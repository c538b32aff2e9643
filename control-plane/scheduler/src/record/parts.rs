//! Selects the next segment of each monitor's verdict history to recalculate.

use super::compute::Step;
use hyperverge_control_core::history::History;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::record::{RecomputeCause, Window};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_core::uptime::VerdictChange;
use hyperverge_control_store::record::{self, ClaimedMark, DeferredRecovery};
use hyperverge_control_store::{StoreError, Tx, history};
use hyperverge_protocol::monitor::Kind;

/// Soft limit on the estimated number of checks per region in a batch of segments.
const CHECKS_AT_ONCE: u64 = 2_000;
/// How long a recovery notification waits for an offline agent's results, since the agent may only
/// be disconnected.
const RETURN_MS: TimeDelta = TimeDelta::from_secs(45);

/// A segment of verdict history to recalculate, together with its inputs.
pub(super) struct Part {
    pub(super) claimed: ClaimedMark,
    pub(super) is_preview: bool,
    /// The earliest time for which all inputs are still stored.
    pub(super) kept_from: Timestamp,
    pub(super) window: Window,
    /// The original window, if `window` was widened to evaluate a failure rate.
    pub(super) narrow: Option<Window>,
    pub(super) history: History,
    pub(super) stored: Vec<VerdictChange>,
}

/// Selects the next segment for a prefix of `claims`.
///
/// Returns the steps for claims with nothing to recalculate yet, and the segments for the other
/// claims.
pub(super) async fn choose(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    claimed: &[ClaimedMark],
    kept_from: Timestamp,
    now: Timestamp,
) -> Result<(Vec<(ClaimedMark, Step)>, Vec<Part>), StoreError> {
    let spans: Vec<_> = claimed.iter().map(|one| one.span(one.mark.from..now)).collect();
    let mut reported =
        record::load_watermarks(tx, organisation_id, &spans, Timestamp::MAX).await?;
    let ends = record::load_deferred_recoveries(tx, organisation_id, claimed, now).await?;
    if !ends.is_empty() {
        let with_grace = record::load_watermarks(tx, organisation_id, &spans, now - RETURN_MS).await?; for ((claim, watermark), grace_watermark) in claimed.iter().zip(&mut reported).zip(with_grace) { if ends.contains_key(&claim.monitor_id) { *watermark = grace_watermark; } }
    }

    let ids = claimed.iter().map(|one| one.monitor_id).collect();
    let mut revisions = history::load_revisions_by_monitor(tx, organisation_id, ids, now).await?;
    let (mut steps, mut parts, mut checks) = (Vec::new(), Vec::new(), 0);
    for (&claimed, through) in claimed.iter().zip(reported) {
        let (ClaimedMark { monitor_id, mut mark, .. }, mut kept_from) = (claimed, kept_from);
        let is_upgrade = mark.cause == RecomputeCause::Upgrade;
        // Unless results arrived late, a resolution only depends on the results up to the time of
        // recovery.
        let is_known = |end: &DeferredRecovery| mark.cause == RecomputeCause::StateChange && end.ended_at <= through;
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
            // Find the oldest data that actually exists, because the retention period may once have
            // been shorter.
            kept_from = kept_from.max(record::retention_start(tx, &claimed, now).await?);
            mark.from = mark.from.max(kept_from);
        }
        let Some(window) = mark.next_window(&revisions, kept_from, through, now) else {
            let is_early = !is_upgrade && through < mark.until.min(now);
            steps.push((claimed, if is_early { Step::Waits } else { Step::Empty }));
            continue;
        };

        checks += window.read_range.end.as_millis().abs_diff(window.read_range.start.as_millis()) / interval.max(1);
        let (history, stored) = (History { revisions, ..History::default() }, Vec::new());
        parts.push(Part { claimed, is_preview, kept_from, window, narrow: None, history, stored });
        if checks >= CHECKS_AT_ONCE {
            break;
        }
    }
    Ok((steps, parts))
}
