//! How the list of monitors of a silence or maintenance window has changed.
//!
//! The list follows a rename. The past must keep the names of its time, so each change is stored.

use super::limits::SUPPRESSION_NAME_CHANGES;
use super::suppression::Matchers;
use crate::time::Timestamp;
use serde::{Deserialize, Serialize};
use std::ops::Range;

/// The changes of one list, in order.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NameChanges(Vec<NameChange>);

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
struct NameChange {
    /// The first ms of the new list.
    at: Timestamp,
    removed: Vec<String>,
    added: Vec<String>,
}

impl NameChanges {
    /// Stores that the list is `after` from `at` on.
    pub fn record(&mut self, before: &[String], after: &[String], at: Timestamp) {
        let without = |all: &[String], others: &[String]| -> Vec<String> {
            all.iter().filter(|name| !others.contains(name)).cloned().collect()
        };
        let (removed, added) = (without(before, after), without(after, before));
        if removed.is_empty() && added.is_empty() {
            return;
        }
        // Renames of two monitors may commit in another order than they began.
        let place = self.0.partition_point(|earlier| earlier.at <= at);
        self.0.insert(place, NameChange { at, removed, added });
        self.0.drain(..self.0.len().saturating_sub(SUPPRESSION_NAME_CHANGES));
    }

    /// The name that has taken the place of `name`, or `name` itself.
    pub fn successor<'a>(&'a self, name: &'a str) -> &'a str {
        self.0.iter().fold(name, |name, change| match (&change.removed[..], &change.added[..]) {
            ([from], [to]) if from == name => to,
            _ => name,
        })
    }

    /// The matchers of each time that touches `range`, the newest first.
    pub fn periods(
        &self,
        present: &Matchers,
        range: &Range<Timestamp>,
    ) -> Vec<(Range<Timestamp>, Matchers)> {
        let (mut matchers, mut until) = (present.clone(), range.end);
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

/// Replaces `from` by `to` in a list of monitors. A name that is in the list already does not repeat.
pub fn rename_in(names: &mut Vec<String>, from: &str, to: &str) {
    if names.iter().any(|name| name == to) {
        names.retain(|name| name != from);
    }
    for name in names.iter_mut().filter(|name| *name == from) {
        to.clone_into(name);
    }
}
