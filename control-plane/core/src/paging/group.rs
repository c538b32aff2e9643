//! A group as it is stored.

use super::{Cause, Group};
use crate::ids::{GroupId, IncidentId};
use crate::incident::Incident;
use crate::time::{TimeDelta, Timestamp};
use crate::words::words;

/// Incidents of one cause, as they are stored.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoredGroup {
    pub id: GroupId,
    pub cause: Cause,
    /// One sentence for people.
    pub summary: String,
    pub lead_incident_id: IncidentId,
    pub opened_at: Timestamp,
    pub resolved_at: Option<Timestamp>,
    /// It has been an alert of a channel.
    pub paged: bool,
    /// Low priority: its members are not down by their quorum.
    pub quiet: bool,
    /// When its newest member began to fail.
    pub newest_started_at: Timestamp,
    /// The longest interval of a member, ms.
    pub interval_ms: TimeDelta,
}

/// A group is open until its last member resolves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum GroupState {
    Open,
    Resolved,
}
words!(
    /// A group is open until its last member resolves.
    GroupState,
    "state of a group",
    Open = "open",
    Resolved = "resolved"
);

impl StoredGroup {
    /// Whether it is open.
    pub fn state(&self) -> GroupState {
        if self.resolved_at.is_some() { GroupState::Resolved } else { GroupState::Open }
    }

    /// Whether the incident was announced with the group, and is not only listed in it.
    pub fn has_member(&self, incident: &Incident) -> bool {
        incident.group_id == Some(self.id) && (self.quiet || incident.paged)
    }

    /// The group as the planner needs it.
    pub fn known(&self, unresolved: u32) -> Group {
        Group {
            id: self.id,
            cause: self.cause.clone(),
            lead: self.lead_incident_id,
            newest_started_at: self.newest_started_at,
            interval_ms: self.interval_ms,
            quiet: self.quiet,
            unresolved,
            severity: None,
        }
    }
}
