//! Determines when a monitor was covered by silences and maintenance windows.
//!
//! Each point in time uses the matchers, monitor name and labels that applied then, so later
//! renames and label changes don't alter history.

use super::labels::Labels;
use super::name_changes::NameChanges;
use super::suppression::Matchers;
use crate::time::Timestamp;
use crate::uptime::{joined, overlap};
use std::ops::Range;

/// The name and labels that a monitor had from a given time onwards.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// When this name and these labels took effect.
    pub since: Timestamp,
    pub name: String,
    pub labels: Labels,
}

/// The periods during which a silence or maintenance window was active with one set of matchers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Coverage {
    matchers: Matchers,
    times: Vec<Range<Timestamp>>,
}

impl Coverage {
    /// Splits a suppression's active `times` within `range` wherever its monitor names changed.
    pub fn of(
        present: &Matchers,
        changes: &NameChanges,
        times: &[Range<Timestamp>],
        range: &Range<Timestamp>,
    ) -> Vec<Self> {
        let periods = changes.periods(present, range).into_iter();
        let all = periods
            .map(|(period, matchers)| Self { matchers, times: within(times, &period).collect() });
        all.filter(|coverage| !coverage.times.is_empty()).collect()
    }
}

/// Returns the sorted, non-overlapping periods during which a monitor was covered. `identities`
/// must be in chronological order.
pub fn covered(coverage: &[Coverage], identities: &[Identity]) -> Vec<Range<Timestamp>> {
    let mut times = Vec::new();
    for (period, identity) in periods(identities) {
        for one in coverage {
            if one.matchers.take_monitor(&identity.name, &identity.labels) {
                times.extend(within(&one.times, &period));
            }
        }
    }
    joined(times)
}

/// Pairs each identity with the period in which it applied. The first identity also covers all
/// earlier times.
pub fn periods(identities: &[Identity]) -> impl Iterator<Item = (Range<Timestamp>, &Identity)> {
    identities.iter().enumerate().map(|(place, identity)| {
        let since = if place == 0 { Timestamp::MIN } else { identity.since };
        (since..identities.get(place + 1).map_or(Timestamp::MAX, |next| next.since), identity)
    })
}

fn within(
    times: &[Range<Timestamp>],
    range: &Range<Timestamp>,
) -> impl Iterator<Item = Range<Timestamp>> {
    let cut = times.iter().map(|time| overlap(time, range));
    cut.filter(|time| !time.is_empty())
}
