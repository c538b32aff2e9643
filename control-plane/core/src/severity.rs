//! The severities of incidents. Routes match on them, and
//! [`crate::incident::severity()`] chooses one.

use crate::words::words;

/// How severe an incident is.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    Info,
    Warning,
    Critical,
}
words!(
    /// How urgent an incident is.
    Severity,
    "severity",
    Info = "info",
    Warning = "warning",
    Critical = "critical"
);
