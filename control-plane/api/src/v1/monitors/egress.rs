//! Reports which destination an agent's egress policy blocked, so that users can allow it.

use hyperverge_protocol::failure::FailureDetails;
use hyperverge_protocol::legacy;
use hyperverge_protocol::outcome::Reason;

pub(super) fn blocked_destination(
    reason: Option<&str>,
    message: Option<&str>,
    failure: Option<&FailureDetails>,
) -> Option<String> {
    // Other messages may quote the target, which must not influence what users are told to allow.
    if Reason::parse(reason?) != Some(Reason::PolicyAddress) {
        return None;
    }
    match failure {
        Some(failure) => failure.blocked_destination.clone(),
        None => legacy::blocked_destination(message?),
    }
}
