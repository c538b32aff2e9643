//! The regions that a monitor is checked from.

use std::collections::BTreeSet;

/// Returns the names of a monitor's regions. The quorum is calculated from all of them, including
/// those without data.
///
/// The `*` wildcard expands to `public_regions`: the regions that have had an agent and are neither
/// retired nor private.
pub fn voting_region_names<'a>(
    configured_regions: impl Iterator<Item = &'a str>,
    public_regions: impl Iterator<Item = &'a str>,
) -> BTreeSet<String> {
    let configured: BTreeSet<String> = configured_regions.map(str::to_owned).collect();
    if configured.contains("*") { public_regions.map(str::to_owned).collect() } else { configured }
}
