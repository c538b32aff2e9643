//! Detects which components were renamed by a page edit. Components have no IDs, so posts refer to
//! them by name.

use super::{Part, StatusPage};
use std::collections::BTreeMap;

/// Maps the old name of each renamed component to its new name.
///
/// An added component replaces a removed component if they share a monitor or, failing that, have
/// the same position. Ambiguous cases count as renames, so that a component doesn't lose its posts
/// and appear healthy.
pub fn renamed_parts<'a>(
    before: &'a StatusPage,
    after: &'a StatusPage,
) -> BTreeMap<&'a str, &'a str> {
    let (mut gone, mut added) = (only_in(before, after), only_in(after, before));
    let mut renamed = BTreeMap::new();
    let rules: [fn(PlacedPart<'_>, PlacedPart<'_>) -> bool; 3] = [
        |(_, old), (_, new)| old.monitors == new.monitors,
        |(_, old), (_, new)| old.monitors.iter().any(|name| new.monitors.contains(name)),
        |(old, _), (new, _)| old == new,
    ];

    for is_same in rules {
        gone.retain(|old| {
            let Some(found) = added.iter().position(|new| is_same(*old, *new)) else { return true };
            renamed.insert(old.1.name.as_str(), added.remove(found).1.name.as_str());
            false
        });
    }
    renamed
}

type PlacedPart<'a> = (usize, &'a Part);

fn only_in<'a>(page: &'a StatusPage, other: &StatusPage) -> Vec<PlacedPart<'a>> {
    page.parts()
        .enumerate()
        .filter(|(_, part)| other.parts().all(|it| it.name != part.name))
        .collect()
}
