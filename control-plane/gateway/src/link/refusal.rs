//! Builds the refusals that agents receive.

use super::frames::ReadError;
use hyperverge_control_base::telemetry;
use hyperverge_control_store::StoreError;
use hyperverge_control_store::agents::AgentState;
use hyperverge_logging::error;
use hyperverge_protocol::frame::FrameError;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::wire::{Refusal, RefusalCode};
use std::time::Duration;

/// A refusal that ends the session.
pub(super) fn fatal(code: RefusalCode, message: impl Into<String>) -> Refusal {
    Refusal { code: code.into(), message: message.into(), fatal: true, ..Refusal::default() }
}

/// Ends the session. The agent may connect again after `wait`.
pub(super) fn busy(message: &str, wait: Duration) -> Refusal {
    let retry_after_ms = u32::try_from(wait.as_millis()).unwrap_or(u32::MAX);
    Refusal { retry_after_ms, ..fatal(RefusalCode::Busy, message) }
}

/// Names the field and the rule that it breaks.
pub(super) fn malformed(problem: &FieldProblem) -> Refusal {
    fatal(RefusalCode::Malformed, problem.to_string())
}

/// The agent is revoked or quarantined.
pub(super) fn barred(state: AgentState, reason: Option<&str>) -> Refusal {
    let code = match state {
        AgentState::Quarantined => RefusalCode::Quarantined,
        AgentState::Revoked => RefusalCode::Revoked,
        AgentState::Enrolled => RefusalCode::Unspecified,
    };
    let because = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
    fatal(code, format!("this agent is {}{because}", state.as_str()))
}

/// The control plane failed. The log has the error; the agent learns only that it must retry.
pub(super) fn internal(error: &StoreError) -> Refusal {
    error!(error = telemetry::chain(error), "the link cannot query the database");
    let wait = Duration::from_secs(5);
    Refusal {
        code: RefusalCode::Internal.into(),
        ..busy("the control plane cannot answer now; try again", wait)
    }
}

/// The refusal for a frame that cannot be read; `None` if the peer just left.
pub(super) fn unreadable(error: &ReadError) -> Option<Refusal> {
    match error {
        ReadError::Left(_) => None,
        ReadError::Frame(FrameError::TooLarge { .. }) => {
            Some(fatal(RefusalCode::TooLarge, error.to_string()))
        }
        ReadError::Frame(_) | ReadError::Unknown => {
            Some(fatal(RefusalCode::Malformed, error.to_string()))
        }
    }
}
