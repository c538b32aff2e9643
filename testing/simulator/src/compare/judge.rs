//! Scores alerts against the ground truth.
//!
//! An alert is only correct while the target is failing or shortly afterwards, and a fault only
//! counts as detected if the first correct alert arrives in time. Both bounds are the same for
//! every rule. They exclude the group wait, so that no rule is penalised for how it groups alerts.
//!
//! | Alert raised after | Result |
//! |---|---|
//! | The end of the fault plus [`STALE_AFTER_MS`] | Incorrect, because nothing is failing any more |
//! | The start of the fault plus [`MAX_DETECTION_DELAY_MS`], for the first alert | Correct, but the fault counts as undetected |

use super::label::{Due, Label};
use crate::control::note::Note;
use crate::world::World;
use crate::world::cast::MonitorIndex;
use hyperverge_control_core::notification::NoticeKind;
use hyperverge_control_core::subject::SubjectKind;

/// How long after a fault ends an alert about it is still correct. This equals the longest check
/// interval, because a region can't observe the recovery until its next check.
pub(super) const OVER_MS: i64 = 60_000;
/// Maximum delay for a fault to count as detected.
///
/// The slowest rule needs less than this when it works as configured: three one-minute intervals
/// plus their timeouts. After a longer delay, customers would report the outage first.
pub(super) const LATEST_MS: i64 = 300_000;

/// A notification sent by a contender.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Page {
    /// When the notification was sent, in milliseconds since the start of the run.
    pub(super) at: i64,
    /// Whether the notification announces a new outage, rather than an escalation or a recovery.
    pub(super) opens: bool,
    /// Whether the notification announces that a monitor is degraded, has no data or has an
    /// unconfirmed failure.
    pub(super) warns: bool,
    pub(super) monitors: Vec<MonitorIndex>,
    /// How long the notification was delayed so that related incidents could be grouped with it.
    pub(super) waited: i64,
}

/// Returns HyperVerge's notifications about monitors.
pub(super) fn of_product(world: &World) -> Vec<Page> {
    let incidents = &world.control.db.incidents;
    let notified = world.lines.iter().filter_map(|line| match &line.note {
        Note::Notified(sent) => Some((line.at, sent)),
        _ => None,
    });

    let pages = notified.map(|(at, sent)| {
        let subjects = sent.members.iter().filter_map(|id| incidents.get(id));
        let of_monitor = |(kind, index)| (kind == SubjectKind::Monitor).then_some(index);
        let begins = sent.kind == NoticeKind::Opened || sent.opening_included;
        Page {
            at,
            opens: begins && !sent.quiet,
            warns: begins && sent.quiet,
            monitors: subjects.filter_map(|row| of_monitor(row.subject)).collect(),
            waited: sent.waited,
        }
    });
    pages.filter(|page| !page.monitors.is_empty()).collect()
}

/// Returns the notifications of the alternative rule with the given index.
pub(super) fn of_rule(world: &World, rule: usize) -> Vec<Page> {
    let lines = world.rule_lines.iter().filter(|line| line.rule == rule);
    let page = |line: &crate::world::RuleLine| Page {
        at: line.at,
        opens: line.page.kind == NoticeKind::Opened,
        warns: false,
        monitors: line.page.monitors.clone(),
        waited: line.page.waited,
    };
    lines.map(page).collect()
}

/// A contender's score for one case.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Score {
    /// Number of outage alerts that include an affected monitor and were sent during the fault.
    pub right: u64,
    /// Number of outage alerts that include no affected monitor, weren't warranted by the fault, or
    /// were sent long after it ended.
    pub wrong: u64,
    /// Total number of notifications of all kinds.
    pub notices: u64,
    /// Number of notifications that warn about a monitor that isn't down in a quorum of regions.
    pub warnings: u64,
    /// Time from the start of the fault to the first correct alert, in milliseconds, excluding the
    /// group wait. `None` if that alert was missing or too late.
    pub delay: Option<i64>,
    /// The group wait of the first correct alert.
    pub waited: i64,
}

impl Score {
    /// Returns `true` if the fault was detected in time.
    pub fn found(&self) -> bool {
        self.delay.is_some()
    }

    /// Returns `true` if there was a correct alert, but it came too late.
    pub fn late(&self) -> bool {
        self.right > 0 && self.delay.is_none()
    }
}

impl Page {
    /// Returns when the problem was detected, before the group wait, in milliseconds since the
    /// start of the run.
    fn known_at(&self) -> i64 {
        self.at - self.waited
    }

    fn is_about(&self, label: &Label) -> bool {
        let failing = self.monitors.iter().any(|it| label.failing.contains(it));
        failing && self.at >= label.from && self.known_at() <= label.until + OVER_MS
    }
}

/// Scores a contender's alerts against the case's label.
pub(super) fn score(pages: &[Page], label: &Label) -> Score {
    let mut score = Score::default();
    for page in pages {
        score.notices += 1;
        score.warnings += u64::from(page.warns);
        if !page.opens {
            continue;
        }
        if label.due == Due::NoPage || !page.is_about(label) {
            score.wrong += 1;
            continue;
        }

        score.right += 1;
        let delay = (page.known_at() - label.from).max(0);
        if score.right == 1 && delay <= LATEST_MS {
            score.delay = Some(delay);
            score.waited = page.waited;
        }
    }
    score
}

#[cfg(test)]
mod tests {
    use super::*;

    fn page(at: i64, monitors: &[MonitorIndex]) -> Page {
        Page { at, opens: true, warns: false, monitors: monitors.to_vec(), waited: 5_000 }
    }

    fn label(due: Due) -> Label {
        let failing = if due == Due::NoPage { Vec::new() } else { vec![1, 2] };
        Label { due, failing, from: 10_000, until: 60_000, wanted: None, at_once: true }
    }

    #[test]
    fn only_alerts_about_failing_monitors_are_right() {
        let pages =
            [page(9_000, &[1]), page(21_000, &[2, 3]), page(22_000, &[3]), page(30_000, &[1])];
        let score = score(&pages, &label(Due::Page));
        assert_eq!((score.right, score.wrong, score.notices), (2, 2, 4));
        assert_eq!((score.delay, score.waited), (Some(6_000), 5_000));
    }

    #[test]
    fn every_page_is_wrong_where_none_is_due() {
        let judged = score(&[page(21_000, &[1])], &label(Due::NoPage));
        assert_eq!((judged.right, judged.wrong), (0, 1));
        let mut resolved = page(21_000, &[1]);
        resolved.opens = false;
        assert_eq!(score(&[resolved], &label(Due::NoPage)).wrong, 0);
    }

    #[test]
    fn a_warning_is_a_notice_and_neither_right_nor_wrong() {
        let warning = Page { opens: false, warns: true, ..page(21_000, &[1]) };
        for due in [Due::Page, Due::NoPage] {
            let judged = score(std::slice::from_ref(&warning), &label(due));
            assert_eq!((judged.notices, judged.warnings), (1, 1));
            assert_eq!((judged.right, judged.wrong, judged.delay), (0, 0, None));
        }
    }

    #[test]
    fn a_page_about_what_is_long_over_is_wrong() {
        let in_time = page(60_000 + OVER_MS + 5_000, &[1]);
        let mut over = in_time.clone();
        over.at += 1;
        let judged = |page| score(&[page], &label(Due::Page));
        assert_eq!((judged(in_time.clone()).right, judged(in_time).wrong), (1, 0));
        assert_eq!((judged(over.clone()).right, judged(over.clone()).wrong), (0, 1));
        assert!(!judged(over).found());
    }

    #[test]
    fn a_fault_is_not_found_by_a_page_that_comes_too_late() {
        let long = Label { until: 900_000, ..label(Due::Page) };
        let last = page(10_000 + LATEST_MS + 5_000, &[1]);
        let mut late = last.clone();
        late.at += 1;
        assert_eq!(score(std::slice::from_ref(&last), &long).delay, Some(LATEST_MS));
        let judged = score(&[late.clone(), page(500_000, &[2])], &long);
        assert_eq!((judged.right, judged.wrong, judged.delay), (2, 0, None));
        assert!(judged.late() && !judged.found());
        let early = score(&[page(21_000, &[1]), late], &long);
        assert_eq!((early.right, early.delay), (2, Some(6_000)), "told again, but found");
    }
}
