//! Checks that the way from a result to a notification works.

use crate::time::TimeDelta;

/// A part that is later than this does not work, ms.
pub const LATE_MS: TimeDelta = TimeDelta::from_mins(2);

/// The signs that each part of the way works.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Pulse {
    /// A process evaluates monitors and agents.
    pub is_scheduled: bool,
    /// Notifications that are late and still wait for a decision.
    pub overdue: i64,
    /// A notification has been failing for too long, and no receiver has accepted any since it was made.
    pub reaches_nobody: bool,
    /// The age of the newest result of any agent with monitors. `None`: no agent has monitors.
    pub results_age_ms: Option<TimeDelta>,
    /// How long ago the outbox was last checked.
    pub outbox_age_ms: TimeDelta,
}

/// The part that does not work, in words.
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
