//! Constructors for the rejections sent to agents.

use super::frames::ReadError;
use hyperverge_control_base::telemetry;
use hyperverge_control_store::StoreError;
use hyperverge_control_store::agents::AgentState;
use hyperverge_protocol::frame::FrameError;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::version::describe_unsupported_agent;
use hyperverge_protocol::wire::{Refusal, RefusalCode};
use std::time::Duration;
use tracing::error;

/// Creates a rejection that closes the session.
pub(super) fn fatal(code: RefusalCode, message: impl Into<String>) -> Refusal {
    Refusal { code: code.into(), message: message.into(), fatal: true, ..Refusal::default() }
}

/// Creates a rejection that closes the session and tells the agent to reconnect after
/// `retry_after`.
pub(super) fn busy(message: &str, retry_after: Duration) -> Refusal {
    let retry_after_ms = u32::try_from(retry_after.as_millis()).unwrap_or(u32::MAX);
    Refusal { retry_after_ms, ..fatal(RefusalCode::Busy, message) }
}

/// Creates a rejection that identifies an invalid field and the rule it violates.
pub(super) fn malformed(problem: &FieldProblem) -> Refusal {
    fatal(RefusalCode::Malformed, problem.to_string())
}

/// Creates the rejection for an agent that is older than the minimum version. Such an agent doesn't
/// know the code, so it logs the message and reconnects, without discarding anything.
pub(super) fn unsupported_version(version: &str) -> Refusal {
    fatal(RefusalCode::UnsupportedVersion, describe_unsupported_agent(version))
}

/// Creates the rejection for a revoked or quarantined agent.
pub(super) fn for_agent_state(state: AgentState, reason: Option<&str>) -> Refusal {
    let code = match state {
        AgentState::Quarantined => RefusalCode::Quarantined,
        AgentState::Revoked => RefusalCode::Revoked,
        AgentState::Enrolled => RefusalCode::Unspecified,
    };
    let suffix = reason.map(|reason| format!(": {reason}")).unwrap_or_default();
    fatal(code, format!("this agent is {}{suffix}", state.as_str()))
}

/// Logs a database error and creates a rejection that tells the agent to retry, without exposing
/// the error.
pub(super) fn internal(error: &StoreError) -> Refusal {
    error!(
        error = telemetry::error_chain(error),
        "database query failed while handling an agent request"
    );
    let retry_after = Duration::from_secs(5);
    Refusal {
        code: RefusalCode::Internal.into(),
        ..busy("the control plane is temporarily unavailable; try again later", retry_after)
    }
}

/// Returns the rejection for an invalid frame, or `None` if the peer simply disconnected.
pub(super) fn for_read_error(error: &ReadError) -> Option<Refusal> {
    match error {
        ReadError::Closed(_) => None,
        ReadError::Frame(FrameError::TooLarge { .. }) => {
            Some(fatal(RefusalCode::TooLarge, error.to_string()))
        }
        ReadError::Frame(_) | ReadError::UnknownFrame => {
            Some(fatal(RefusalCode::Malformed, error.to_string()))
        }
    }
}
