//! Determines the next notification step for a single incident.

use super::cause::has_parent_as_cause;
use super::parents::Graph;
use super::{Candidate, RECHECK_MS, SuppressionReason, Waiting};
use crate::correlation::Verdict;
use crate::notification::NoticeKind;
use crate::notification::suppression::SuppressionKind;
use crate::subject::SubjectKind;
use crate::time::{TimeDelta, Timestamp};

/// Maximum time that a notification waits for a monitor's only region to check another target.
const REGION_UNSEEN_MS: TimeDelta = TimeDelta::from_secs(30);

/// Explanation recorded when an outage notification is dropped because the quorum was lost.
pub const QUORUM_ENDED: &str = "it fell below its quorum before the notification was due";

const SUPPRESSED: &str = "it was over while the notification was suppressed";

/// The next notification step for an incident.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Stage<'a> {
    /// No notification is due.
    Rests,
    /// The outage isn't suppressed, but its announcement isn't due yet or is waiting for another
    /// check from the monitor's only region.
    OpensSoon,
    /// The warning isn't due yet, but may be announced early in another warning's group.
    WarnsSoon,
    /// Announce the incident, together with its resolution if it is already `resolved`.
    Opens {
        event: i64,
        quiet: bool,
        over: bool,
    },
    Widens {
        event: i64,
        quiet: bool,
    },
    Ends {
        event: i64,
        quiet: bool,
    },
    /// No notification is needed.
    Done {
        why: &'static str,
    },
    /// The failure dropped below the quorum, so only low-priority notifications may follow.
    Shrank,
    /// The notification is delayed. `down_parent` is set if the cause is a parent monitor that is
    /// down.
    Suppressed {
        until: Timestamp,
        reason: SuppressionReason,
        why: String,
        down: Option<&'a str>,
    },
}

/// Returns the next notification step for `candidate` at `now`.
pub(super) fn stage<'a>(candidate: &'a Candidate, graph: &Graph<'a>, now: Timestamp) -> Stage<'a> {
    let find = |kind, quiet| {
        let mut all = candidate.waiting.iter();
        all.find(|waiting: &&Waiting| waiting.kind == kind && waiting.quiet == quiet)
    };

    // Wait for the verdict history, which is needed to tell whether a suppression covered the whole
    // outage.
    if end_waits(candidate, now) {
        return Stage::Rests;
    }

    let ended = end_of(candidate);
    if let Some(opening) = find(NoticeKind::Opened, false) {
        return opens(candidate, *opening, ended, graph, now);
    }
    if let Some(ended) = ended {
        return match find(NoticeKind::Opened, true) {
            Some(_) => Stage::Done { why: "it was over before the notification was due" },
            None => Stage::Ends { event: ended.event_number, quiet: ended.quiet },
        };
    }

    if let Some(widened) = find(NoticeKind::Widened, false) {
        return match by_suppression(candidate, now) {
            _ if widened.due_at > now => Stage::Rests,
            _ if candidate.verdict == Verdict::Unknown => not_fresh(now),
            _ if candidate.verdict != Verdict::Down => Stage::Shrank,
            Some(stage) => stage,
            None => Stage::Widens { event: widened.event_number, quiet: false },
        };
    }

    if let Some(opening) = find(NoticeKind::Opened, true) {
        return match quietly(candidate, *opening, graph, now) {
            stage if opening.due_at <= now => stage,
            Stage::Opens { .. }
                if candidate.is_degraded() || candidate.traits.token_server.is_some() =>
            {
                Stage::WarnsSoon
            }
            _ => Stage::Rests,
        };
    }

    // Certificate incidents and subjects other than monitors can escalate without a quorum.
    match find(NoticeKind::Widened, true).filter(|widened| widened.due_at <= now) {
        Some(widened) => by_suppression(candidate, now)
            .unwrap_or(Stage::Widens { event: widened.event_number, quiet: true }),
        None => Stage::Rests,
    }
}

/// Returns `true` if the candidate has a resolution intent that isn't due yet, usually because it
/// is waiting for the verdict history.
pub(super) fn end_waits(candidate: &Candidate, now: Timestamp) -> bool {
    end_of(candidate).is_some_and(|end| end.due_at > now)
}

fn end_of(candidate: &Candidate) -> Option<&Waiting> {
    candidate.waiting.iter().rfind(|waiting| waiting.kind == NoticeKind::Resolved)
}

fn opens<'a>(
    candidate: &'a Candidate,
    opening: Waiting,
    ended: Option<&Waiting>,
    graph: &Graph<'a>,
    now: Timestamp,
) -> Stage<'a> {
    let due = opening.due_at <= now;
    let over = ended.is_some() || candidate.resolved;
    let suppressed_stage =
        || by_parent(candidate, graph, now).or_else(|| by_suppression(candidate, now));

    if over {
        if candidate.was_covered {
            return Stage::Done { why: SUPPRESSED };
        }
        if candidate.notify_at.is_some_and(|at| candidate.ended_at.unwrap_or(now) < at) {
            return Stage::Done { why: "it was shorter than `notify_after`" };
        }
        let outage = ended.filter(|ended| !ended.quiet);
        return match (suppressed_stage(), outage) {
            (None, Some(_)) if !due => Stage::Rests,
            (None, Some(ended)) => {
                Stage::Opens { event: ended.event_number, quiet: false, over: true }
            }
            (Some(_), _) => Stage::Done { why: SUPPRESSED },
            (None, None) => Stage::Done { why: "it ended before the notification was due" },
        };
    }

    let stage = match candidate.verdict {
        Verdict::Down => (suppressed_stage().or_else(|| by_length(candidate, now)))
            .or_else(|| by_region(candidate, now)),
        Verdict::Unknown if candidate.subject == SubjectKind::Monitor => Some(not_fresh(now)),
        // Wait for the regions to recover, unless a parent may be the cause. Users already know
        // about the parent's or the group's failure in that case.
        _ if candidate.recovers && !has_parent_as_cause(candidate) => {
            Some(waits_for_votes("its regions are recovering", now))
        }
        _ => Some(Stage::Shrank),
    };

    match stage {
        None if due => Stage::Opens { event: opening.event_number, quiet: false, over: false },
        None | Some(Stage::OpensSoon) => Stage::OpensSoon,
        Some(_) if !due => Stage::Rests,
        Some(stage) => stage,
    }
}

fn quietly<'a>(
    candidate: &'a Candidate,
    opening: Waiting,
    graph: &Graph<'a>,
    now: Timestamp,
) -> Stage<'a> {
    if candidate.resolved {
        return Stage::Done { why: "it was over before the notification was due" };
    }
    if candidate.paged {
        return Stage::Done { why: "it was announced as an outage" };
    }
    if candidate.notified_by_region {
        return Stage::Done { why: "the notification about its region includes it" };
    }

    let suppressed_stage =
        by_parent(candidate, graph, now).or_else(|| by_suppression(candidate, now));
    suppressed_stage.or_else(|| by_length(candidate, now)).unwrap_or(Stage::Opens {
        event: opening.event_number,
        quiet: true,
        over: false,
    })
}

fn by_parent<'a>(candidate: &'a Candidate, graph: &Graph<'a>, now: Timestamp) -> Option<Stage<'a>> {
    graph.suppression_of(candidate, now).map(|suppressed| Stage::Suppressed {
        until: suppressed.until,
        reason: SuppressionReason::Parent,
        why: suppressed.why,
        down: suppressed.down,
    })
}

/// Delays a single-region monitor until its region has checked another target, which shows whether
/// the region's own network has failed. Monitors that fail in the meantime share the notification.
fn by_region(candidate: &Candidate, now: Timestamp) -> Option<Stage<'static>> {
    let unseen = candidate.others_healthy_at.is_some_and(|at| at < candidate.started_at);
    (unseen && now - candidate.started_at < REGION_UNSEEN_MS).then_some(Stage::OpensSoon)
}

fn by_length(candidate: &Candidate, now: Timestamp) -> Option<Stage<'static>> {
    let notify_at = candidate.notify_at.filter(|at| *at > now)?;
    Some(Stage::Suppressed {
        until: notify_at.min(now.saturating_add(RECHECK_MS)),
        reason: SuppressionReason::NotifyAfter,
        why: "it has not lasted for `notify_after` yet".to_owned(),
        down: None,
    })
}

fn not_fresh(now: Timestamp) -> Stage<'static> {
    waits_for_votes("the results of its regions are too old", now)
}

fn waits_for_votes(why: &str, now: Timestamp) -> Stage<'static> {
    Stage::Suppressed {
        until: now.saturating_add(TimeDelta::from_secs(1)),
        reason: SuppressionReason::Votes,
        why: why.to_owned(),
        down: None,
    }
}

fn by_suppression(candidate: &Candidate, now: Timestamp) -> Option<Stage<'static>> {
    let suppression = candidate.suppression.as_ref()?;
    let (reason, what) = match suppression.kind {
        SuppressionKind::Silence => (SuppressionReason::Silence, "silence"),
        SuppressionKind::Maintenance => (SuppressionReason::Maintenance, "maintenance window"),
    };
    Some(Stage::Suppressed {
        until: suppression.until.min(now.saturating_add(RECHECK_MS)),
        reason,
        why: format!("suppressed by the {what} {}", suppression.name),
        down: None,
    })
}
