//! Finds the parts that an edit of a page has renamed. Parts have no ids, and posts name them.

use super::{Part, StatusPage};
use std::collections::BTreeMap;

/// The new name of each renamed part, by its old name. A new part succeeds one that is gone if they
/// share a monitor, or else if it has its place. In doubt a post stays, so that no part turns green.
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
