//! Redacts a report for sharing with customers.
//!
//! Redaction is applied to the data itself, so that no output format can leak internal details.

use super::model::Report;
use std::collections::BTreeMap;

/// Removes internal details, and replaces names with titles. Items without a title are numbered
/// instead.
pub(super) fn remove_internals(report: &mut Report) {
    let numbered = report
        .regions
        .iter()
        .zip(1..)
        .map(|(it, number)| (it.region.clone(), format!("Region {number}")));
    let regions = BTreeMap::from_iter(numbered);
    let of_monitors = report.monitors.iter_mut().flat_map(|monitor| &mut monitor.regions);
    for row in of_monitors.chain(&mut report.regions) {
        row.region = regions.get(&row.region).cloned().unwrap_or_default();
    }

    for (monitor, number) in report.monitors.iter_mut().zip(1..) {
        monitor.name = monitor.title.take().unwrap_or_else(|| format!("Service {number}"));
        (monitor.id, monitor.target, monitor.deleted_at) = (None, None, None);
        monitor.labels.clear();
    }
    for (objective, number) in report.objectives.iter_mut().zip(1..) {
        objective.name = objective.title.take().unwrap_or_else(|| format!("Objective {number}"));
    }

    let name = |place: &usize| report.monitors[*place].name.clone();
    for outage in &mut report.outages {
        (outage.monitor, outage.cause, outage.incident) = (name(&outage.place), None, None);
    }
    for correction in &mut report.corrections {
        correction.monitors = correction.places.iter().map(name).collect();
    }
}
