//! Compares aspects that should have a single value: the certificate, body and HTTP version.
//!
//! A region may see two values behind a load balancer, so checks from all regions are merged in
//! time order. If a value reappears after a different value was seen, both must be in use.

use super::RegionReadings;
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeSet;

/// Returns the time since which two values have been in use simultaneously, if any.
pub(super) fn mismatch_since(
    spec: &MonitorSpec,
    regions: &[&RegionReadings],
    is_ongoing: bool,
) -> Option<Timestamp> {
    let fail_after = spec.policy.fail_after;
    let recover_after = spec.policy.recover_after;
    let latest_checks = timeline(regions, if is_ongoing { recover_after as usize } else { 1 });
    let all_equal = latest_checks.windows(2).all(|pair| pair[0].1 == pair[1].1);
    if all_equal {
        return None;
    }

    let check_count = fail_after.max(if is_ongoing { recover_after } else { 0 }) as usize;
    let checks = timeline(regions, check_count.saturating_add(1));
    let mut seen_values = BTreeSet::new();
    let mut recurrences = 0;
    let mut since = None;
    for (index, (at, value)) in checks.iter().enumerate() {
        let is_new = seen_values.insert(value);
        let has_changed = index > 0 && checks[index - 1].1 != *value;
        if has_changed {
            since.get_or_insert(*at);
            recurrences += u32::from(!is_new);
        }
    }

    // A mismatch that is already reported continues as long as any earlier value reappears.
    let min_recurrences = if is_ongoing { 1 } else { fail_after };
    if recurrences >= min_recurrences { since } else { None }
}

/// Returns the latest `limit` checks from each region, merged in time order.
fn timeline<'a>(regions: &[&'a RegionReadings], limit: usize) -> Vec<(Timestamp, &'a [String])> {
    let latest = regions.iter().flat_map(|region| region.readings.iter().rev().take(limit));
    let mut checks: Vec<_> = latest.map(|reading| (reading.at, &reading.values[..])).collect();
    checks.sort_unstable();
    checks
}
