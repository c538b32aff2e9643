//! The regions that a monitor is checked from.

use std::collections::BTreeSet;

/// The names of a monitor's regions. All of them count for the quorum, with or without data.
/// `known` are the regions that have had an agent, and are neither retired nor private. `*` stands
/// for them.
pub fn seat_names<'a>(
    named: impl Iterator<Item = &'a str>,
    known: impl Iterator<Item = &'a str>,
) -> BTreeSet<String> {
    let named: BTreeSet<String> = named.map(str::to_owned).collect();
    if named.contains("*") { known.map(str::to_owned).collect() } else { named }
}
