//! Detects which components were renamed by a page edit. Components have no IDs, so posts refer to
//! them by name.

use super::{Component, StatusPage};
use std::collections::BTreeMap;

/// Maps the old name of each renamed component to its new name.
///
/// An added component replaces a removed component if they share a monitor or, failing that, have
/// the same position. Ambiguous cases count as renames, so that a component doesn't lose its posts
/// and appear healthy.
pub fn renamed_components<'a>(
    before: &'a StatusPage,
    after: &'a StatusPage,
) -> BTreeMap<&'a str, &'a str> {
    let mut removed = components_unique_to(before, after);
    let mut added = components_unique_to(after, before);
    let mut renamed = BTreeMap::new();
    let matchers: [fn(IndexedComponent<'_>, IndexedComponent<'_>) -> bool; 3] = [
        |(_, old), (_, new)| old.monitors == new.monitors,
        |(_, old), (_, new)| old.monitors.iter().any(|name| new.monitors.contains(name)),
        |(old, _), (new, _)| old == new,
    ];

    for is_match in matchers {
        removed.retain(|old| {
            let Some(index) = added.iter().position(|new| is_match(*old, *new)) else {
                return true;
            };
            renamed.insert(old.1.name.as_str(), added.remove(index).1.name.as_str());
            false
        });
    }
    renamed
}

type IndexedComponent<'a> = (usize, &'a Component);

fn components_unique_to<'a>(page: &'a StatusPage, other: &StatusPage) -> Vec<IndexedComponent<'a>> {
    page.components()
        .enumerate()
        .filter(|(_, component)| {
            other.components().all(|candidate| candidate.name != component.name)
        })
        .collect()
}
