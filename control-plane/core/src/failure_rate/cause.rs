//! Tracks the cause of the failures that make up a failure rate.

use crate::correlation::CheckReport;
use crate::notification::summarise_failure;
use crate::time::Timestamp;
use hyperverge_protocol::legacy;
use serde::{Deserialize, Serialize};

/// Maximum number of recent failures examined when deciding whether one backend server caused them
/// all.
const MAX_TRACKED_FAILURES: u32 = 20;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Cause {
    /// Description of the latest failure.
    #[serde(rename = "seen")]
    description: String,
    /// The backend server that served the latest failure, if known.
    node: Option<String>,
    /// Number of consecutive failures served by `node`.
    #[serde(rename = "of_node")]
    node_failures: u32,
    failures: u32,
    /// Start time of the first success after the latest failure.
    pub(super) ended_at: Timestamp,
}

impl Cause {
    pub(super) fn record_failure(&mut self, check: &CheckReport) {
        let reason = check.reason.as_deref();
        let message = check.message.as_deref();
        let failure = check.failure.as_deref();
        let node = match failure {
            Some(failure) => failure.node.clone(),
            None => message.and_then(legacy::node_of).map(str::to_owned),
        };
        self.node_failures =
            if node == self.node { (self.node_failures + 1).min(MAX_TRACKED_FAILURES) } else { 1 };
        self.failures = (self.failures + 1).min(MAX_TRACKED_FAILURES);
        (self.description, self.node) =
            (summarise_failure(reason.unwrap_or("failure"), message, failure), node);
    }

    /// Returns a description such as `answers 502, always from web-3`.
    pub(super) fn describe(&self) -> String {
        match &self.node {
            Some(node) if self.node_failures >= self.failures => {
                format!("{}, always from {node}", self.description)
            }
            Some(_) => format!("{}, from several servers", self.description),
            None => self.description.clone(),
        }
    }
}
