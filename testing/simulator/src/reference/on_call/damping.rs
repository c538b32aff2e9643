//! Checks that flap detection and `notify_after` delay alerts, but never discard them.

use super::{Findings, Run, Target};
use crate::scenario::to_millis;
use std::ops::Range;

/// How long a flapping monitor must stay down before it alerts again, in milliseconds.
const REALERT_AFTER_MS: i64 = 120_000;
/// Number of `notify_after` periods over which short outages add up.
const CRASH_LOOP_PERIODS: i64 = 3;
/// The share of downtime, in percent, from which a crash loop must alert. This is well above half,
/// because checks only sample the downtime.
const CRASH_LOOP_PERCENT: i64 = 70;

/// Checks that each outage that lasts long enough triggers a new alert, whatever happened before.
pub(super) fn check_lasting_outages(run: &Run<'_>, target: &Target<'_>, findings: &mut Findings) {
    for outage in target.outages.iter().filter(|outage| target.was_healthy_before(outage)) {
        let deadline = outage.start + run.alert_delay(target) + max_damping(run, target, outage);
        let period = outage.start..deadline;
        if outage.end < deadline
            || !run.is_undisturbed(&period)
            || run.may_be_suppressed(target, &period)
        {
            continue;
        }

        findings.coverage.lasting_outages += 1;
        if !run.alerts(target.index).any(|alert| period.contains(&alert.at) && !alert.is_follow_up)
        {
            findings.violations.push(format!(
                "{} stayed down from {} ms, but nobody was alerted by {deadline} ms",
                target.config.name(),
                outage.start
            ));
        }
    }
}

/// Returns the longest time for which the policy may hold back the alert for `outage`, in
/// milliseconds.
fn max_damping(run: &Run<'_>, target: &Target<'_>, outage: &Range<i64>) -> i64 {
    let policy = &target.config.spec.policy;
    let earlier_failures = || target.failures.iter().filter(|failure| failure.end <= outage.start);
    if earlier_failures().next().is_none() {
        return policy.notify_after_ms();
    }

    // The quick repeat is rationed, unless somebody has acknowledged the latest alert.
    let latest_alert = run.alerts(target.index).filter(|alert| alert.at < outage.start).last();
    let is_acknowledged = latest_alert.is_some_and(|alert| {
        run.log.acknowledgements.iter().any(|acknowledgement| {
            (acknowledgement.incident, acknowledgement.channel) == (alert.incident, alert.channel)
                && (alert.at..outage.start).contains(&acknowledgement.at)
        })
    });
    let may_have_repeated = !run.log.acknowledgements.is_empty()
        || earlier_failures().any(|failure| failure.end - failure.start >= REALERT_AFTER_MS)
        || earlier_failures().any(|failure| !target.was_healthy_before(failure));

    let settle_ms = to_millis(policy.flap.settle);
    let flap_delay = if may_have_repeated && !is_acknowledged {
        settle_ms
    } else {
        settle_ms.min(REALERT_AFTER_MS)
    };
    flap_delay.max(policy.notify_after_ms())
}

/// Checks that a series of outages shorter than `notify_after` alerts, but not for every crash.
pub(super) fn check_crash_loop(run: &Run<'_>, target: &Target<'_>, findings: &mut Findings) {
    let policy = &target.config.spec.policy;
    let notify_after = policy.notify_after_ms();
    let Some((first, last)) = target.outages.first().zip(target.outages.last()) else { return };
    let window = first.start..first.start + CRASH_LOOP_PERIODS * notify_after;
    let downtime_in_window =
        |outage: &Range<i64>| (outage.end.min(window.end) - outage.start).max(0);
    let downtime: i64 = target.outages.iter().map(downtime_in_window).sum();

    // Allow one more period, because the window may end while the service is briefly healthy.
    let deadline = window.end + notify_after + run.alert_delay(target);
    let period = first.start..deadline.max(last.end);
    let is_crash_loop =
        target.outages.iter().all(|outage| outage.end - outage.start < notify_after)
            && 100 * downtime >= CRASH_LOOP_PERCENT * (window.end - window.start)
            && last.end >= window.end + notify_after;
    if !is_crash_loop || !run.is_undisturbed(&period) || run.may_be_suppressed(target, &period) {
        return;
    }

    findings.coverage.crash_loops += 1;
    let name = target.config.name();
    let Some(first_alert) = run.alerts(target.index).find(|alert| alert.at <= deadline) else {
        let message = format!(
            "{name} kept crashing from {} ms, but nobody was alerted by {deadline} ms",
            first.start
        );
        return findings.violations.push(message);
    };

    let pages = run.alerts(target.index).filter(|alert| {
        alert.channel == first_alert.channel && !alert.is_follow_up && !alert.is_update
    });
    let page_count = i64::try_from(pages.count()).unwrap_or(i64::MAX);
    let max_pages = 2 + (last.end - first_alert.at) / to_millis(policy.flap.within).max(1);
    if page_count > max_pages && policy.flap.changes > 0 && run.log.acknowledgements.is_empty() {
        findings.violations.push(format!("{name} paged {page_count} times for one crash loop"));
    }
}
