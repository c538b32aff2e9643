//! Tracks the grace period before a missing target's monitor is paused or deleted.

use std::collections::BTreeMap;
use std::time::Duration;

/// Deadlines for the monitors whose targets have disappeared. Times are relative to the start of
/// the command.
#[derive(Debug)]
pub(super) struct VanishedTargets {
    grace: Duration,
    deadlines: BTreeMap<String, Duration>,
}

impl VanishedTargets {
    pub(super) fn new(grace: Duration) -> Self {
        Self { grace, deadlines: BTreeMap::new() }
    }

    /// Replaces the set of missing monitors. A monitor that isn't in `names` gets a full grace
    /// period if it goes missing again.
    pub(super) fn update<'a>(&mut self, names: impl Iterator<Item = &'a String>, now: Duration) {
        let deadline = |name| *self.deadlines.get(name).unwrap_or(&now.saturating_add(self.grace));
        self.deadlines = names.map(|name| (name.clone(), deadline(name))).collect();
    }

    pub(super) fn is_due(&self, name: &str, now: Duration) -> bool {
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
        let mut vanished = VanishedTargets::new(secs(60));
        vanished.update(names.iter(), secs(10));
        vanished.update(names.iter(), secs(20));
        assert_eq!(vanished.next_deadline(secs(20)), Some(secs(70)));
        assert!(!vanished.is_due("shop", secs(69)) && vanished.is_due("shop", secs(70)));

        vanished.update([].iter(), secs(30));
        vanished.update(names.iter(), secs(40));
        assert!(!vanished.is_due("shop", secs(99)) && vanished.is_due("shop", secs(100)));
    }
}
