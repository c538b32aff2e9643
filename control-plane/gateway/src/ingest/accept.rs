//! Validates a batch's rows against the monitors and confirmation checks assigned to the agent.

use super::Source;
use super::abilities::EligibilityChanges;
use super::redact::redact_rows;
use super::reports::PendingReports;
use super::verify::VerifiedBatch;
use hyperverge_control_core::correlation::SlotReport;
use hyperverge_control_core::ids::{BootId, ConfirmationId};
use hyperverge_control_core::overload::is_late;
use hyperverge_control_core::results::{
    AcceptedRange, AcceptedRow, ConfirmationOrder, NewMissedRange, NewResult, RowValidator,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::assignments::{self, AgentAssignment};
use hyperverge_control_store::{StoreError, Tx, confirmations, votes};
use std::collections::{BTreeMap, BTreeSet};
use tracing::warn;

pub(super) struct AcceptedRows {
    pub(super) rows: Vec<NewResult>,
    pub(super) missed_ranges: Vec<NewMissedRange>,
    pub(super) rejected: i64,
}

pub(super) async fn validate_rows(
    tx: &mut Tx,
    verified: &VerifiedBatch,
    agent_assignments: Vec<AgentAssignment>,
    reports: &mut PendingReports,
    now: Timestamp,
) -> Result<AcceptedRows, StoreError> {
    let source = &verified.source;
    let batch = &verified.batch;
    let orders = load_confirmation_orders(tx, verified).await?;
    let boot_id = BootId::from_slice(&batch.boot_id).unwrap_or_default();
    let mut eligibility_changes = EligibilityChanges::new(&agent_assignments);
    let assigned_monitors =
        agent_assignments.into_iter().map(|assignment| assignment.assigned_slots);
    let validator = RowValidator::new(
        assigned_monitors,
        orders,
        verified.lacks_timestamps().then_some(boot_id),
        now,
    );
    let reference_boot = verified.reference_boot();

    let mut accepted = AcceptedRows { rows: Vec::new(), missed_ranges: Vec::new(), rejected: 0 };
    let mut first_error = None;
    accepted.rows.reserve(batch.rows.len());
    for row in redact_rows(&verified.batch).iter() {
        let timestamped_row = reference_boot.map(|boot| boot.resolve_times(row, &validator));
        match validator.validate_row(timestamped_row.as_ref().unwrap_or(row)) {
            Ok(validated_row) => {
                let was_undated = timestamped_row.is_some();
                let row = report_row(
                    source,
                    validated_row,
                    was_undated,
                    &mut eligibility_changes,
                    reports,
                    now,
                );
                accepted.rows.push(row);
            }
            Err(error) => {
                accepted.rejected += 1;
                first_error.get_or_insert(error);
            }
        }
    }

    // Ignore reports of missed checks if the batch has no wall-clock times, because they can't be
    // timestamped. Verdict history treats those checks as unknown anyway.
    for range in batch.missed.iter().filter(|_| reference_boot.is_none()) {
        match validator.validate_missed(range) {
            Ok(validated_range) => {
                let range = report_missed_range(source, validated_range, reports, now);
                accepted.missed_ranges.push(range);
            }
            Err(error) => {
                accepted.rejected += 1;
                first_error.get_or_insert(error);
            }
        }
    }

    if let Some(error) = first_error {
        warn!(
            agent = source.agent_id, lane = ?verified.lane, number = verified.number,
            refused = accepted.rejected, first = %error, "discarded check results"
        );
    }

    write_eligibility_changes(tx, source, &eligibility_changes).await?;
    Ok(accepted)
}

/// Queues a row's report for evaluation and returns the result to store. A late or originally
/// undated check also invalidates the monitor's verdict history.
fn report_row(
    source: &Source,
    validated_row: AcceptedRow,
    was_undated: bool,
    eligibility_changes: &mut EligibilityChanges,
    reports: &mut PendingReports,
    now: Timestamp,
) -> NewResult {
    if let Some(SlotReport::Check(check)) = &validated_row.report {
        eligibility_changes
            .record_check((validated_row.row.monitor_id, validated_row.row.revision), check);
        if was_undated || is_late(validated_row.row.ended.to_millis(), now) {
            reports.invalidate_history(source, validated_row.row.monitor_id, check.started_at);
        }
    }
    let report = validated_row.report.filter(|report| !report.is_too_old(now));
    reports.add(source, validated_row.row.monitor_id, validated_row.row.revision, report);
    validated_row.row
}

/// Queues the report of missed checks for evaluation and returns the range to store. A late report
/// also invalidates the monitor's verdict history.
fn report_missed_range(
    source: &Source,
    validated_range: AcceptedRange,
    reports: &mut PendingReports,
    now: Timestamp,
) -> NewMissedRange {
    if let Some(due_at) = validated_range.due_at.filter(|due_at| is_late(*due_at, now)) {
        reports.invalidate_history(source, validated_range.range.monitor_id, due_at);
    }
    reports.add(
        source,
        validated_range.range.monitor_id,
        validated_range.range.revision,
        validated_range.report,
    );
    validated_range.range
}

async fn write_eligibility_changes(
    tx: &mut Tx,
    source: &Source,
    eligibility_changes: &EligibilityChanges,
) -> Result<(), StoreError> {
    votes::record_eligibility(
        tx,
        source.organisation_id,
        source.region_id,
        &source.agent_id,
        &eligibility_changes.first_checks,
    )
    .await?;
    assignments::record_rejections(
        tx,
        source.organisation_id,
        source.region_id,
        &source.agent_id,
        &eligibility_changes.rejection_changes,
    )
    .await?;
    Ok(())
}

/// Loads the confirmation check requests that the batch's rows refer to, if they were sent to this
/// agent.
async fn load_confirmation_orders(
    tx: &mut Tx,
    verified_batch: &VerifiedBatch,
) -> Result<BTreeMap<ConfirmationId, ConfirmationOrder>, StoreError> {
    let source = &verified_batch.source;
    let confirmation_rows = verified_batch.batch.rows.iter().filter(|row| !row.burst_id.is_empty());
    let ids: BTreeSet<ConfirmationId> = confirmation_rows
        .filter_map(|row| ConfirmationId::from_slice(&row.burst_id).ok())
        .collect();
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }

    let organisation_id = source.organisation_id;
    let region_id = source.region_id;
    let ids = ids.into_iter().collect();
    confirmations::load_agent_orders(tx, organisation_id, region_id, &source.agent_id, ids).await
}
