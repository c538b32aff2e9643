//! Tracks changes to the list of monitors in a silence or maintenance window.
//!
//! The list is updated when a monitor is renamed. Each change is stored so that past periods can be
//! matched against the names in use at the time.

use super::limits::MAX_SUPPRESSION_NAME_CHANGES;
use super::suppression::Matchers;
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// The changes to one list of monitor names, in chronological order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameChanges(Vec<NameChange>);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct NameChange {
    /// When the change took effect.
    at: Timestamp,
    removed: Vec<String>,
    added: Vec<String>,
}

impl NameChanges {
    /// Records that the list changed from `old_names` to `new_names` at time `at`.
    pub fn record(&mut self, old_names: &[String], new_names: &[String], at: Timestamp) {
        let difference = |names: &[String], others: &[String]| -> Vec<String> {
            names.iter().filter(|name| !others.contains(name)).cloned().collect()
        };
        let removed = difference(old_names, new_names);
        let added = difference(new_names, old_names);
        if removed.is_empty() && added.is_empty() {
            return;
        }

        // Insert in time order, because concurrent renames may commit in a different order from the
        // one they started in.
        let index = self.0.partition_point(|earlier| earlier.at <= at);
        self.0.insert(index, NameChange { at, removed, added });
        self.0.drain(..self.0.len().saturating_sub(MAX_SUPPRESSION_NAME_CHANGES));
    }

    /// Follows renames to find the current name for `name`. Returns `name` itself if it was never
    /// renamed.
    pub fn current_name<'a>(&'a self, name: &'a str) -> &'a str {
        self.0.iter().fold(name, |name, change| match (&change.removed[..], &change.added[..]) {
            ([from], [to]) if from == name => to,
            _ => name,
        })
    }

    /// Splits `range` into periods and returns the matchers that applied in each, most recent
    /// first.
    pub fn periods(
        &self,
        current_matchers: &Matchers,
        range: &Range<Timestamp>,
    ) -> Vec<(Range<Timestamp>, Matchers)> {
        let mut matchers = current_matchers.clone();
        let mut until = range.end;
        let mut periods = Vec::new();
        for change in self.0.iter().rev().take_while(|change| change.at > range.start) {
            if change.at < until {
                periods.push((change.at..until, matchers.clone()));
                until = change.at;
            }
            matchers.monitors.retain(|name| !change.added.contains(name));
            matchers.monitors.extend(change.removed.iter().cloned());
        }

        periods.push((range.start..until, matchers));
        periods
    }
}

/// Replaces `from` with `to` in a list of monitor names, without creating a duplicate.
pub fn replace_name(names: &mut Vec<String>, from: &str, to: &str) {
    if names.iter().any(|name| name == to) {
        names.retain(|name| name != from);
    }
    for name in names.iter_mut().filter(|name| *name == from) {
        to.clone_into(name);
    }
}
