//! The readiness item about monitors that can't alert, however well their channels work.

use super::{Assessment, format_names};
use crate::incident::simulated_outage;
use crate::notification::suppression::{Suppression, matching_suppression};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::monitor::MonitorSpec;
use std::collections::BTreeSet;
use std::iter::successors;
use std::ops::Range;

/// Suppressing some monitors for up to this long is routine, for example during a deployment.
const MAX_ROUTINE_SUPPRESSION: TimeDelta = TimeDelta::from_days(1);

/// Returns the period whose suppressions [`assess_muted_monitors`] needs.
pub fn muted_monitors_range(now: Timestamp) -> Range<Timestamp> {
    now..now + MAX_ROUTINE_SUPPRESSION + TimeDelta::MILLISECOND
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

    let mut muted = Vec::new();
    for spec in enabled {
        let outage = simulated_outage(spec);
        let suppression_end =
            |at| matching_suppression(suppressions, &outage, at).map(|active| active.until);
        // One suppression may start before another ends, as with a daily 24-hour window.
        let until = successors(suppression_end(now), |end| suppression_end(*end)).last();
        muted.extend(until.map(|until| (&spec.name, until)));
    }
    if muted.len() < enabled.len() {
        muted.retain(|(_, until)| *until > now + MAX_ROUTINE_SUPPRESSION);
    }

    let names: BTreeSet<_> = muted.into_iter().map(|(name, _)| name).collect();
    (!names.is_empty()).then(|| {
        Assessment::not_ready(
            format!("Alerts are suppressed for: {}.", format_names(names)),
            "Find the cause with `hyperverge routes test --monitor NAME`, and end that silence or maintenance window.",
        )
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
