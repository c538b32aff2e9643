//! Incident severity levels, which are assigned by [`crate::incident::severity()`] and matched by
//! routes.

use crate::words::words;

/// The severity of an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    Info,
    Warning,
    Critical,
}
words!(
    /// The severity of an incident.
    Severity,
    "severity",
    Info = "info",
    Warning = "warning",
    Critical = "critical"
);
