//! Finds the check that best illustrates an incident's failure, and a successful check for
//! comparison.

use super::read::read;
use super::span::{Selection, selected};
use super::{Direction, Outcomes, StoredResult};
use crate::incidents::Incident;
use crate::limits::{EVIDENCE_LEAD_MS, EVIDENCE_REACH_MS, EVIDENCE_RESULTS};
use crate::series::{self, Series};
use crate::{StoreError, Tx};
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::incident::Track;
use hyperverge_control_core::time::{Micros, TimestampMicros};
use hyperverge_protocol::wire::Outcome;
use std::cmp::Reverse;

const LEAD_US: Micros = EVIDENCE_LEAD_MS.to_micros();
const REACH_US: Micros = EVIDENCE_REACH_MS.to_micros();

/// A representative failed check for an incident, and a successful check to compare it with.
#[derive(Debug)]
pub struct Evidence {
    pub failed: StoredResult,
    /// The next check from a healthy region, falling back to the last success before `failed`.
    pub healthy: Option<StoredResult>,
}

/// Finds evidence for an incident. Returns `None` if it was not caused by failed checks, or if
/// those checks have been deleted.
pub async fn evidence(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident: &Incident,
) -> Result<Option<Evidence>, StoreError> {
    if incident.track == Track::Certificate {
        return Ok(None);
    }
    let Some(monitor_id) = incident.monitor_id() else { return Ok(None) };

    let all = series::of_monitor(tx, organisation_id, monitor_id, None).await?;
    let ended_at = match incident.ended_at() {
        Some(at) => at,
        None => tx.now().await?,
    };
    let (start, end) = (incident.started_at.to_micros(), ended_at.to_micros());

    let mut failures = failures(tx, &all, incident.verdict, (start, end)).await?;
    // Sort so that the most representative failure is last.
    failures.sort_by_key(|one| {
        let is_failure = one.outcome == i64::from(Outcome::Fail as i32);
        let is_within = one.started_us >= start;
        (one.reason == incident.cause, is_failure, one.has_answer(), is_within, Reverse(one.due_us))
    });
    let Some(failed) = failures.pop() else { return Ok(None) };

    let mut next = next_successes(tx, &all, &failed, end).await?;
    // Prefer regions that stayed healthy over regions that failed later.
    next.sort_by_key(|one| {
        (failures.iter().all(|it| it.region != one.region), Reverse(one.due_us))
    });
    let healthy = match next.pop() {
        Some(healthy) => Some(healthy),
        None => last_success(tx, &all, &failed).await?,
    };
    Ok(Some(Evidence { failed, healthy }))
}

/// Returns each region's first and last failures, because compaction retains the responses for
/// those checks.
async fn failures(
    tx: &mut Tx,
    all: &[Series],
    verdict: Verdict,
    (start, end): (TimestampMicros, TimestampMicros),
) -> Result<Vec<StoredResult>, StoreError> {
    let degraded = matches!(verdict, Verdict::Up | Verdict::Degraded).then_some(Outcome::Degraded);
    let outcomes = Outcomes::of(degraded.into_iter().chain([Outcome::Fail]));
    let ends = [
        (start - LEAD_US..=end.min(start + REACH_US), Direction::OldestFirst),
        (start.max(end - REACH_US)..=end, Direction::NewestFirst),
    ];

    let mut found = Vec::new();
    for (range, direction) in ends {
        let selection = Selection { range, outcomes, direction, most: EVIDENCE_RESULTS };
        found.extend(results(tx, all, &selection).await?);
    }
    Ok(found)
}

/// Returns the first check after `failed` from each other region, provided that it succeeded before
/// `end`.
async fn next_successes(
    tx: &mut Tx,
    all: &[Series],
    failed: &StoredResult,
    end: TimestampMicros,
) -> Result<Vec<StoredResult>, StoreError> {
    let range = failed.due_us..=(end - Micros::MICROSECOND).min(failed.due_us + REACH_US);
    let next = Selection::all(range, Direction::OldestFirst, 1);
    let mut found = results(tx, all, &next).await?;
    found.retain(|one| one.region != failed.region && one.outcome == i64::from(Outcome::Ok as i32));
    Ok(found)
}

/// Returns the last success before `failed`, preferring the same region.
async fn last_success(
    tx: &mut Tx,
    all: &[Series],
    failed: &StoredResult,
) -> Result<Option<StoredResult>, StoreError> {
    let last = Selection {
        range: failed.due_us - REACH_US..=failed.due_us - Micros::MICROSECOND,
        outcomes: Outcomes::of([Outcome::Ok]),
        direction: Direction::NewestFirst,
        most: 1,
    };
    let found = results(tx, all, &last).await?;
    Ok(found.into_iter().max_by_key(|one| (one.region == failed.region, one.due_us)))
}

async fn results(
    tx: &mut Tx,
    all: &[Series],
    selection: &Selection,
) -> Result<Vec<StoredResult>, StoreError> {
    let mut found = Vec::new();
    for series in all {
        let checks = selected(tx, series, selection).await?;
        found.extend(checks.into_iter().map(|check| read(series, check)));
    }
    Ok(found)
}
