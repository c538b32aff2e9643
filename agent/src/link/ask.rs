//! One-off requests outside a session: enrolment, key rotation and enrolment status.

use super::connect::Link;
use super::frames::{self, LinkIoError};
use crate::limits;
use hyperverge_protocol::wire::{Enrolled, Refusal, RefusalCode, agent_frame, control_frame};

/// Sends `request`, waits for the response, and closes the link.
pub async fn ask(
    link: Link,
    request: agent_frame::Body,
) -> Result<Result<Enrolled, Refusal>, LinkIoError> {
    let Link { mut stream, carrier, .. } = link;
    let asking = async {
        frames::write(&mut stream, &frames::encode(request)?).await?;
        loop {
            match frames::read(&mut stream).await?.body {
                Some(control_frame::Body::Enrolled(enrolled)) => return Ok(Ok(enrolled)),
                Some(control_frame::Body::Refusal(refusal)) => return Ok(Err(refusal)),
                _ => {}
            }
        }
    };
    let answer = tokio::time::timeout(limits::ANSWER_TIMEOUT, asking).await;
    carrier.close().await;
    answer.unwrap_or_else(|_| Err(LinkIoError::Lost("no answer in time".to_owned())))
}

/// Appends advice for the operator to a rejection message.
pub fn with_remedy(code: RefusalCode, message: &str) -> String {
    const AGAIN: &str = "stop the agent, empty its state_dir, and enrol it with a new token";
    match code {
        RefusalCode::Revoked => format!("{message}. To use this host again, {AGAIN}"),
        RefusalCode::Quarantined => format!(
            "{message}. Usually two hosts have its key. Revoke it with `hyperverge agents revoke`; \
             then on each host, {AGAIN}"
        ),
        RefusalCode::NotEnrolled => format!(
            "{message}. A backup may have been restored, or a key replaced. Run \
             `hyperverge-agent enroll TOKEN` with a new token, and restart the agent"
        ),
        _ => message.to_owned(),
    }
}
