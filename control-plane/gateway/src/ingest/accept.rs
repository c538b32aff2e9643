//! Validates a batch's rows against the agent's assignments and confirmation orders.

use super::abilities::NewAbilities;
use super::redact::redacted;
use super::reports::GroupReports;
use super::sealed::Sealed;
use hyperverge_control_core::correlation::SlotReport;
use hyperverge_control_core::ids::{BootId, ConfirmationId};
use hyperverge_control_core::record::LATE_RESULT_THRESHOLD;
use hyperverge_control_core::results::{ConfirmationOrder, NewMissedRange, NewResult, RowValidator};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::assignments::{self, AgentAssignment};
use hyperverge_control_store::{StoreError, Tx, confirmations, votes};
use hyperverge_logging::warn;
use std::collections::{BTreeMap, BTreeSet};

pub(super) struct AcceptedRows {
    pub(super) rows: Vec<NewResult>,
    pub(super) missed: Vec<NewMissedRange>,
    pub(super) refused: i64,
}

pub(super) async fn accept(
    tx: &mut Tx,
    sealed: &Sealed,
    held: Vec<AgentAssignment>,
    reports: &mut GroupReports,
    now: Timestamp,
) -> Result<AcceptedRows, StoreError> {
    let (source, batch) = (&sealed.source, &sealed.batch);
    let ordered = ordered(tx, sealed).await?;
    let boot = BootId::from_slice(&batch.boot_id).unwrap_or_default();
    let mut abilities = NewAbilities::of(&held);
    let assigned = held.into_iter().map(|one| one.assigned);
    let validator =
        RowValidator::new(assigned, ordered, sealed.stays_undated().then_some(boot), now);
    let dating = sealed.dating_boot();

    let mut accepted = AcceptedRows { rows: Vec::new(), missed: Vec::new(), refused: 0 };
    let mut first = None;
    accepted.rows.reserve(batch.rows.len());
    for row in redacted(tx, sealed).await?.iter() {
        let dated = dating.map(|boot| boot.resolve_times(row, &validator));
        match validator.validate_row(dated.as_ref().unwrap_or(row)) {
            Ok(fit) => {
                if let Some(SlotReport::Check(check)) = &fit.report {
                    abilities.add((fit.row.monitor_id, fit.row.revision), check);
                    if dated.is_some() || now - fit.row.ended.to_millis() > LATE_RESULT_THRESHOLD {
                        reports.add_late(source, fit.row.monitor_id, check.started_at);
                    }
                }
                let report = fit.report.filter(|it| !it.is_too_old(now));
                reports.add(source, fit.row.monitor_id, fit.row.revision, report);
                accepted.rows.push(fit.row);
            }
            Err(rejected) => {
                accepted.refused += 1;
                first.get_or_insert(rejected);
            }
        }
    }

    // Skip the missed ranges of an undated batch, because they have no timestamps. The verdict
    // history treats their slots as unknown anyway.
    for range in batch.missed.iter().filter(|_| dating.is_none()) {
        match validator.validate_missed(range) {
            Ok(fit) => {
                if let Some(due_at) = fit.due_at.filter(|at| now - *at > LATE_RESULT_THRESHOLD) {
                    reports.add_late(source, fit.range.monitor_id, due_at);
                }
                reports.add(source, fit.range.monitor_id, fit.range.revision, fit.report);
                accepted.missed.push(fit.range);
            }
            Err(rejected) => {
                accepted.refused += 1;
                first.get_or_insert(rejected);
            }
        }
    }

    if let Some(rejected) = first {
        warn!(
            agent = source.agent_id, lane = ?sealed.lane, number = sealed.number,
            refused = accepted.refused, first = %rejected, "rows refused"
        );
    }

    let agent = (source.region_id, source.agent_id.as_str());
    votes::record_eligibility(tx, source.organisation_id, agent, &abilities.shown).await?;
    assignments::record_rejections(tx, source.organisation_id, agent, &abilities.refusals).await?;
    Ok(accepted)
}

/// Loads the confirmation orders that the batch's rows refer to, if they were issued to this agent.
async fn ordered(
    tx: &mut Tx,
    sealed: &Sealed,
) -> Result<BTreeMap<ConfirmationId, ConfirmationOrder>, StoreError> {
    let source = &sealed.source;
    let named = sealed.batch.rows.iter().filter(|row| !row.burst_id.is_empty());
    let ids: BTreeSet<ConfirmationId> =
        named.filter_map(|row| ConfirmationId::from_slice(&row.burst_id).ok()).collect();
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }

    let (organisation_id, region_id) = (source.organisation_id, source.region_id);
    let ids = ids.into_iter().collect();
    confirmations::load_agent_orders(tx, organisation_id, region_id, &source.agent_id, ids).await
}
