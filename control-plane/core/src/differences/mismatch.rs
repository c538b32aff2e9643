//! Lists the regions that violate a monitor's `agree` setting.

use super::{ComparedMonitor, DifferenceKind, Finding, OtherRegionsStatus};
use crate::agreement::{RegionValue, Split, describe_aspect};
use crate::notification::{reason_label, sanitise_line};

/// Returns a finding for each region that differs from the majority, or a single finding without a
/// region if there is no majority.
pub(super) fn find_mismatches(monitor: &ComparedMonitor) -> Vec<Finding<'_>> {
    let regions = monitor.regions.iter().filter(|region| region.has_mismatch);
    let Some(first) = regions.clone().next() else { return Vec::new() };
    let reason = first.reason.as_deref().unwrap_or_default();
    let values = regions.clone().map(|region| RegionValue {
        region: &region.name,
        reason: region.reason.as_deref(),
        value: region.message.as_deref(),
    });
    let new_finding = |region, description, detail: String| Finding {
        cause: Some(reason),
        detail: sanitise_line(&detail),
        other_regions: OtherRegionsStatus::NoRegion,
        ..monitor.new_finding(region, DifferenceKind::Mismatch, description)
    };

    let Some(split) = Split::find(reason, values.clone()) else {
        let seen =
            values.map(|seen| format!("{}: {}", seen.region, seen.value.unwrap_or_default()));
        let finding = new_finding(first, reason_label(reason), seen.collect::<Vec<_>>().join("; "));
        return vec![Finding { region: None, ..finding }];
    };

    let description = format!("{} from most regions", describe_aspect(reason).unwrap_or(reason));
    let minority = regions.filter(|region| split.minority.contains(region.name.as_str()));
    let findings = minority.map(|region| {
        let value = region.message.as_deref().unwrap_or_default();
        let detail = format!("{value}; most regions see {}", split.majority_value);
        new_finding(region, description.clone(), detail)
    });
    findings.collect()
}
