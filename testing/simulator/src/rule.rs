//! An interface for running other alerting rules alongside HyperVerge's in the same simulation.
//!
//! A [`Rule`] receives each result once, as it is stored, along with the control plane's view of
//! the fleet, and reports the alerts it would send. Rules have no side effects, so any number of
//! them can observe one run. If [`crate::world::Options::alerting_enabled`] is `false`, agents run no
//! confirmation checks, so that every rule has the same check budget.
//!
//! To add a rule, implement [`Rule`] and pass it to [`crate::world::World::attach_rule`].

use crate::control::note::StoredResult;
use crate::world::topology::{MonitorIndex, Topology};
use hyperverge_control_core::notification::NoticeKind;

/// An alerting rule, which turns check results into alerts.
pub trait Rule: std::fmt::Debug {
    /// Returns the name shown in result tables.
    fn name(&self) -> &str;

    /// Handles a check result that was stored at `now`.
    fn observe(
        &mut self,
        result: &StoredResult,
        fleet: &Fleet<'_>,
        now: i64,
        alerts: &mut Vec<RuleAlert>,
    );

    /// Called once per simulated second.
    fn tick(&mut self, fleet: &Fleet<'_>, now: i64, alerts: &mut Vec<RuleAlert>);
}

/// The control plane's current view of the agents.
#[derive(Debug)]
pub struct Fleet<'a> {
    pub topology: &'a Topology,
    /// Whether each agent has a session, by agent index.
    pub connected: &'a [bool],
}

/// An alert sent by a rule.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RuleAlert {
    pub kind: NoticeKind,
    /// The affected monitors. There can be several if the rule groups alerts.
    pub monitors: Vec<MonitorIndex>,
    /// Time spent waiting for related alerts, in milliseconds.
    pub group_wait_ms: i64,
}
