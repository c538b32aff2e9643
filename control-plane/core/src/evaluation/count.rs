//! Counts the reports of one region.

use crate::correlation::{
    CheckReport, Newest, SlotReport, StateRow, StreakCounter, Thresholds, confirmation,
    is_inconclusive,
};

/// A region's state after its reports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Counted {
    /// `None`: steadily up, or no data yet.
    pub row: Option<StateRow>,
    /// When the region's present failures began, if a report may request confirmation checks.
    /// `None` if the last report ended the failures.
    pub streak_began_at: Option<i64>,
}

/// Counts the `reports` of one region into its `row`. They may come in any order.
pub fn count_reports(
    (revision, thresholds): (i64, Thresholds),
    row: Option<StateRow>,
    newest_before: Option<Newest>,
    mut reports: Vec<&SlotReport>,
    now: i64,
) -> Counted {
    reports.sort_by_key(|report| report.order());
    let mut counter = StreakCounter::new(revision, thresholds, row, newest_before);
    let mut asks = false;
    for report in reports {
        counter.step(report, now);
        // A failed confirmation check does not request further ones.
        let SlotReport::Check(CheckReport { confirmation: None, started_at, .. }) = report else {
            continue;
        };
        let failures = counter.row().map_or(0, |row| row.failures);
        asks |= failing_since(counter.row()).is_some_and(|began| {
            confirmation::may_ask(failures, thresholds.fail_after, began, *started_at)
        });
    }
    let row = counter.into_row();
    let streak_began_at = failing_since(row.as_ref()).filter(|_| asks);
    Counted { row, streak_began_at }
}

/// When the present failures began, unless they are inconclusive.
fn failing_since(row: Option<&StateRow>) -> Option<i64> {
    let row = row.filter(|row| row.failures > 0)?;
    let inconclusive = row.reason.as_deref().is_some_and(is_inconclusive);
    row.streak_began.filter(|_| !inconclusive)
}
