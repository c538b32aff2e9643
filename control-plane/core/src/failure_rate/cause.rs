//! Tracks the cause of the failures that make up a failure rate.

use crate::correlation::CheckReport;
use crate::notification::seen;
use crate::time::Timestamp;
use hyperverge_protocol::legacy;
use serde::{Deserialize, Serialize};

/// A backend server is blamed if it served all of the recent failures, looking back at most this
/// many.
const NODE_FAILURES: u32 = 20;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Cause {
    /// Description of the latest failure.
    seen: String,
    /// The backend server that served the latest failure, if known.
    node: Option<String>,
    /// Number of consecutive failures served by `node`.
    of_node: u32,
    failures: u32,
    /// Start time of the first success after the latest failure.
    pub(super) ended_at: Timestamp,
}

impl Cause {
    pub(super) fn add(&mut self, check: &CheckReport) {
        let (reason, message) = (check.reason.as_deref(), check.message.as_deref());
        let failure = check.failure.as_deref();
        let node = match failure {
            Some(failure) => failure.node.clone(),
            None => message.and_then(legacy::node_of).map(str::to_owned),
        };
        self.of_node = if node == self.node { (self.of_node + 1).min(NODE_FAILURES) } else { 1 };
        self.failures = (self.failures + 1).min(NODE_FAILURES);
        (self.seen, self.node) = (seen(reason.unwrap_or("failure"), message, failure), node);
    }

    /// Returns a description such as `answers 502, always from web-3`.
    pub(super) fn words(&self) -> String {
        match &self.node {
            Some(node) if self.of_node >= self.failures => {
                format!("{}, always from {node}", self.seen)
            }
            Some(_) => format!("{}, from several servers", self.seen),
            None => self.seen.clone(),
        }
    }
}
