//! A line of an alert that says what separates the failing checks from the good ones.

use super::sanitise_line;
use serde::{Deserialize, Serialize};

/// A difference between an incident's failing checks and the good ones.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct LikelyCause {
    /// What differs: `header`, `address`, `certificate`, `phase` or `edit`.
    pub kind: LikelyCauseKind,
    /// One line for display.
    pub text: String,
    /// The name of the header or phase.
    pub name: Option<String>,
    /// The addresses, header values or certificate fingerprints of the failing checks.
    pub failing: Vec<String>,
    /// The values that the healthy checks have instead. Empty if only some backends fail.
    pub healthy: Vec<String>,
}

/// What differs: a response `header`, the target's `address`, its `certificate`, the duration of a
/// `phase`, or the monitor itself, after an `edit`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "snake_case")]
pub enum LikelyCauseKind {
    Header,
    Address,
    Certificate,
    Phase,
    Edit,
}

impl LikelyCause {
    pub(crate) fn new(kind: LikelyCauseKind, text: &str) -> Self {
        Self { kind, text: sanitise_line(text), name: None, failing: vec![], healthy: vec![] }
    }

    /// Returns `true` if two monitors fail for this same reason, whatever their counts and times.
    pub(crate) fn is_same(&self, other: &Self) -> bool {
        (self.kind, &self.name, &self.failing) == (other.kind, &other.name, &other.failing)
    }
}
