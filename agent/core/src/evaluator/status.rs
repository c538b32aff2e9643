//! Checks an HTTP status code against `expect.status`.

use super::Violation;
use hyperverge_protocol::failure::{FailureMessage, Observed};
use hyperverge_protocol::monitor::{MonitorSpec, StatusRange};
use hyperverge_protocol::outcome::Reason;

#[derive(Debug)]
pub(super) struct StatusRule(Vec<StatusRange>);

impl StatusRule {
    pub(super) fn new(spec: &MonitorSpec) -> Self {
        Self(spec.expect.status.clone())
    }

    pub(super) fn accepts(&self, status: u16) -> bool {
        self.0.iter().any(|range| range.contains(status))
    }

    pub(super) fn check_required(&self, status: u16) -> Result<(), Violation> {
        if self.accepts(status) {
            return Ok(());
        }
        let expected: Vec<String> = self.0.iter().map(ToString::to_string).collect();
        let message = FailureMessage::mismatch(Observed::HttpStatus(status), expected.join(", "));
        Err(Violation::fail(Reason::Status, message))
    }
}
