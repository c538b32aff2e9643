//! Writes computed records.

use super::compute::{Computed, Step};
use super::repair::Repairer;
use crate::evaluation::EvaluationSummary;
use crate::store::record::{self, Claimed};
use crate::store::{StoreError, Tx, states};
use hyperverge_control_core::record::{Cause, Mark};

/// Writes the steps of one organisation, which are in the order of their monitors.
pub(super) async fn apply(
    tx: &mut Tx,
    steps: &[(Claimed, Step)],
    group_wait_ms: i64,
) -> Result<EvaluationSummary, StoreError> {
    let mut summary = EvaluationSummary::default();
    let Some((Claimed { organisation_id, .. }, _)) = steps.first() else { return Ok(summary) };
    let computed =
        steps.iter().filter(|(_, step)| matches!(step, Step::Computed(_) | Step::Preview(_)));
    states::lock(tx, *organisation_id, computed.map(|(one, _)| one.monitor_id).collect()).await?;
    let now = tx.now().await?;
    let mut complete = Vec::new();
    for (claimed, step) in steps {
        if let Step::Preview(computed) = step {
            let summary = &mut summary;
            Repairer { claimed, computed, group_wait_ms, now, summary }.repair_ended(tx).await?;
            complete.push((claimed.monitor_id, i64::MAX));
        }
        if !record::still_claimed(tx, claimed).await? {
            continue;
        }
        let mark = claimed.mark;
        let remainder = match step {
            Step::Waits | Step::Preview(_) => Some((mark, mark.retry_at(now))),
            Step::Empty => None,
            Step::Computed(computed) => {
                let Computed { window, written, rewrite, .. } = &**computed;
                record::write(tx, claimed, written, rewrite, now).await?;
                let summary = &mut summary;
                Repairer { claimed, computed, group_wait_ms, now, summary }.repair(tx).await?;
                let due = |rest: &Mark| if window.is_last() { rest.retry_at(now) } else { now };
                mark.remainder(window, rewrite).map(|rest| (rest, due(&rest)))
            }
        };
        match step {
            _ if mark.cause == Cause::Upgrade => {}
            _ if remainder.is_none() => complete.push((claimed.monitor_id, i64::MAX)),
            Step::Computed(it) if mark.is_covered_by(&it.window) => {
                complete.push((claimed.monitor_id, it.window.range.end));
            }
            _ => {}
        }
        record::finish(tx, claimed, remainder).await?;
    }
    summary.intents += record::release_ends(tx, *organisation_id, &complete).await? as usize;
    Ok(summary)
}
