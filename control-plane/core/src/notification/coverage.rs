//! Determines when a monitor was covered by silences and maintenance windows.
//!
//! Each point in time uses the matchers, monitor name and labels that applied then, so later
//! renames and label changes don't alter history.

use super::labels::Labels;
use super::name_changes::NameChanges;
use super::suppression::Matchers;
use crate::time::Timestamp;
use crate::uptime::{intersection, merge_ranges};
use std::ops::Range;

/// The name and labels that a monitor had from a given time onwards.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MonitorIdentity {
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
    /// Builds the periods in which a silence or maintenance window was active, from the `times`
    /// within `range`. A new period starts whenever its list of monitor names changed.
    pub fn from_suppression(
        current_matchers: &Matchers,
        changes: &NameChanges,
        times: &[Range<Timestamp>],
        range: &Range<Timestamp>,
    ) -> Vec<Self> {
        let periods = changes.periods(current_matchers, range).into_iter();
        let coverages = periods.map(|(period, matchers)| Self {
            matchers,
            times: clip_to_range(times, &period).collect(),
        });
        coverages.filter(|coverage| !coverage.times.is_empty()).collect()
    }
}

/// Returns the sorted, non-overlapping periods during which a monitor was silenced or in
/// maintenance. `identities` must be in chronological order.
pub fn covered_periods(
    coverage: &[Coverage],
    identities: &[MonitorIdentity],
) -> Vec<Range<Timestamp>> {
    let mut times = Vec::new();
    for (period, identity) in identity_periods(identities) {
        for entry in coverage {
            if entry.matchers.matches_monitor(&identity.name, &identity.labels) {
                times.extend(clip_to_range(&entry.times, &period));
            }
        }
    }
    merge_ranges(times)
}

/// Pairs each version of a monitor's name and labels with the period in which it applied. The first
/// version also covers all earlier times.
pub fn identity_periods(
    identities: &[MonitorIdentity],
) -> impl Iterator<Item = (Range<Timestamp>, &MonitorIdentity)> {
    identities.iter().enumerate().map(|(index, identity)| {
        let since = if index == 0 { Timestamp::MIN } else { identity.since };
        (since..identities.get(index + 1).map_or(Timestamp::MAX, |next| next.since), identity)
    })
}

fn clip_to_range(
    times: &[Range<Timestamp>],
    range: &Range<Timestamp>,
) -> impl Iterator<Item = Range<Timestamp>> {
    let clipped = times.iter().map(|time| intersection(time, range));
    clipped.filter(|time| !time.is_empty())
}
