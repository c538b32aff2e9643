//! Compares a recomputed verdict history with the stored history.

use super::{verdict_at, within};
use crate::correlation::Verdict;
use crate::time::{TimeDelta, Timestamp};
use crate::time_text::utc;
use crate::uptime::VerdictChange;
use std::collections::BTreeSet;
use std::ops::Range;

/// Minimum duration of a correction that is reported to users.
const NOTABLE_MS: TimeDelta = TimeDelta::from_secs(1);
/// Maximum number of corrections reported per recomputation step.
const CORRECTIONS: usize = 100;

/// The changes to make to the stored verdict history.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Rewrite {
    /// Replacement for the stored changes in the range, including its end, or `None` if the stored
    /// changes are correct.
    pub changes: Option<Vec<VerdictChange>>,
    pub corrections: Vec<Correction>,
    /// When the last computed verdict started, if it differs from the verdict that live evaluation
    /// has already stored for the end of the range.
    pub differs_since: Option<Timestamp>,
}

/// A period whose verdict was corrected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Correction {
    pub range: Range<Timestamp>,
    pub before: Option<Verdict>,
    pub after: Option<Verdict>,
}

impl Correction {
    /// Describes the correction, which was made at `corrected_at`, for display to users.
    pub fn sentence(&self, corrected_at: Timestamp) -> String {
        let word = |verdict: Option<Verdict>| verdict.map_or("not checked", Verdict::as_str);
        format!(
            "At {}, the history was corrected from the checks: from {} to {}, it says {} instead of {}.",
            utc(corrected_at),
            utc(self.range.start),
            utc(self.range.end),
            word(self.after),
            word(self.before)
        )
    }
}

/// Returns the changes that replace `stored` with `computed` within `range`. Later verdicts are
/// preserved.
pub fn rewrite(
    stored: &[VerdictChange],
    computed: &[VerdictChange],
    range: &Range<Timestamp>,
) -> Rewrite {
    let (since, last) = computed.last().copied().unwrap_or((range.start, None));
    // Live evaluation stores nothing for a monitor that has never had a verdict, so treat that as
    // matching `Unknown`.
    let ahead = verdict_at(stored, range.end).or(last.filter(|last| *last == Verdict::Unknown));

    let mut changes = vec![(
        range.start - TimeDelta::MILLISECOND,
        verdict_at(stored, range.start - TimeDelta::MILLISECOND),
    )];
    changes.extend(computed.iter().copied().chain([(range.end, ahead)]));
    changes.dedup_by_key(|(_, verdict)| *verdict);
    changes.remove(0);

    let replaced = stored.iter().filter(|(at, _)| (range.start..=range.end).contains(at));
    Rewrite {
        corrections: corrections(&within(stored, range), computed, range),
        differs_since: (last != ahead).then_some(since),
        changes: (!replaced.eq(&changes)).then_some(changes),
    }
}

fn corrections(
    stored: &[VerdictChange],
    computed: &[VerdictChange],
    range: &Range<Timestamp>,
) -> Vec<Correction> {
    let moments = stored.iter().chain(computed).map(|(at, _)| *at).chain([range.end]);
    let moments: Vec<Timestamp> = moments.collect::<BTreeSet<Timestamp>>().into_iter().collect();
    let compared = moments.windows(2).map(|pair| Correction {
        range: pair[0]..pair[1],
        before: verdict_at(stored, pair[0]),
        after: verdict_at(computed, pair[0]),
    });

    let notable = |one: &Correction| {
        let was_checked = one.before.is_some() || one.after == Some(Verdict::Down);
        one.before != one.after && was_checked && one.range.end - one.range.start >= NOTABLE_MS
    };
    compared.filter(notable).take(CORRECTIONS).collect()
}
