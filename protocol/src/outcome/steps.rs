//! Per-step results of a flow check.

use crate::probes::flow::MAX_FLOW_STEPS;
use crate::probes::sanitise_detail;
use crate::wire;
use serde::Serialize;

/// The result of one flow step.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StepResult {
    pub name: String,
    /// The request duration in milliseconds. For a step with `until`, this is the duration of the
    /// last attempt.
    pub duration_ms: u64,
    pub failed: bool,
}

impl StepResult {
    pub(super) fn to_wire(&self) -> wire::StepResult {
        wire::StepResult {
            name: sanitise_detail(&self.name),
            duration_ms: self.duration_ms,
            failed: self.failed,
        }
    }

    pub(super) fn from_wire(steps: &[wire::StepResult]) -> Vec<Self> {
        let decode = |step: &wire::StepResult| Self {
            name: sanitise_detail(&step.name),
            duration_ms: step.duration_ms,
            failed: step.failed,
        };
        steps.iter().take(MAX_FLOW_STEPS).map(decode).collect()
    }
}
