//! Checks that nobody is paged for a service that recovered while its alert was suppressed.

use super::{Findings, Run, Target};
use std::ops::Range;

/// How long after a suppression ends an alert may still be the result of the suppressed outage, in
/// milliseconds.
const AFTERMATH_MS: i64 = 180_000;
/// Maximum error in an agent's estimate of control plane time, in milliseconds.
const CLOCK_ERROR_MS: i64 = 1_000;

/// Checks each outage that ended under a silence, a maintenance window, `notify_after` or a
/// dependency's outage.
pub(super) fn check(run: &Run<'_>, target: &Target<'_>, findings: &mut Findings) {
    for outage in target.outages.iter().filter(|outage| target.was_healthy_before(outage)) {
        let Some((suppressed_until, reason)) = find_suppression(run, target, outage) else {
            continue;
        };
        let aftermath = outage.end..suppressed_until + AFTERMATH_MS;
        if !target.is_healthy_during(&aftermath)
            || !run.is_undisturbed(&(outage.start..aftermath.end))
        {
            continue;
        }

        findings.coverage.suppressed_outages += 1;
        let stale_alert = run.log.messages.iter().find(|message| {
            (message.is_alert || message.is_belated_alert)
                && aftermath.contains(&message.at)
                && message.new_monitors.contains(&target.index)
        });
        findings.violations.extend(stale_alert.map(|alert| {
            format!(
                "{} alerted at {} ms, but it recovered at {} ms while suppressed by {reason}",
                target.config.name(),
                alert.at,
                outage.end
            )
        }));
    }
}

/// Returns the end and the kind of a suppression that covers all of `outage`.
fn find_suppression(
    run: &Run<'_>,
    target: &Target<'_>,
    outage: &Range<i64>,
) -> Option<(i64, &'static str)> {
    let covers = |period: &&Range<i64>| period.start <= outage.start && outage.end <= period.end;
    if let Some(suppression) = target.suppressions.iter().find(covers) {
        return Some((suppression.end, "a silence or maintenance window"));
    }

    // Several short outages add up, so only a single one is sure to stay below `notify_after`.
    let notify_at = outage.start + target.config.spec.policy.notify_after_ms();
    if target.only_outage().is_some() && outage.end + CLOCK_ERROR_MS < notify_at {
        return Some((notify_at, "`notify_after`"));
    }

    let parent_outage = super::check_order::shared_outage(run, target)?;
    (outage.end <= parent_outage.end).then_some((parent_outage.end, "a dependency"))
}
