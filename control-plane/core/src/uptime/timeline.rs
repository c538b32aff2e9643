//! The condition of a monitor, or of several together, over time.

use super::{TimeSpent, VerdictChange, joined};
use crate::correlation::Verdict;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use strum::VariantArray;

/// How a moment counts. Of several monitors, the one with the last condition of this list decides.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, VariantArray, Serialize, Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum Condition {
    Unchecked,
    Unknown,
    Excluded,
    Up,
    Maintenance,
    Degraded,
    Down,
}

/// How many timelines have each condition at one moment.
#[derive(Debug, Default)]
pub struct ConditionCounts([u32; Condition::VARIANTS.len()]);

impl ConditionCounts {
    pub fn of(&self, condition: Condition) -> u32 {
        self.0[condition as usize]
    }
}

/// Each condition with its start, ms. Before the first one, nothing is checked.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timeline(Vec<(i64, Condition)>);

/// The changes must be in order. Of several at the same time, the last one counts.
impl FromIterator<(i64, Condition)> for Timeline {
    fn from_iter<I: IntoIterator<Item = (i64, Condition)>>(all: I) -> Self {
        let mut changes: Vec<(i64, Condition)> = Vec::new();
        for (at, condition) in all {
            changes.pop_if(|last| last.0 == at);
            if changes.last().map_or(Condition::Unchecked, |last| last.1) != condition {
                changes.push((at, condition));
            }
        }
        Self(changes)
    }
}

impl Timeline {
    /// The timeline of a monitor's record.
    pub fn of(changes: &[VerdictChange]) -> Self {
        let condition = |verdict| match verdict {
            None => Condition::Unchecked,
            Some(Verdict::Unknown) => Condition::Unknown,
            Some(Verdict::Up) => Condition::Up,
            Some(Verdict::Degraded) => Condition::Degraded,
            Some(Verdict::Down) => Condition::Down,
        };
        changes.iter().map(|(at, verdict)| (*at, condition(*verdict))).collect()
    }

    /// The worst condition at each moment.
    pub fn worst<'a>(all: impl IntoIterator<Item = &'a Self>) -> Self {
        Self::merge(all, |_, counts| {
            let worst = Condition::VARIANTS.iter().rfind(|it| counts.of(**it) > 0);
            worst.copied().unwrap_or(Condition::Unchecked)
        })
    }

    /// What `decide` returns whenever one of the timelines changes.
    pub fn merge<'a>(
        all: impl IntoIterator<Item = &'a Self>,
        decide: impl Fn(i64, &ConditionCounts) -> Condition,
    ) -> Self {
        let (mut changes, mut counts) = (Vec::new(), ConditionCounts::default());
        for timeline in all {
            counts.0[Condition::Unchecked as usize] += 1;
            let before = [Condition::Unchecked].into_iter().chain(timeline.0.iter().map(|it| it.1));
            changes.extend(timeline.0.iter().copied().zip(before));
        }
        changes.sort_unstable();
        let decided = changes.into_iter().map(|((at, after), before)| {
            counts.0[before as usize] -= 1;
            counts.0[after as usize] += 1;
            (at, decide(at, &counts))
        });
        decided.collect()
    }

    /// What `decide` returns for the conditions of both at each moment.
    pub fn zip(&self, other: &Self, decide: impl Fn(Condition, Condition) -> Condition) -> Self {
        let mut moments: Vec<i64> = self.0.iter().chain(&other.0).map(|it| it.0).collect();
        moments.sort_unstable();
        moments.into_iter().map(|at| (at, decide(self.at(at), other.at(at)))).collect()
    }

    /// `condition` within these times, which may overlap.
    pub fn during(times: &[Range<i64>], condition: Condition) -> Self {
        let edges = |time: Range<i64>| [(time.start, condition), (time.end, Condition::Unchecked)];
        joined(times.to_vec()).into_iter().flat_map(edges).collect()
    }

    /// Gives `condition` to the checked moments of these times.
    pub fn covered(&self, times: &[Range<i64>], condition: Condition) -> Self {
        self.zip(&Self::during(times, condition), |own, cover| match (own, cover) {
            (Condition::Unchecked, _) | (_, Condition::Unchecked) => own,
            _ => cover,
        })
    }

    /// Replaces one condition by another.
    pub fn replaced(&self, from: Condition, to: Condition) -> Self {
        self.0.iter().map(|&(at, own)| (at, if own == from { to } else { own })).collect()
    }

    /// Keeps only these times.
    pub fn within(&self, times: &[Range<i64>]) -> Self {
        self.zip(&Self::during(times, Condition::Down), Ord::min)
    }

    pub fn at(&self, moment: i64) -> Condition {
        let begun = self.0.partition_point(|(since, _)| *since <= moment);
        self.0[..begun].last().map_or(Condition::Unchecked, |last| last.1)
    }

    /// The spans that touch `range`, in their whole length. The last one ends at `i64::MAX`.
    pub fn spans(&self, range: Range<i64>) -> impl Iterator<Item = (Range<i64>, Condition)> {
        let first = self.0.partition_point(|(since, _)| *since <= range.start).saturating_sub(1);
        let changes = &self.0[first..];
        let ends = changes.iter().skip(1).map(|next| next.0).chain([i64::MAX]);
        let spans = changes.iter().zip(ends).map(|((start, it), end)| (*start..end, *it));
        spans.take_while(move |(span, _)| span.start.max(range.start) < range.end)
    }

    /// The times of being down that touch `range`, in their whole length.
    pub fn outages(&self, range: Range<i64>) -> impl Iterator<Item = Range<i64>> {
        self.spans(range).filter(|(_, it)| *it == Condition::Down).map(|(span, _)| span)
    }

    /// The time within `range` by condition.
    pub fn spent(&self, range: Range<i64>) -> TimeSpent {
        let mut spent = TimeSpent::default();
        for (span, condition) in self.spans(range.clone()) {
            let time = match condition {
                Condition::Unchecked => continue,
                Condition::Unknown => &mut spent.unknown,
                Condition::Up => &mut spent.up,
                Condition::Excluded => &mut spent.excluded,
                Condition::Maintenance => &mut spent.maintenance,
                Condition::Degraded => &mut spent.degraded,
                Condition::Down => &mut spent.down,
            };
            *time += span.end.min(range.end) - span.start.max(range.start);
        }
        spent
    }
}
