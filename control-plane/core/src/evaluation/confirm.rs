//! Decides which monitors request confirmation checks, because one of their regions began to fail.
//!
//! A confirmation is one round of checks in every region of a monitor. If several regions
//! begin to fail, one confirmation is enough. The first region that may request it does, because
//! the agent of another may be distrusted or may have reached its limit.
//!
//! Each new confirmation counts towards the limits of the next. So a batch with a thousand first
//! failures requests no more confirmations than a thousand batches with one each.

use super::{FailureStreak, MonitorChanges, WatchedMonitor};
use crate::correlation::Evaluation;
use crate::correlation::confirmation::{Decision, Input, Last, Recent, SkipReason, ask};
use hyperverge_protocol::BURST_CAPABILITY;
use hyperverge_protocol::limits::BURST_LIFE;
use std::collections::BTreeMap;
use uuid::Uuid;

/// The recent confirmations of one organisation, and the agents that can run new ones.
#[derive(Debug, Clone, Default)]
pub struct ConfirmationBudget {
    /// How many confirmations were requested recently, by the agent that failed and the host.
    pub recent: Vec<(String, String, u32)>,
    /// Each monitor's newest confirmation, with the revision that it checked.
    pub newest: BTreeMap<Uuid, (i64, Last)>,
    pub targets: Vec<ConfirmationTarget>,
}

/// An agent that can run confirmation checks of a monitor.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ConfirmationTarget {
    pub monitor_id: Uuid,
    /// The revision of the assignment.
    pub revision: i64,
    pub region_id: Uuid,
    pub agent_id: String,
    pub capabilities: Vec<String>,
}

/// A confirmation to request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewConfirmation {
    pub id: Uuid,
    pub monitor_id: Uuid,
    pub revision: i64,
    /// The region whose failure requests it, and the agent that saw the failure.
    pub region_id: Uuid,
    pub agent_id: String,
    /// The host that the monitor checks (`MonitorSpec::asked_host`).
    pub host: String,
    /// A region stops after this many checks without a success.
    pub failures: u32,
    pub asked_at: i64,
    pub expires_at: i64,
}

/// A failure that requests no confirmation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SkippedConfirmation {
    pub monitor_id: Uuid,
    pub region_id: Uuid,
    pub agent_id: String,
    pub reason: SkipReason,
}

/// The confirmations to request, and those that were skipped.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Confirmations {
    /// Each with its regions and their agents.
    pub asked: Vec<(NewConfirmation, Vec<(Uuid, String)>)>,
    pub skipped: Vec<SkippedConfirmation>,
}

/// Decides about all monitors of one organisation that were evaluated together.
pub fn confirm<'a>(
    evaluated: impl Iterator<Item = (&'a WatchedMonitor, &'a MonitorChanges)>,
    mut budget: ConfirmationBudget,
    new_id: &mut dyn FnMut() -> Uuid,
    now: i64,
) -> Confirmations {
    let mut confirmations = Confirmations::default();
    for (monitor, changes) in evaluated {
        let Some(input) = &changes.input else { continue };
        let mut skipped = None;
        let asked = changes.streaks.iter().find_map(|streak| {
            match budget.decide(monitor, &input.evaluation, streak, new_id, now) {
                Ok(asked) => Some(asked),
                Err(reason) => {
                    skipped.get_or_insert((streak, reason));
                    None
                }
            }
        });
        if let Some((confirmation, regions)) = asked {
            budget.recent.push((confirmation.agent_id.clone(), confirmation.host.clone(), 1));
            confirmations.asked.push((confirmation, regions));
        } else if let Some((streak, reason)) = skipped {
            confirmations.skipped.push(SkippedConfirmation {
                monitor_id: monitor.monitor_id,
                region_id: streak.region_id,
                agent_id: streak.agent_id.clone(),
                reason,
            });
        }
    }
    confirmations
}

impl ConfirmationBudget {
    fn decide(
        &self,
        monitor: &WatchedMonitor,
        evaluation: &Evaluation,
        streak: &FailureStreak,
        new_id: &mut dyn FnMut() -> Uuid,
        now: i64,
    ) -> Result<(NewConfirmation, Vec<(Uuid, String)>), SkipReason> {
        let spec = &monitor.spec;
        let host = spec.asked_host();
        let seat = monitor.seats.iter().find(|seat| seat.region_id == Some(streak.region_id));
        let last = self.newest.get(&monitor.monitor_id).map(|(revision, last)| {
            // A confirmation of another revision confirms nothing about this one.
            Last { active: last.active && *revision == monitor.revision, ..*last }
        });
        let input = Input {
            confirm: spec.policy.confirm,
            fail_after: spec.policy.fail_after.max(1),
            timeout_ms: i64::try_from(spec.timeout().0.as_millis()).unwrap_or(i64::MAX),
            evaluation: evaluation.clone(),
            distrusted: seat
                .and_then(|seat| seat.held.as_ref())
                .is_some_and(|held| held.distrusted),
            last,
            streak_began: streak.began_at,
            recent: self.recent(&streak.agent_id, &host),
        };
        let (failures, expires_at) = match ask(&input, now) {
            Decision::Skip(reason) => return Err(reason),
            Decision::Ask { failures, expires_at } => (failures, expires_at),
        };
        let regions = self.regions(monitor);
        if regions.is_empty() {
            return Err(SkipReason::NobodyToAsk);
        }
        let life = i64::try_from(BURST_LIFE.as_millis()).unwrap_or(i64::MAX);
        let confirmation = NewConfirmation {
            id: new_id(),
            monitor_id: monitor.monitor_id,
            revision: monitor.revision,
            region_id: streak.region_id,
            agent_id: streak.agent_id.clone(),
            host,
            failures,
            asked_at: now,
            expires_at: expires_at.min(now.saturating_add(life)),
        };
        Ok((confirmation, regions))
    }

    fn recent(&self, agent_id: &str, host: &str) -> Recent {
        let count = |counts: &dyn Fn(&str, &str) -> bool| {
            let those = self.recent.iter().filter(|(agent, host, _)| counts(agent, host));
            those.fold(0, |sum: u32, (_, _, times)| sum.saturating_add(*times))
        };
        Recent {
            of_origin: count(&|agent, _| agent == agent_id),
            of_host: count(&|_, asked| asked == host),
            of_organisation: count(&|_, _| true),
        }
    }

    /// The regions of `monitor` whose agents support confirmations.
    fn regions(&self, monitor: &WatchedMonitor) -> Vec<(Uuid, String)> {
        let able = |to: &&ConfirmationTarget| {
            (to.monitor_id, to.revision) == (monitor.monitor_id, monitor.revision)
                && to.capabilities.iter().any(|word| word == BURST_CAPABILITY)
        };
        let able = self.targets.iter().filter(able);
        able.map(|to| (to.region_id, to.agent_id.clone())).collect()
    }
}
