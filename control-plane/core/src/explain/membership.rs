//! Explains in one clause what belonging to a group means for an incident.

use crate::words::words;

/// The role of an incident in its group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// Its notifications are those of the group.
    Lead,
    /// People were notified of it with the group.
    Member,
    /// It depends on a monitor that is down, so its own notification waits.
    Listed,
}
words!(
    /// The role of an incident in its group.
    Role as GroupRole,
    "role in a group",
    Lead = "lead",
    Member = "member",
    Listed = "listed"
);

/// How people were notified of it. `lead`: the name of the subject that leads the group.
pub fn membership_clause(role: Role, lead: &str, paged: bool) -> String {
    match (role, paged) {
        (Role::Lead, true) => "its notifications include the whole group".to_owned(),
        (Role::Member, true) => {
            format!("notified with {lead}; its end is reported when the whole group is over")
        }
        (Role::Lead | Role::Member, false) => "nobody was notified of the group".to_owned(),
        (Role::Listed, _) => format!(
            "listed with {lead}; its own notification waits, and is sent if it still fails when \
             the monitor that it depends on is up again"
        ),
    }
}
