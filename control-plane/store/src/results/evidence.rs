//! Finds the check that best illustrates an incident's failure, and a successful check for
//! comparison.

use super::read::result_from_check;
use super::span::{Selection, select_checks};
use super::{Direction, OutcomeSet, StoredResult};
use crate::incidents::Incident;
use crate::limits::{EVIDENCE_LOOKBACK, EVIDENCE_SEARCH_WINDOW, MAX_EVIDENCE_CANDIDATES};
use crate::series::{self, Series};
use crate::{StoreError, Tx};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::incident::Track;
use hyperverge_control_core::time::{Micros, TimestampMicros};
use hyperverge_protocol::wire::Outcome;
use std::cmp::Reverse;

const LOOKBACK: Micros = EVIDENCE_LOOKBACK.to_micros();
const SEARCH_WINDOW: Micros = EVIDENCE_SEARCH_WINDOW.to_micros();

/// A representative failed check for an incident, and a successful check to compare it with.
#[derive(Debug)]
pub struct Evidence {
    pub failed_check: StoredResult,
    /// The next check from a healthy region, falling back to the last success before
    /// `failed_check`.
    pub healthy_check: Option<StoredResult>,
}

/// Finds evidence for an incident. Returns `None` if it was not caused by failed checks, or if
/// those checks have been deleted.
pub async fn find_evidence(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident: &Incident,
) -> Result<Option<Evidence>, StoreError> {
    if incident.track == Track::Certificate {
        return Ok(None);
    }
    let Some(monitor_id) = incident.monitor_id() else { return Ok(None) };

    let all_series = series::list_for_monitor(tx, organisation_id, monitor_id, None).await?;
    let ended_at = match incident.ended_at() {
        Some(at) => at,
        None => tx.now().await?,
    };
    let start = incident.started_at.to_micros();
    let end = ended_at.to_micros();

    let mut failures =
        load_boundary_failures(tx, &all_series, incident.verdict, start, end).await?;
    // Sort so that the most representative failure is last.
    failures.sort_by_key(|result| {
        let is_failure = result.outcome == i64::from(Outcome::Fail as i32);
        let is_during_incident = result.started_at >= start;
        (
            result.reason == incident.cause,
            is_failure,
            result.has_response(),
            is_during_incident,
            Reverse(result.due_at),
        )
    });
    let Some(failed_check) = failures.pop() else { return Ok(None) };

    let mut successes = next_successes(tx, &all_series, &failed_check, end).await?;
    // Prefer regions that stayed healthy over regions that failed later.
    successes.sort_by_key(|success| {
        (failures.iter().all(|failure| failure.region != success.region), Reverse(success.due_at))
    });
    let healthy_check = match successes.pop() {
        Some(success) => Some(success),
        None => last_success(tx, &all_series, &failed_check).await?,
    };
    Ok(Some(Evidence { failed_check, healthy_check }))
}

/// Returns each region's first and last failures, because compaction retains the responses for
/// those checks.
async fn load_boundary_failures(
    tx: &mut Tx,
    all_series: &[Series],
    verdict: Verdict,
    start: TimestampMicros,
    end: TimestampMicros,
) -> Result<Vec<StoredResult>, StoreError> {
    let degraded_outcome =
        matches!(verdict, Verdict::Up | Verdict::Degraded).then_some(Outcome::Degraded);
    let outcomes = OutcomeSet::new(degraded_outcome.into_iter().chain([Outcome::Fail]));
    let searches = [
        (start - LOOKBACK..=end.min(start + SEARCH_WINDOW), Direction::OldestFirst),
        (start.max(end - SEARCH_WINDOW)..=end, Direction::NewestFirst),
    ];

    let mut failures = Vec::new();
    for (range, direction) in searches {
        let selection = Selection { range, outcomes, direction, limit: MAX_EVIDENCE_CANDIDATES };
        failures.extend(load_results(tx, all_series, &selection).await?);
    }
    Ok(failures)
}

/// Returns the first check after `failed_check` from each other region, provided that it succeeded
/// before `end`.
async fn next_successes(
    tx: &mut Tx,
    all_series: &[Series],
    failed_check: &StoredResult,
    end: TimestampMicros,
) -> Result<Vec<StoredResult>, StoreError> {
    let range =
        failed_check.due_at..=(end - Micros::MICROSECOND).min(failed_check.due_at + SEARCH_WINDOW);
    let selection = Selection::any_outcome(range, Direction::OldestFirst, 1);
    let mut successes = load_results(tx, all_series, &selection).await?;
    successes.retain(|result| {
        result.region != failed_check.region && result.outcome == i64::from(Outcome::Ok as i32)
    });
    Ok(successes)
}

/// Returns the last success before `failed_check`, preferring the same region.
async fn last_success(
    tx: &mut Tx,
    all_series: &[Series],
    failed_check: &StoredResult,
) -> Result<Option<StoredResult>, StoreError> {
    let selection = Selection {
        range: failed_check.due_at - SEARCH_WINDOW..=failed_check.due_at - Micros::MICROSECOND,
        outcomes: OutcomeSet::new([Outcome::Ok]),
        direction: Direction::NewestFirst,
        limit: 1,
    };
    let successes = load_results(tx, all_series, &selection).await?;
    Ok(successes
        .into_iter()
        .max_by_key(|result| (result.region == failed_check.region, result.due_at)))
}

async fn load_results(
    tx: &mut Tx,
    all_series: &[Series],
    selection: &Selection,
) -> Result<Vec<StoredResult>, StoreError> {
    let mut results = Vec::new();
    for series in all_series {
        let checks = select_checks(tx, series, selection).await?;
        results.extend(checks.into_iter().map(|check| result_from_check(series, check)));
    }
    Ok(results)
}
