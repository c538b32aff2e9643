//! Checks the health of the pipeline from check results to notifications.

use crate::time::TimeDelta;

/// Delay after which a pipeline stage is considered stalled.
pub const LATE_MS: TimeDelta = TimeDelta::from_mins(2);

/// Liveness signals from each stage of the alerting pipeline.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Pulse {
    /// Whether a scheduler process is evaluating monitors and agents.
    pub is_scheduled: bool,
    /// Number of overdue notifications that are still awaiting a decision.
    pub overdue: i64,
    /// Whether a notification has been failing for too long, with no successful delivery to any
    /// receiver since it was created.
    pub reaches_nobody: bool,
    /// Age of the latest result from any agent that has monitors, or `None` if no agent has any.
    pub results_age_ms: Option<TimeDelta>,
    /// How long ago the outbox was last checked.
    pub outbox_age_ms: TimeDelta,
}

/// Describes the first stalled stage, or returns `None` if the pipeline is healthy.
pub fn obstacle(pulse: &Pulse) -> Option<&'static str> {
    let late = |age: TimeDelta| age > LATE_MS;
    if !pulse.is_scheduled {
        return Some("no scheduler evaluates monitors");
    }
    if pulse.results_age_ms.is_some_and(late) {
        return Some("no results of any agent have been stored for two minutes");
    }
    if pulse.overdue > 0 {
        return Some("notifications wait and nobody decides on them");
    }
    if pulse.reaches_nobody {
        return Some("no receiver has accepted a notification for two minutes");
    }
    late(pulse.outbox_age_ms).then_some("notifications are not being sent")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::ms;

    #[test]
    fn each_part_of_the_way_counts() {
        let well = Pulse { is_scheduled: true, ..Pulse::default() };
        assert_eq!(obstacle(&well), None);
        for broken in [
            Pulse { is_scheduled: false, ..well.clone() },
            Pulse { results_age_ms: Some(LATE_MS + ms(1)), ..well.clone() },
            Pulse { reaches_nobody: true, ..well.clone() },
            Pulse { overdue: 1, ..well.clone() },
            Pulse { outbox_age_ms: LATE_MS + ms(1), ..well.clone() },
        ] {
            assert!(obstacle(&broken).is_some(), "{broken:?}");
        }
    }
}
