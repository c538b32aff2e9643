//! Lists the regions that violate a monitor's `agree` setting.

use super::{ComparedMonitor, DifferenceKind, Finding, OtherRegionsStatus};
use crate::agreement::{RegionValue, Split, describe_aspect};
use crate::notification::{reason_label, sanitise_line};
use std::collections::BTreeMap;

/// Returns a finding for each region that differs from the majority, or a single finding without a
/// region if there is no majority.
pub(super) fn find_mismatches(monitor: &ComparedMonitor) -> Vec<Finding<'_>> {
    let compared = monitor.regions.iter().filter_map(|region| {
        Some((region, region.mismatch.as_ref().filter(|mismatch| !mismatch.is_recovering)?))
    });
    let responding = compared.clone().filter(|(region, _)| region.is_responding());
    let Some((first_region, first)) = responding.clone().next() else { return Vec::new() };
    let reason = first.reason.as_str();
    let new_finding = |region, description, detail: String| Finding {
        cause: Some(reason),
        since: first.since,
        detail: sanitise_line(&detail),
        other_regions: OtherRegionsStatus::NoRegion,
        ..monitor.new_finding(region, DifferenceKind::Mismatch, description)
    };

    // A region that has just stopped responding still counts, so that it doesn't break a tie.
    let values = compared.map(|(region, mismatch)| RegionValue {
        region: &region.name,
        reason: Some(reason),
        value: Some(&mismatch.message),
    });
    let Some(split) = Split::find(reason, values.clone()) else {
        let finding = new_finding(first_region, reason_label(reason), describe_values(values));
        return vec![Finding { region: None, ..finding }];
    };

    let description = format!("{} from most regions", describe_aspect(reason).unwrap_or(reason));
    let minority = responding.filter(|(region, _)| split.minority.contains(region.name.as_str()));
    let findings = minority.map(|(region, mismatch)| {
        let detail = format!("{}; most regions see {}", mismatch.message, split.majority_value);
        new_finding(region, description.clone(), detail)
    });
    findings.collect()
}

/// Returns a list such as `dublin, paris: HTTP/1.1; sydney, tokyo: HTTP/2`.
fn describe_values<'a>(values: impl Iterator<Item = RegionValue<'a>>) -> String {
    let mut regions_by_value: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
    for RegionValue { region, value, .. } in values {
        regions_by_value.entry(value.unwrap_or_default()).or_default().push(region);
    }
    let groups =
        regions_by_value.iter().map(|(value, regions)| format!("{}: {value}", regions.join(", ")));
    groups.collect::<Vec<_>>().join("; ")
}
