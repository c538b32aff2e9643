//! Describes how belonging to a group affects an incident's notifications.

use crate::words::string_enum;

/// The role of an incident in its group.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Role {
    /// The incident whose notifications cover the whole group.
    Lead,
    /// The incident was included in the group's notification.
    Member,
    /// The incident's own notification is suppressed, because it depends on a monitor that is down.
    Listed,
}
string_enum!(
    /// The role of an incident in its group.
    Role as GroupRole,
    "role in a group",
    Lead = "lead",
    Member = "member",
    Listed = "listed"
);

/// Describes how users were notified of an incident with the given `role` in its group.
/// `primary_name` is the name of the group's primary incident.
pub fn membership_clause(role: Role, primary_name: &str, was_notified: bool) -> String {
    match (role, was_notified) {
        (Role::Lead, true) => "its notifications include the whole group".to_owned(),
        (Role::Member, true) => {
            format!(
                "notified with {primary_name}; its end is reported when the whole group is over"
            )
        }
        (Role::Lead | Role::Member, false) => "nobody was notified of the group".to_owned(),
        (Role::Listed, _) => format!(
            "listed with {primary_name}; its own notification waits, and is sent if it still fails when \
             the monitor that it depends on is up again"
        ),
    }
}
