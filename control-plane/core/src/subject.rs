//! The kinds of resource or condition that an incident can be about. Notification routes and
//! suppressions can match on the kind.

use crate::words::string_enum;

/// The kind of resource or condition that an incident concerns.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub enum SubjectKind {
    Monitor,
    Agent,
    Region,
    /// The installation itself: its database, backups, certificates, API tokens and downtime. They
    /// share this kind because it is a documented value, which routes and webhooks rely on.
    Database,
    Channel,
    /// The secret manager that provides named secrets.
    Secret,
    /// Response times in a region are above their baseline.
    Latency,
    /// An SLO is burning its error budget too quickly.
    Objective,
}
string_enum!(
    /// The kind of resource or condition that an incident concerns.
    SubjectKind,
    "valid subject type",
    Monitor = "monitor",
    Agent = "agent",
    Region = "region",
    Database = "database",
    Channel = "channel",
    Secret = "secret",
    Latency = "latency",
    Objective = "objective"
);
