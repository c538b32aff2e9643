//! The regions that a monitor is checked from.

use std::collections::BTreeSet;

/// Returns the names of a monitor's regions, all of which count towards the quorum even without
/// data.
///
/// The `*` wildcard expands to `public`: the regions that have had an agent and are neither retired
/// nor private.
pub fn seat_names<'a>(
    named: impl Iterator<Item = &'a str>,
    known: impl Iterator<Item = &'a str>,
) -> BTreeSet<String> {
    let named: BTreeSet<String> = named.map(str::to_owned).collect();
    if named.contains("*") { known.map(str::to_owned).collect() } else { named }
}
