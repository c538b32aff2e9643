//! The kinds of things that can have an incident. Routes and suppressions match on them.

use crate::words::words;

/// What an incident is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, strum::VariantArray)]
pub enum SubjectKind {
    Monitor,
    Agent,
    Region,
    Database,
    Channel,
    /// The manager of named secrets.
    Secret,
    /// Checks in a region take longer than usual.
    Latency,
    /// An objective uses its budget too fast.
    Objective,
}
words!(
    /// What an incident is about.
    SubjectKind,
    "kind of subject",
    Monitor = "monitor",
    Agent = "agent",
    Region = "region",
    Database = "database",
    Channel = "channel",
    Secret = "secret",
    Latency = "latency",
    Objective = "objective"
);
