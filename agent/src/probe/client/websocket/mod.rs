//! `kind: websocket` (RFC 6455).

mod frames;
mod opening;

use super::{Client, Dialogue, strange};
use crate::probe::ProbeContext;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use frames::Frames;
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::monitor::{MonitorSpec, Security};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::probes::websocket::as_http;
use memchr::memmem;
use opening::Opening;
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::CloseFrame;
use url::Position;

/// The opening request, and the dialogue after it.
#[derive(Debug)]
pub struct Websocket {
    opening: Opening,
    /// A text, or a ping if the monitor neither sends nor expects one.
    question: Option<Message>,
    expected: Option<String>,
}

impl Client for Websocket {
    const PORT: u16 = 80;
    const TLS_PORT: u16 = 443;

    fn new(context: &ProbeContext, spec: &MonitorSpec) -> Self {
        let expected = spec.websocket.expect.clone();
        let ping = expected.is_none().then(|| Message::Ping("hyperverge".into()));
        let question = spec.websocket.send.as_deref().map(Message::text).or(ping);
        Self { opening: Opening::new(context, spec), question, expected }
    }

    fn place(spec: &MonitorSpec) -> (String, Security) {
        let Ok(url) = parse_url(&as_http(&spec.target)) else {
            return (spec.target.clone(), Security::None);
        };
        let security = if url.scheme() == "https" { Security::Tls } else { Security::None };
        (url[Position::BeforeHost..Position::AfterPort].to_owned(), security)
    }
}

impl Dialogue for Websocket {
    /// A close frame with the code 1000.
    const GOODBYE: &[u8] = &[0x88, 0x82, 0, 0, 0, 0, 3, 0xe8];

    async fn converse(
        &self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        _: &mut Observation,
    ) -> Result<(), Failure> {
        let mut frames = Frames::new(self.opening.open(talk, deadline).await?);
        if let Some(question) = &self.question {
            frames.send(question.clone(), talk, deadline).await;
        }
        let is_ping = self.question.as_ref().is_some_and(Message::is_ping);
        // The expected text may be spread over several messages.
        let (mut said, mut last) = (Vec::new(), None);
        loop {
            let data = match frames.next(talk, deadline).await {
                Ok(Message::Pong(_)) if is_ping => return Ok(()),
                Ok(Message::Close(frame)) => return Err(closed(talk, frame, last.as_deref())),
                Ok(message @ (Message::Text(_) | Message::Binary(_))) if !is_ping => {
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
}

impl Websocket {
    /// A wrong answer says more than the timeout or the end of the connection after it.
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
