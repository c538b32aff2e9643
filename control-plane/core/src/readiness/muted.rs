//! The readiness item about monitors that can't alert, however well their channels work.

use super::{Assessment, format_names};
use crate::incident::simulated_outage;
use crate::notification::suppression::{Suppression, incident_suppression, matching_suppression};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeSet;
use std::iter::successors;
use std::ops::Range;

/// Suppressing some monitors for up to this long is routine, for example during a deployment.
const MAX_ROUTINE_SUPPRESSION: TimeDelta = TimeDelta::from_days(1);
/// How far ahead a long suppression is reported.
const LOOKAHEAD: TimeDelta = TimeDelta::from_days(1);

/// Returns the period whose suppressions [`assess_muted_monitors`] needs.
pub fn muted_monitors_range(now: Timestamp) -> Range<Timestamp> {
    now..now + LOOKAHEAD + MAX_ROUTINE_SUPPRESSION + TimeDelta::MILLISECOND
}

/// Reports a problem if no monitor can alert, or if some will stay suppressed for a long time.
/// `monitor_count` includes paused monitors.
pub fn assess_muted_monitors(
    monitor_count: usize,
    enabled: &[&MonitorSpec],
    suppressions: &[Suppression],
    now: Timestamp,
) -> Option<Assessment> {
    if monitor_count == 0 {
        return Some(Assessment::not_ready(
            "There are no monitors.",
            "Create a monitor: `hyperverge monitors create NAME URL`.",
        ));
    }
    if enabled.is_empty() {
        return Some(Assessment::not_ready(
            "Every monitor is paused.",
            "Resume a monitor: `hyperverge monitors resume NAME`.",
        ));
    }

    let is_suppressed = |spec: &&MonitorSpec| {
        matching_suppression(suppressions, &simulated_outage(spec), now).is_some()
    };
    let are_all_suppressed = enabled.iter().all(is_suppressed);
    let names: BTreeSet<_> = enabled
        .iter()
        .filter(|spec| are_all_suppressed || has_long_suppression(spec, suppressions, now))
        .map(|spec| &spec.name)
        .collect();
    (!names.is_empty()).then(|| {
        Assessment::not_ready(
            format!("Alerts are, or will soon be, suppressed for: {}.", format_names(names)),
            "Find the cause with `hyperverge routes test --monitor NAME`, and end that silence or maintenance window.",
        )
    })
}

/// Returns `true` if the monitor will be suppressed for longer than is routine, starting now or
/// within a day.
fn has_long_suppression(spec: &MonitorSpec, suppressions: &[Suppression], now: Timestamp) -> bool {
    let outage = simulated_outage(spec);
    let matching: Vec<&Suppression> = suppressions
        .iter()
        .filter(|suppression| suppression.matchers.matches_incident(&outage))
        .collect();
    let suppression_end = |at| {
        incident_suppression(matching.iter().copied(), &outage, &[], at).map(|active| active.until)
    };

    let starts = matching.iter().map(|suppression| suppression.starts_at.max(now));
    starts.filter(|start| *start <= now + LOOKAHEAD).any(|start| {
        // One suppression may start before another ends, as with a daily 24-hour window.
        successors(suppression_end(start), |end| suppression_end(*end))
            .any(|end| end - start > MAX_ROUTINE_SUPPRESSION)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn installation_without_monitors_is_not_ready() {
        let assessment = assess_muted_monitors(0, &[], &[], Timestamp::UNIX_EPOCH).unwrap();
        assert_eq!(assessment.summary, "There are no monitors.");
        assert!(assessment.fix.is_some());
    }
}
