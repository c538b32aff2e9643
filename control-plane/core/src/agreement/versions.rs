//! Compares what should have one value: the certificate, the body, the HTTP version.
//!
//! Behind a load balancer, one region may see two values. So the checks of all regions are compared
//! in the order of time. If a value returns after another one was seen, both are in use.

use super::RegionReadings;
use crate::time::Timestamp;
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeSet;

/// Since when two values are in use at the same time.
pub(super) fn differ(
    spec: &MonitorSpec,
    regions: &[&RegionReadings],
    known: bool,
) -> Option<Timestamp> {
    let (fail_after, recover_after) = (spec.policy.fail_after, spec.policy.recover_after);
    let newest = timeline(regions, if known { recover_after as usize } else { 1 });
    let is_one = newest.windows(2).all(|pair| pair[0].1 == pair[1].1);
    if is_one {
        return None;
    }
    let checks = fail_after.max(if known { recover_after } else { 0 }) as usize;
    let checks = timeline(regions, checks.saturating_add(1));
    let (mut seen, mut returns, mut since) = (BTreeSet::new(), 0, None);
    for (index, (at, value)) in checks.iter().enumerate() {
        let is_new = seen.insert(value);
        let changes = index > 0 && checks[index - 1].1 != *value;
        if changes {
            since.get_or_insert(*at);
            returns += u32::from(!is_new);
        }
    }
    // A known difference lasts as long as any value returns.
    since.filter(|_| returns >= if known { 1 } else { fail_after })
}

/// The newest `most` checks of each region in the order of time.
fn timeline<'a>(regions: &[&'a RegionReadings], most: usize) -> Vec<(Timestamp, &'a [String])> {
    let newest = regions.iter().flat_map(|region| region.readings.iter().rev().take(most));
    let mut checks: Vec<_> = newest.map(|reading| (reading.at, &reading.values[..])).collect();
    checks.sort_unstable();
    checks
}
