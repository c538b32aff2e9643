//! Tracks the grace period before a missing target's monitor is paused or deleted.

use std::collections::BTreeMap;
use std::time::Duration;

/// Deadlines for the monitors whose targets have disappeared. Times are relative to the start of
/// the command.
#[derive(Debug)]
pub(super) struct VanishedTargets {
    grace_period: Duration,
    deadlines: BTreeMap<String, Duration>,
}

impl VanishedTargets {
    pub(super) fn new(grace_period: Duration) -> Self {
        Self { grace_period, deadlines: BTreeMap::new() }
    }

    /// Replaces the set of missing monitors. A monitor that isn't in `names` gets a full grace
    /// period if it goes missing again.
    pub(super) fn update<'a>(&mut self, names: impl Iterator<Item = &'a String>, now: Duration) {
        let deadline =
            |name| *self.deadlines.get(name).unwrap_or(&now.saturating_add(self.grace_period));
        self.deadlines = names.map(|name| (name.clone(), deadline(name))).collect();
    }

    pub(super) fn is_grace_period_over(&self, name: &str, now: Duration) -> bool {
        self.deadlines.get(name).is_some_and(|deadline| *deadline <= now)
    }

    pub(super) fn next_deadline(&self, now: Duration) -> Option<Duration> {
        self.deadlines.values().copied().filter(|deadline| *deadline > now).min()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn grace_period_resets_when_target_returns() {
        let secs = Duration::from_secs;
        let names = ["shop".to_owned()];
        let mut vanished_targets = VanishedTargets::new(secs(60));
        vanished_targets.update(names.iter(), secs(10));
        vanished_targets.update(names.iter(), secs(20));
        assert_eq!(vanished_targets.next_deadline(secs(20)), Some(secs(70)));
        assert!(
            !vanished_targets.is_grace_period_over("shop", secs(69))
                && vanished_targets.is_grace_period_over("shop", secs(70))
        );

        vanished_targets.update([].iter(), secs(30));
        vanished_targets.update(names.iter(), secs(40));
        assert!(
            !vanished_targets.is_grace_period_over("shop", secs(99))
                && vanished_targets.is_grace_period_over("shop", secs(100))
        );
    }
}
