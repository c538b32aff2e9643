//! Reasons for closing a session, and how they are reported to the agent.

use crate::link::frames::WriteError;
use crate::link::refusal;
use crate::link::registry::Ending;
use hyperverge_control_store::StoreError;
use hyperverge_protocol::wire::{Refusal, RefusalCode};

/// The reason why a session closed.
#[derive(Debug, thiserror::Error)]
pub(in crate::link) enum End {
    /// The agent sent `Goodbye` or its connection closed.
    #[error("the agent left: {0}")]
    Left(String),
    #[error("this process is stopping")]
    Stopping,
    #[error("the agent sent nothing for too long")]
    Silent,
    #[error("{0}")]
    Ordered(Ending),
    #[error("refused: {}", .0.message)]
    Refused(Refusal),
}

impl From<WriteError> for End {
    fn from(error: WriteError) -> Self {
        Self::Left(error.to_string())
    }
}

impl From<StoreError> for End {
    fn from(error: StoreError) -> Self {
        Self::Refused(refusal::internal(&error))
    }
}

/// Returns the final rejection to send, if any, and the error code and reason for closing the
/// connection.
pub(in crate::link) fn farewell(end: &End) -> (Option<Refusal>, u32, String) {
    let refusal = match end {
        End::Left(_) => return (None, 0, "goodbye".into()),
        End::Stopping => return (None, 0, "the control plane is stopping".into()),
        End::Silent => return (None, 0, end.to_string()),
        End::Ordered(ending @ (Ending::Superseded | Ending::KeyReplaced)) => {
            refusal::fatal(RefusalCode::Unspecified, ending.to_string())
        }
        End::Ordered(ending @ Ending::CutOff) => {
            refusal::fatal(RefusalCode::Internal, ending.to_string())
        }
        End::Ordered(Ending::Barred(state)) => refusal::barred(*state, None),
        End::Refused(refusal) => refusal.clone(),
    };
    let (code, reason) = (refusal.code as u32, refusal.message.clone());
    (Some(refusal), code, reason)
}
