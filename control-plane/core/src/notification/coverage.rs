//! Decides when silences and maintenance windows covered a monitor.
//!
//! At each moment, the matchers of that moment meet the name and the labels of that moment. So no
//! later rename or label changes the past.

use super::labels::Labels;
use super::name_changes::NameChanges;
use super::suppression::Matchers;
use crate::time::Timestamp;
use crate::uptime::{joined, overlap};
use std::ops::Range;

/// The name and the labels of a monitor, from a time on.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    /// ms.
    pub since: Timestamp,
    pub name: String,
    pub labels: Labels,
}

/// The times in which a silence or maintenance window was active with the same matchers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Coverage {
    matchers: Matchers,
    times: Vec<Range<Timestamp>>,
}

impl Coverage {
    /// Divides the `times` of one suppression within `range` at each change of its names.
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

/// The times in which a monitor was covered, in order and without overlap. `identities` are in
/// order.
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

/// Each identity with its time. The first one also stands for the time before it.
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
