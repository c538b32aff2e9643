//! Writes recalculated verdict history.

use super::compute::{Computed, Step};
use super::repair::Repairer;
use hyperverge_control_core::record::RecomputeRequest;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::evaluation::EvaluationSummary;
use hyperverge_control_store::record::{self, ClaimedMark};
use hyperverge_control_store::{StoreError, Tx, incidents, states};

/// Writes one organisation's recalculation steps, which must be sorted by monitor ID.
pub(super) async fn apply(
    tx: &mut Tx,
    steps: &[(ClaimedMark, Step)],
    is_upgrade: bool,
    group_wait_ms: TimeDelta,
) -> Result<EvaluationSummary, StoreError> {
    let mut summary = EvaluationSummary::default();
    let Some((ClaimedMark { organisation_id, .. }, _)) = steps.first() else { return Ok(summary) };

    let computed =
        steps.iter().filter(|(_, step)| matches!(step, Step::Computed(_) | Step::Preview(_)));
    states::lock(tx, *organisation_id, computed.map(|(one, _)| one.monitor_id).collect()).await?;
    let now = tx.now().await?;
    let ids = steps.iter().map(|(claimed, _)| claimed.monitor_id).collect();
    let valid = record::lock_valid_claims(tx, *organisation_id, is_upgrade, ids).await?;

    let (mut outages, mut records) = (Vec::new(), Vec::new());
    for (claimed, step) in steps {
        let (Step::Computed(computed) | Step::Preview(computed)) = step else { continue };
        let outage = computed.outages.first().map(|first| first.started_at);
        let failure = computed.failures.iter().find_map(|failure| failure.ended_at);
        outages.extend(outage.into_iter().chain(failure).min().map(|at| claimed.span(at..now)));
        if matches!(step, Step::Computed(_)) && valid.contains(&claimed.monitor_id) {
            records.push((claimed.span(computed.written.clone()), &computed.rewrite));
        }
    }
    record::write_history(tx, *organisation_id, &records, now).await?;

    let known = record::load_incidents(tx, *organisation_id, &outages).await?;
    let ids = known.values().flatten().map(|incident| incident.id).collect();
    let stored = incidents::get_many(tx, *organisation_id, ids).await?;
    let stored = &stored.into_iter().map(|incident| (incident.id, incident)).collect();

    let (mut complete, mut remainders) = (Vec::new(), Vec::new());
    for (claimed, step) in steps {
        let known = known.get(&claimed.monitor_id).map(Vec::as_slice).unwrap_or_default();
        if let Step::Preview(computed) = step {
            let summary = &mut summary;
            Repairer { claimed, computed, stored, group_wait_ms, now, summary }
                .repair_ended(tx, known)
                .await?;
            complete.push((claimed.monitor_id, Timestamp::MAX));
        }
        if !valid.contains(&claimed.monitor_id) {
            continue;
        }

        let mark = claimed.mark;
        let remainder = match step {
            Step::Waits | Step::Preview(_) => Some((mark, mark.retry_at(now))),
            Step::Empty => None,
            Step::Computed(computed) => {
                let Computed { window, rewrite, .. } = &**computed;
                let summary = &mut summary;
                Repairer { claimed, computed, stored, group_wait_ms, now, summary }
                    .repair(tx, known)
                    .await?;
                let due = |rest: &RecomputeRequest| if window.is_last() { rest.retry_at(now) } else { now };
                mark.remainder(window, rewrite).map(|rest| (rest, due(&rest)))
            }
        };

        match step {
            _ if is_upgrade => {}
            _ if remainder.is_none() => complete.push((claimed.monitor_id, Timestamp::MAX)),
            Step::Computed(it) if mark.is_covered_by(&it.window) => {
                complete.push((claimed.monitor_id, it.window.range.end));
            }
            _ => {}
        }
        remainders.push((claimed.monitor_id, remainder));
    }

    record::finish_claims(tx, *organisation_id, is_upgrade, &remainders).await?;
    summary.intents += record::release_recoveries(tx, *organisation_id, &complete).await? as usize;
    Ok(summary)
}
