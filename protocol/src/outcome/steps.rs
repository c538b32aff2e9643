//! Per-step results of a flow check.

use crate::probes::cut;
use crate::probes::flow::STEPS;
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
            name: cut(&self.name),
            duration_ms: self.duration_ms,
            failed: self.failed,
        }
    }

    pub(super) fn from_wire(steps: &[wire::StepResult]) -> Vec<Self> {
        let read = |step: &wire::StepResult| Self {
            name: cut(&step.name),
            duration_ms: step.duration_ms,
            failed: step.failed,
        };
        steps.iter().take(STEPS).map(read).collect()
    }
}
