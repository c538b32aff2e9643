//! The steps of a flow in its result.

use crate::probes::cut;
use crate::probes::flow::STEPS;
use crate::wire;
use serde::Serialize;

/// A step that ran.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct StepResult {
    pub name: String,
    /// The duration of its request. With `until`, of the last one.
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
