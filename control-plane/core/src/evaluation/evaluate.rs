//! Computes a monitor's verdict and incident change from its regions' reports.

use super::backlog::is_catching_up;
use super::restart::{keeps_incident, was_edited};
use super::state::next_state;
use super::{
    FailureStreak, MonitorChanges, MonitorSnapshot, MonitorState, Outdated, RegionReports,
    WatchedMonitor, count_for_rate, count_reports,
};
use crate::correlation::{
    Evaluation, NoVote, RegionState, Scope, Thresholds, Verdict, is_inconclusive,
};
use crate::failure_rate::RecentChecks;
use crate::incident::{EventKind, Input, Open, Plan, plan, recovered_at};
use crate::time::{TimeDelta, Timestamp};

/// How far back the verdict history is recalculated when an incident resolves.
const RECHECKED_MS: TimeDelta = TimeDelta::from_hours(1);
/// How long a new incident is kept open while another region is starting to fail.
const SPREAD_MS: TimeDelta = TimeDelta::from_secs(5);

/// Applies `reports`, evaluates the monitor and returns the changes to store. Also updates the
/// region state rows in `snapshot`.
pub fn evaluate(
    snapshot: &mut MonitorSnapshot,
    reports: &[RegionReports],
    group_wait_ms: TimeDelta,
    now: Timestamp,
) -> MonitorChanges {
    evaluate_for(snapshot, reports, (group_wait_ms, None), now)
}

/// Like [`evaluate`], but can skip a flapping incident's settling period (see
/// [`Input::settle_skipped_by`]).
pub(super) fn evaluate_for(
    snapshot: &mut MonitorSnapshot,
    reports: &[RegionReports],
    (group_wait_ms, wait_ended_by): (TimeDelta, Option<String>),
    now: Timestamp,
) -> MonitorChanges {
    let mut changes = MonitorChanges::default();
    for region in reports {
        count(snapshot, region, now, &mut changes);
    }
    if !snapshot.monitor.spec.enabled {
        return changes;
    }

    changes.recent = count_rate(&mut snapshot.monitor, reports, now);
    let MonitorSnapshot { monitor, state, incident, delayed_until } = &*snapshot;
    let evaluation = monitor.vote(now, state.verdict);
    let mut next = next_state(snapshot, &evaluation, now);

    // Require the previous verdict to be unknown too, because a new verdict's start time may be
    // backdated.
    let is_unknown = (evaluation.verdict, state.verdict) == (Verdict::Unknown, Verdict::Unknown);
    let missing_since = delayed_until.map_or(next.since, |until| until.max(next.since));
    let revoked = monitor.seats.iter().filter(|seat| seat.no_vote == Some(NoVote::Revoked));
    let input = Input {
        unknown_since: is_unknown.then(|| monitor.missing_since(missing_since)),
        open: incident.clone(),
        turns: next.turns,
        settle_until: next.settle_until,
        wait_ended_by,
        recovered_at: next.recovered_at,
        revoked: revoked.map(|seat| seat.region.clone()).collect(),
        ..Input::new(&monitor.spec, evaluation, group_wait_ms)
    };
    if is_catching_up(snapshot, &input.evaluation, now) {
        // Return the input anyway, so that a new failure can still trigger a confirmation.
        return MonitorChanges { input: Some(input), ..changes };
    }

    let Plan { change, settle_until, turns } =
        match keeps_incident(snapshot, &input.evaluation, now)
            || is_spreading(snapshot, &input.evaluation, now)
        {
            true => {
                next.scope = Some(Scope::Local);
                Plan { change: None, settle_until: input.settle_until, turns: input.turns.clone() }
            }
            false => plan(&input, now),
        };
    (next.settle_until, next.turns) = (settle_until, turns);

    let is_unproven = |open: &Open| change.is_none() && open.proof(&input.evaluation).is_none();
    if next.verdict == Verdict::Up && incident.as_ref().is_some_and(is_unproven) {
        // Set a scope so that the monitor keeps being evaluated until the failed regions report
        // again or are removed.
        next.scope.get_or_insert(Scope::Local);
    }

    if change.as_ref().is_some_and(|change| change.kind() == EventKind::Resolved) {
        changes.recovered_at = Some(recovered_at(&input, now));
        let outage = incident.as_ref().filter(|open| open.widest_down.is_some());
        let is_seen = input.evaluation.silent == 0;
        let has_no_time = changes.recovered_at == Some(now) && !reports.is_empty() && is_seen;
        // A region without data may have observed the recovery first, and report it later.
        let is_open = |open: &Open| has_no_time || !open.unseen(&input.evaluation).is_empty();
        changes.is_recovery_uncertain = outage.is_some_and(is_open) || was_edited(monitor, now);
        changes.has_warning_left = incident.as_ref().is_some_and(|open| {
            open.is_above_warning || (open.is_outage() && input.evaluation.scope.is_some())
        });
    }

    mark_record(snapshot, &next, &mut changes, now);
    if next != *state {
        next.generation = state.generation + 1;
        changes.state = Some(next);
    }
    changes.input = Some(input);
    changes.change = change;
    changes
}

/// Records in `changes` which part of the verdict history must be recalculated.
fn mark_record(
    snapshot: &MonitorSnapshot,
    next: &MonitorState,
    changes: &mut MonitorChanges,
    now: Timestamp,
) {
    let MonitorSnapshot { monitor, state, incident, .. } = snapshot;
    let changed = (next.verdict != state.verdict).then_some(next.since);
    // Recalculate resolved incidents, because the history may reveal an earlier recovery or several
    // separate outages.
    let resolved = incident.as_ref().zip(changes.recovered_at);
    let resolved = resolved.map(|(open, at)| open.started_at.max(at - RECHECKED_MS));
    for from in changed.into_iter().chain(resolved) {
        changes.outdated = Outdated { from, is_late: false }.and(changes.outdated);
    }

    // Results that were already stale on arrival don't set a recovery time, so it has to come from
    // the verdict history.
    let is_guessed = state.verdict == Verdict::Unknown
        && [next.recovered_at, changes.recovered_at].contains(&Some(now))
        && !was_edited(monitor, now);
    if let Some(open) = incident.as_ref().filter(|open| is_guessed && open.widest_down.is_some()) {
        let from = open.started_at.max(now - RECHECKED_MS);
        changes.outdated = Outdated { from, is_late: true }.and(changes.outdated);
    }
}

/// Returns `true` if a new, unannounced incident would resolve just as another region starts to
/// fail.
///
/// Regions notice a brief outage one after another, but it should result in a single incident.
fn is_spreading(snapshot: &MonitorSnapshot, evaluation: &Evaluation, now: Timestamp) -> bool {
    let MonitorSnapshot { monitor, incident, state, .. } = snapshot;
    let is_young = |open: &Open| (TimeDelta::ZERO..SPREAD_MS).contains(&(now - open.opened_at));
    let is_unknown =
        incident.as_ref().is_some_and(|it| !it.is_announced() && !it.stays_warning && is_young(it));
    is_unknown
        && state.settle_until.is_none()
        && (evaluation.verdict, evaluation.down) == (Verdict::Up, 0)
        && begins_to_fail(monitor)
}

/// Returns `true` if any region is still up but failed its latest check.
pub(super) fn begins_to_fail(monitor: &WatchedMonitor) -> bool {
    monitor.seats.iter().filter_map(|seat| seat.row.as_ref()).any(|row| {
        (row.state, row.revision) == (RegionState::Up, monitor.revision)
            && row.failures > 0
            && !row.reason.as_deref().is_some_and(is_inconclusive)
    })
}

/// Updates failure rate detection, and returns the monitor's recent checks if they changed.
fn count_rate(
    monitor: &mut WatchedMonitor,
    reports: &[RegionReports],
    now: Timestamp,
) -> Option<RecentChecks> {
    let before = monitor.recent.clone();
    let all = reports.iter().flat_map(|it| it.reports.iter().map(|report| (it.region_id, report)));
    count_for_rate(&mut monitor.recent, (&monitor.spec, &mut monitor.seats), all, now);
    (monitor.recent != before).then(|| monitor.recent.clone())
}

fn count(
    snapshot: &mut MonitorSnapshot,
    region: &RegionReports,
    now: Timestamp,
    changes: &mut MonitorChanges,
) {
    let monitor = &mut snapshot.monitor;
    let seat = monitor.seats.iter_mut().find(|seat| seat.region_id == Some(region.region_id));
    let Some(seat) = seat.filter(|seat| seat.held.is_some()) else { return };

    let rule = (monitor.revision, Thresholds::of(&monitor.spec));
    let reports = region.reports.iter().collect();
    let counted = count_reports(rule, seat.row.clone(), region.newest_before, reports, now);
    changes.outdated = counted.outdated.map_or(changes.outdated, |it| it.and(changes.outdated));
    let is_same = counted.row == seat.row;
    // Keep the recovery row in memory even if it isn't stored, because the verdict needs the
    // recovery time.
    seat.row = counted.row.clone().or(counted.recovered);
    if is_same {
        return;
    }

    if let (Some(began_at), Some(agent_id)) = (counted.streak_began_at, &region.failing_agent) {
        let agent_id = agent_id.clone();
        changes.streaks.push(FailureStreak { region_id: region.region_id, began_at, agent_id });
    }
    changes.rows.push((region.region_id, counted.row));
}
