//! Chooses the labels by which a report groups monitors.

use crate::selection::SelectedMonitor;
use std::collections::{BTreeMap, BTreeSet};

/// Counts the distinct values of each label across the given monitors.
pub fn count_label_values<'a>(members: &[SelectedMonitor<'a>]) -> BTreeMap<&'a str, usize> {
    let identities = members.iter().flat_map(|member| &member.periods).map(|part| part.1);
    let mut counts = BTreeMap::new();
    for (label, _) in identities.flat_map(|identity| &identity.labels).collect::<BTreeSet<_>>() {
        *counts.entry(label.as_str()).or_default() += 1;
    }
    counts
}

/// Selects the labels with the fewest distinct values, up to a total of `max_groups` values.
pub fn select_group_labels<'a>(
    value_counts: &BTreeMap<&'a str, usize>,
    max_groups: usize,
) -> Vec<&'a str> {
    let labels_by_count: BTreeSet<_> =
        value_counts.iter().map(|(label, count)| (*count, *label)).collect();
    let selected_labels = labels_by_count.into_iter().scan(0, |group_count, (count, label)| {
        *group_count += count;
        (*group_count <= max_groups).then_some(label)
    });
    selected_labels.collect()
}
