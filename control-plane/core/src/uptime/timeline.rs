//! The state over time of one monitor, or of several monitors combined.

use super::{TimeSpent, VerdictChange, joined};
use crate::correlation::Verdict;
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};
use std::ops::Range;
use strum::VariantArray;

/// How a point in time counts towards uptime.
///
/// Variant order matters: when status page components and SLOs combine several monitors, the
/// greatest state wins.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, VariantArray, Serialize, Deserialize,
)]
#[serde(rename_all = "snake_case")]
pub enum State {
    Unchecked,
    Unknown,
    Excluded,
    Maintenance,
    Up,
    Degraded,
    /// The monitor was down when its data stopped, so other monitors being healthy doesn't prove a
    /// recovery.
    Unresolved,
    Down,
}

/// The number of timelines in each state at a point in time.
#[derive(Debug, Default)]
pub struct StateCounts([u32; State::VARIANTS.len()]);

impl StateCounts {
    pub fn of(&self, state: State) -> u32 {
        self.0[state as usize]
    }
}

/// A sequence of states and their start times. The state before the first entry is `Unchecked`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Timeline(Vec<(Timestamp, State)>);

/// Collects changes that are in chronological order. If several have the same time, the last wins.
impl FromIterator<(Timestamp, State)> for Timeline {
    fn from_iter<I: IntoIterator<Item = (Timestamp, State)>>(all: I) -> Self {
        let mut changes: Vec<(Timestamp, State)> = Vec::new();
        for (at, state) in all {
            changes.pop_if(|last| last.0 == at);
            if changes.last().map_or(State::Unchecked, |last| last.1) != state {
                changes.push((at, state));
            }
        }
        Self(changes)
    }
}

impl Timeline {
    /// Builds a timeline from a monitor's verdict changes.
    pub fn of(changes: &[VerdictChange]) -> Self {
        let state = |verdict| match verdict {
            None => State::Unchecked,
            Some(Verdict::Unknown) => State::Unknown,
            Some(Verdict::Up) => State::Up,
            Some(Verdict::Degraded) => State::Degraded,
            Some(Verdict::Down) => State::Down,
        };
        changes.iter().map(|(at, verdict)| (*at, state(*verdict))).collect()
    }

    /// Marks periods without data as `Unresolved` if they directly follow an outage.
    pub fn with_unresolved(&self) -> Self {
        let changes = self.0.iter().scan(State::Unchecked, |before, &(at, own)| {
            let is_unresolved = own == State::Unknown && *before >= State::Unresolved;
            *before = if is_unresolved { State::Unresolved } else { own };
            Some((at, *before))
        });
        changes.collect()
    }

    /// Combines timelines by taking the worst state at each point in time.
    pub fn worst<'a>(all: impl IntoIterator<Item = &'a Self>) -> Self {
        Self::merge(all, |_, counts| {
            let worst = State::VARIANTS.iter().rfind(|it| counts.of(**it) > 0);
            worst.copied().unwrap_or(State::Unchecked)
        })
    }

    /// Merges timelines by calling `combine` with the state counts whenever any timeline changes.
    pub fn merge<'a>(
        all: impl IntoIterator<Item = &'a Self>,
        decide: impl Fn(Timestamp, &StateCounts) -> State,
    ) -> Self {
        let (mut changes, mut counts) = (Vec::new(), StateCounts::default());
        for timeline in all {
            counts.0[State::Unchecked as usize] += 1;
            let before = [State::Unchecked].into_iter().chain(timeline.0.iter().map(|it| it.1));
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

    /// Merges two timelines by applying `combine` to their states at each point in time.
    pub fn zip(&self, other: &Self, decide: impl Fn(State, State) -> State) -> Self {
        let mut moments: Vec<Timestamp> = self.0.iter().chain(&other.0).map(|it| it.0).collect();
        moments.sort_unstable();
        moments.into_iter().map(|at| (at, decide(self.at(at), other.at(at)))).collect()
    }

    /// Creates a timeline that has `state` during `ranges`, which may overlap.
    pub fn during(times: &[Range<Timestamp>], state: State) -> Self {
        let edges = |time: Range<Timestamp>| [(time.start, state), (time.end, State::Unchecked)];
        joined(times.to_vec()).into_iter().flat_map(edges).collect()
    }

    /// Overrides the state during `ranges`, except where the monitor wasn't checked.
    pub fn covered(&self, times: &[Range<Timestamp>], state: State) -> Self {
        self.zip(&Self::during(times, state), |own, cover| match (own, cover) {
            (State::Unchecked, _) | (_, State::Unchecked) => own,
            _ => cover,
        })
    }

    /// Replaces every occurrence of the state `from` with `to`.
    pub fn replaced(&self, from: State, to: State) -> Self {
        self.0.iter().map(|&(at, own)| (at, if own == from { to } else { own })).collect()
    }

    /// Returns a timeline that is `Unchecked` outside `ranges`.
    pub fn within(&self, times: &[Range<Timestamp>]) -> Self {
        self.zip(&Self::during(times, State::Down), Ord::min)
    }

    pub fn at(&self, moment: Timestamp) -> State {
        let begun = self.0.partition_point(|(since, _)| *since <= moment);
        self.0[..begun].last().map_or(State::Unchecked, |last| last.1)
    }

    /// Returns the spans that overlap `range`, without clipping them. The timeline's final span
    /// ends at `i64::MAX`.
    pub fn spans(
        &self,
        range: Range<Timestamp>,
    ) -> impl Iterator<Item = (Range<Timestamp>, State)> {
        let first = self.0.partition_point(|(since, _)| *since <= range.start).saturating_sub(1);
        let changes = &self.0[first..];
        let ends = changes.iter().skip(1).map(|next| next.0).chain([Timestamp::MAX]);
        let spans = changes.iter().zip(ends).map(|((start, it), end)| (*start..end, *it));
        spans.take_while(move |(span, _)| span.start.max(range.start) < range.end)
    }

    /// Returns the outages that overlap `range`, without clipping them.
    pub fn outages(&self, range: Range<Timestamp>) -> impl Iterator<Item = Range<Timestamp>> {
        self.spans(range).filter(|(_, it)| *it == State::Down).map(|(span, _)| span)
    }

    /// Sums the time spent in each state within `range`.
    pub fn spent(&self, range: Range<Timestamp>) -> TimeSpent {
        let mut spent = TimeSpent::default();
        for (span, state) in self.spans(range.clone()) {
            let time = match state {
                State::Unchecked => continue,
                State::Unknown | State::Unresolved => &mut spent.unknown,
                State::Up => &mut spent.up,
                State::Excluded => &mut spent.excluded,
                State::Maintenance => &mut spent.maintenance,
                State::Degraded => &mut spent.degraded,
                State::Down => &mut spent.down,
            };
            *time += span.end.min(range.end) - span.start.max(range.start);
        }
        spent
    }
}
