//! Detects which components were renamed by a page edit. Components have no IDs, so posts refer to
//! them by name.

use super::{Component, StatusPage};
use std::collections::BTreeMap;

/// Maps the old name of each renamed component to its new name.
///
/// A removed component and an added component count as a rename if they share a monitor. Otherwise,
/// they are matched by position. When in doubt, a rename is assumed, because a component that lost
/// its posts would appear healthy.
pub fn renamed_components<'a>(
    old_page: &'a StatusPage,
    new_page: &'a StatusPage,
) -> BTreeMap<&'a str, &'a str> {
    let mut removed_components = components_unique_to(old_page, new_page);
    let mut added_components = components_unique_to(new_page, old_page);
    let mut renames = BTreeMap::new();
    let matchers: [fn(IndexedComponent<'_>, IndexedComponent<'_>) -> bool; 3] = [
        |(_, old), (_, new)| old.monitors == new.monitors,
        |(_, old), (_, new)| old.monitors.iter().any(|name| new.monitors.contains(name)),
        |(old, _), (new, _)| old == new,
    ];

    for is_match in matchers {
        removed_components.retain(|old| {
            let Some(index) = added_components.iter().position(|new| is_match(*old, *new)) else {
                return true;
            };
            renames.insert(old.1.name.as_str(), added_components.remove(index).1.name.as_str());
            false
        });
    }
    renames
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
