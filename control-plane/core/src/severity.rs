//! Incident severity levels, which are assigned by [`crate::incident::severity()`] and matched by
//! routes.

use crate::words::string_enum;

/// The severity of an incident.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Severity {
    Info,
    Warning,
    Critical,
}
string_enum!(
    /// The severity of an incident.
    Severity,
    "severity",
    Info = "info",
    Warning = "warning",
    Critical = "critical"
);
