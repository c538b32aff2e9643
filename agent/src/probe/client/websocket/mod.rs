//! The WebSocket client (RFC 6455), for `kind: websocket`.

mod frames;
mod opening;
mod probe;

pub use probe::WebsocketProbe;

use super::strange;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::{ProbeContext, limits};
use frames::Frames;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::{Outcome, Reason};
use memchr::memmem;
use opening::Opening;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use url::Url;

/// The upgrade request, and the messages to send and expect after it.
#[derive(Debug)]
struct Websocket {
    opening: Opening,
    /// The message to send. Defaults to a ping if the monitor neither sends nor expects any text.
    question: Option<Message>,
    expected: Option<String>,
}

impl Websocket {
    fn new(context: &ProbeContext, spec: &MonitorSpec, url: &Url) -> Self {
        let expected = spec.websocket.expect.clone();
        let ping = expected.is_none().then(|| Message::Ping("hyperverge".into()));
        let question = spec.websocket.send.as_deref().map(Message::text).or(ping);
        Self { opening: Opening::new(context, spec, url), question, expected }
    }

    /// Sends the request and waits for the expected reply. `first_frame` is the offset at which the
    /// upgrade response ends.
    async fn ask(
        &self,
        first_frame: usize,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
    ) -> Result<(), Failure> {
        let mut frames = Frames::new(first_frame);
        if let Some(question) = &self.question {
            frames.send(question.clone(), talk, deadline).await;
        }
        let is_ping = self.question.as_ref().is_some_and(Message::is_ping);
        // The expected text may be spread over several messages.
        let (mut said, mut last) = (Vec::new(), None);
        loop {
            let data = match frames.next(talk, deadline).await {
                Ok(None) => return self.judge_beginning(talk, first_frame),
                Ok(Some(Message::Pong(_))) if is_ping => return Ok(()),
                Ok(Some(Message::Close(frame))) => {
                    return Err(closed(talk, frame, last.as_deref()));
                }
                Ok(Some(message @ (Message::Text(_) | Message::Binary(_)))) if !is_ping => {
                    message.into_data()
                }
                Ok(_) => continue,
                Err(failure) => return Err(self.unanswered(talk, failure, last.as_deref())),
            };
            said.extend_from_slice(&data);
            if self.expected.iter().all(|text| memmem::find(&said, text.as_bytes()).is_some()) {
                return Ok(());
            }
            last = Some(String::from_utf8_lossy(&data).into_owned());
        }
    }

    /// Searches the raw data for the expected text once the read limit is reached. This works
    /// because server frames aren't masked.
    fn judge_beginning(&self, talk: &Conversation<'_>, first_frame: usize) -> Result<(), Failure> {
        let heard = &talk.heard()[first_frame..];
        if self.expected.iter().all(|text| memmem::find(heard, text.as_bytes()).is_some()) {
            return Ok(());
        }
        let message = format!(
            "{} did not send the expected text within the limit of {} bytes",
            talk.shown(),
            limits::CONVERSATION_BYTES
        );
        Err(Failure::target(Reason::Response, message))
    }

    /// Reports the last unexpected message, if any, because it is more useful than the timeout or
    /// disconnect that followed.
    fn unanswered(&self, talk: &Conversation<'_>, failure: Failure, last: Option<&str>) -> Failure {
        match last
            .filter(|_| failure.outcome == Outcome::Fail && failure.reason != Reason::Response)
        {
            Some(last) => {
                let expected = self.expected.as_deref().unwrap_or_default();
                let answered =
                    strange(talk, if last.is_empty() { "an empty message" } else { last });
                Failure::target(
                    Reason::Response,
                    format!("{}; expected {expected}", answered.message),
                )
            }
            None => failure,
        }
    }
}

fn closed(talk: &Conversation<'_>, frame: Option<CloseFrame>, last: Option<&str>) -> Failure {
    let code = frame.map(|it| format!(" with code {} {}", it.code, it.reason)).unwrap_or_default();
    let last = last.map(|last| format!(", after the answer {last}")).unwrap_or_default();
    strange(talk, &format!("it closed the connection{}{last}", code.trim_end()))
}
