//! What the failed checks of a rate saw.

use crate::correlation::CheckReport;
use crate::notification::seen;
use crate::time::{Timestamp};
use hyperverge_protocol::{legacy};
use serde::{Deserialize, Serialize};

/// How many of the newest failures must name a server, at most, before it is blamed.
const NODE_FAILURES: u32 = 20;

#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Cause {
    /// What the newest failure saw.
    seen: String,
    /// The server that it named, and how many failures in a row did.
    node: Option<String>,
    of_node: u32,
    failures: u32,
    /// When the first success after the newest failure started.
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

    /// `answers 502, always from web-3`.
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
