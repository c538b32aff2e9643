//! Chooses the labels by which a report groups monitors.

use crate::selection::Member;
use std::collections::{BTreeMap, BTreeSet};

/// Counts the distinct values of each label across the given monitors.
pub fn label_values<'a>(members: &[Member<'a>]) -> BTreeMap<&'a str, usize> {
    let identities = members.iter().flat_map(|member| &member.parts).map(|part| part.1);
    let mut counts = BTreeMap::new();
    for (label, _) in identities.flat_map(|it| &it.labels).collect::<BTreeSet<_>>() {
        *counts.entry(label.as_str()).or_default() += 1;
    }
    counts
}

/// Selects the labels with the fewest distinct values, up to a total of `max_groups` values.
pub fn group_labels<'a>(values: &BTreeMap<&'a str, usize>, most: usize) -> Vec<&'a str> {
    let sorted: BTreeSet<_> = values.iter().map(|(label, count)| (*count, *label)).collect();
    let fitting = sorted.into_iter().scan(0, |groups, (count, label)| {
        *groups += count;
        (*groups <= most).then_some(label)
    });
    fitting.collect()
}
