//! Checks that an outage's start doesn't move when a region or the control plane returns.

use super::{Findings, Run, SLACK_MS, Target};

/// Checks that no later start is shown for an outage once it has been detected.
pub(super) fn check(run: &Run<'_>, target: &Target<'_>, findings: &mut Findings) {
    let Some(outage) = target.only_outage() else { return };
    let shown_starts = run.log.monitors[target.index].shown_starts.iter();
    let mut shown_starts = shown_starts.filter(|shown| outage.contains(&shown.at));
    let Some(first) = shown_starts.next() else { return };

    let is_interrupted = run.timeliness.overlaps_infrastructure_fault(first.at, outage.end);
    findings.coverage.interrupted_outages += u64::from(is_interrupted);

    // The start may still be refined while the regions notice the outage one after another.
    let latest_start = first.started_at.max(outage.start + target.config.interval) + SLACK_MS;
    if let Some(moved) = shown_starts.find(|shown| shown.started_at > latest_start) {
        findings.violations.push(format!(
            "{} has been down since {} ms, but its outage's start moved from {} ms to {} ms",
            target.config.name(),
            outage.start,
            first.started_at,
            moved.started_at
        ));
    }
}
