//! Tracks the latest session of each agent connected to this gateway.
//!
//! The gateway uses [`SessionSignals`] to notify a session of new assignment sets and open orders,
//! or to close it. Sessions record heartbeats, accepted sets and sent orders in the registry, and
//! [`super::reports`] flushes these to the database once per second.

use hyperverge_control_base::keys::Fingerprints;
use hyperverge_control_core::ids::{AgentSessionId, ConfirmationId, OrganisationId};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_store::agents::AgentState;
use hyperverge_control_store::confirmations::OpenOrder;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use tokio::sync::watch;

/// The reason why the gateway closes a session.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub(super) enum Ending {
    /// The agent has started a newer session, possibly on another replica.
    #[error("this key has a newer session")]
    Superseded,
    #[error("this agent has a new key")]
    KeyReplaced,
    #[error("this agent is {}", .0.as_str())]
    Barred(AgentState),
    #[error("this control plane cannot write to its database")]
    CutOff,
}

/// The channels on which a session receives updates from the gateway.
#[derive(Debug)]
pub(super) struct Line {
    pub(super) ending: watch::Receiver<Option<Ending>>,
    /// The version of the latest stored assignment set.
    pub(super) newest_set: watch::Receiver<i64>,
    /// All of the agent's open orders, including those already sent.
    pub(super) orders: watch::Receiver<Vec<OpenOrder>>,
}

/// Session state waiting to be written to the database. Newer values overwrite older values.
#[derive(Debug, Clone, Default)]
pub(super) struct Report {
    /// The agent's wall-clock skew as of its latest heartbeat.
    pub(super) heartbeat_skew_ms: Option<TimeDelta>,
    pub(super) accepted_set: Option<i64>,
    pub(super) trusted_keys: Option<Fingerprints>,
    /// IDs of the confirmation rounds whose orders have been sent.
    pub(super) sent_confirmations: Vec<ConfirmationId>,
}

impl Report {
    fn is_empty(&self) -> bool {
        self.heartbeat_skew_ms.is_none()
            && self.accepted_set.is_none()
            && self.trusted_keys.is_none()
            && self.sent_confirmations.is_empty()
    }
}

/// A report waiting to be written, together with the session that produced it.
#[derive(Debug)]
pub(super) struct Reporter {
    pub(super) agent_id: String,
    pub(super) organisation_id: OrganisationId,
    pub(super) session_id: AgentSessionId,
    pub(super) report: Report,
}

#[derive(Debug)]
struct Entry {
    /// Fingerprint of the key that the agent authenticated with.
    key_id: String,
    organisation_id: OrganisationId,
    session_id: AgentSessionId,
    ending: watch::Sender<Option<Ending>>,
    newest_set: watch::Sender<i64>,
    orders: watch::Sender<Vec<OpenOrder>>,
    report: Report,
}

#[derive(Debug, Default)]
pub(super) struct Registry(Mutex<BTreeMap<String, Entry>>);

impl Registry {
    /// Registers a session, evicting the agent's previous session on this gateway.
    pub(super) fn join(
        &self,
        agent_id: &str,
        key_id: String,
        organisation_id: OrganisationId,
        session_id: AgentSessionId,
    ) -> Line {
        let (ending, ending_line) = watch::channel(None);
        let (newest_set, newest_set_line) = watch::channel(0);
        let report = Report::default();
        let (orders, orders_line) = watch::channel(Vec::new());
        let entry =
            Entry { key_id, organisation_id, session_id, ending, newest_set, orders, report };
        if let Some(older) = self.entries().insert(agent_id.to_owned(), entry) {
            older.ending.send_replace(Some(Ending::Superseded));
        }
        Line { ending: ending_line, newest_set: newest_set_line, orders: orders_line }
    }

    /// Removes a session, unless it has been superseded.
    pub(super) fn leave(&self, agent_id: &str, session_id: AgentSessionId) {
        let mut entries = self.entries();
        if entries.get(agent_id).is_some_and(|entry| entry.session_id == session_id) {
            entries.remove(agent_id);
        }
    }

    /// Updates a session's report, unless the session has been superseded.
    pub(super) fn note(
        &self,
        agent_id: &str,
        session_id: AgentSessionId,
        note: impl FnOnce(&mut Report),
    ) {
        let mut entries = self.entries();
        if let Some(entry) = entries.get_mut(agent_id).filter(|e| e.session_id == session_id) {
            note(&mut entry.report);
        }
    }

    /// Removes and returns all non-empty reports.
    pub(super) fn take_reports(&self) -> Vec<Reporter> {
        let mut reporters = Vec::new();
        for (agent_id, entry) in self.entries().iter_mut() {
            let report = std::mem::take(&mut entry.report);
            if !report.is_empty() {
                reporters.push(Reporter {
                    agent_id: agent_id.clone(),
                    organisation_id: entry.organisation_id,
                    session_id: entry.session_id,
                    report,
                });
            }
        }
        reporters
    }

    /// Requeues reports after a failed write. Values recorded in the meantime take precedence.
    pub(super) fn return_reports(&self, reporters: Vec<Reporter>) {
        for Reporter { agent_id, session_id, report, .. } in reporters {
            self.note(&agent_id, session_id, |newer| {
                newer.heartbeat_skew_ms = newer.heartbeat_skew_ms.or(report.heartbeat_skew_ms);
                newer.accepted_set = newer.accepted_set.or(report.accepted_set);
                newer.trusted_keys = newer.trusted_keys.take().or(report.trusted_keys);
                newer.sent_confirmations.extend(report.sent_confirmations);
            });
        }
    }

    /// Returns the IDs of the agents connected to this gateway.
    pub(super) fn agent_ids(&self) -> Vec<String> {
        self.entries().keys().cloned().collect()
    }

    pub(super) fn len(&self) -> usize {
        self.entries().len()
    }

    /// Signals the agent's session to close. If `session_id` is given, only that session is
    /// affected.
    pub(super) fn end(&self, agent_id: &str, session_id: Option<AgentSessionId>, why: Ending) {
        let entries = self.entries();
        let entry = entries.get(agent_id);
        if let Some(entry) = entry.filter(|e| session_id.is_none_or(|id| id == e.session_id)) {
            entry.ending.send_if_modified(|ending| {
                let first = ending.is_none();
                ending.get_or_insert(why);
                first
            });
        }
    }

    /// Evicts the agent's session if it authenticated with a key other than `key_id`.
    pub(super) fn require_key(&self, agent_id: &str, key_id: &str) {
        let other = |entry: &Entry| (entry.key_id != key_id).then_some(entry.session_id);
        let session_id = self.entries().get(agent_id).and_then(other);
        if session_id.is_some() {
            self.end(agent_id, session_id, Ending::KeyReplaced);
        }
    }

    /// Notifies the agent's session of the latest assignment set version.
    pub(super) fn announce_set(&self, agent_id: &str, version: i64) {
        if let Some(entry) = self.entries().get(agent_id) {
            entry.newest_set.send_if_modified(|known| {
                let newer = version > *known;
                *known = version.max(*known);
                newer
            });
        }
    }

    /// Replaces each session's open orders. Agents missing from `orders` get an empty list.
    pub(super) fn announce_orders(&self, mut orders: BTreeMap<String, Vec<OpenOrder>>) {
        for (agent_id, entry) in self.entries().iter() {
            let open = orders.remove(agent_id).unwrap_or_default();
            entry.orders.send_if_modified(|known| {
                let changed = *known != open;
                *known = open;
                changed
            });
        }
    }

    fn entries(&self) -> MutexGuard<'_, BTreeMap<String, Entry>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_session_of_a_key_stays() {
        let registry = Registry::default();
        let organisation = hyperverge_control_base::clock::new_id();
        let [first, second] =
            [hyperverge_control_base::clock::new_id(), hyperverge_control_base::clock::new_id()];
        let older = registry.join("a", "a".into(), organisation, first);
        let newer = registry.join("a", "a".into(), organisation, second);
        assert_eq!(*older.ending.borrow(), Some(Ending::Superseded));
        assert_eq!(*newer.ending.borrow(), None);

        registry.leave("a", first);
        registry.note("a", first, |report| report.accepted_set = Some(1));
        assert_eq!(registry.len(), 1);
        assert!(registry.take_reports().is_empty(), "the older one cannot speak for the newer");

        registry.leave("a", second);
        assert_eq!(registry.len(), 0);
    }

    #[test]
    fn what_could_not_be_written_is_kept_unless_newer_came() {
        let registry = Registry::default();
        let session = hyperverge_control_base::clock::new_id();
        let _line =
            registry.join("a", "a".into(), hyperverge_control_base::clock::new_id(), session);
        registry.note("a", session, |report| {
            report.heartbeat_skew_ms = Some(TimeDelta::from_millis(5))
        });
        registry.note("a", session, |report| report.accepted_set = Some(7));

        let taken = registry.take_reports();
        registry.note("a", session, |report| report.accepted_set = Some(8));
        registry.return_reports(taken);

        let report = registry.take_reports().remove(0).report;
        assert_eq!(
            (report.heartbeat_skew_ms, report.accepted_set),
            (Some(TimeDelta::from_millis(5)), Some(8))
        );
    }
}
