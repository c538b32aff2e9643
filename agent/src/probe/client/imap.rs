//! The IMAP client (RFC 9051), for `kind: imap`.

use super::{Client, Dialogue, has_greeted, line, refused, strange};
use crate::probe::ProbeContext;
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use hyperverge_protocol::monitor::{MonitorSpec, StartTls};
use hyperverge_protocol::outcome::Observation;
use hyperverge_protocol::probes::imap;

/// An IMAP client, holding any credentials in `AUTHENTICATE PLAIN` encoding.
#[derive(Debug)]
pub struct Imap(Option<String>);

impl Client for Imap {
    const PORT: u16 = imap::PORT;
    const TLS_PORT: u16 = 993;
    const STARTTLS: Option<StartTls> = Some(StartTls::Imap);

    fn new(_: &ProbeContext, spec: &MonitorSpec) -> Self {
        let pair = spec.login.username.as_ref().zip(spec.login.password.as_ref());
        Self(pair.map(|(user, password)| STANDARD.encode(format!("\0{user}\0{password}"))))
    }
}

impl Dialogue for Imap {
    const GOODBYE: &[u8] = b"z LOGOUT\r\n";

    async fn converse(
        &self,
        talk: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        _: &mut Observation,
    ) -> Result<(), Failure> {
        if !has_greeted(talk) {
            let greeting = line(talk, deadline, |line| Some(line.to_owned())).await?;
            if !greeting.starts_with("* OK") && !greeting.starts_with("* PREAUTH") {
                return Err(strange(talk, &greeting));
            }
        }

        let Some(proof) = &self.0 else {
            talk.say(b"b NOOP\r\n", deadline).await?;
            return tagged("b ", talk, deadline).await?.map_err(|words| strange(talk, &words));
        };

        talk.say(b"b AUTHENTICATE PLAIN\r\n", deadline).await?;
        let go_on = |line: &str| match line.strip_prefix("b ") {
            Some(words) => Some(Err(words.to_owned())),
            None => line.starts_with('+').then_some(Ok(())),
        };
        line(talk, deadline, go_on).await?.map_err(|words| refused(talk, &imap::LOGIN, &words))?;
        talk.say(format!("{proof}\r\n").as_bytes(), deadline).await?;
        tagged("b ", talk, deadline).await?.map_err(|words| refused(talk, &imap::LOGIN, &words))
    }
}

/// Waits for a command's tagged response. The inner `Err` contains the server's error text.
async fn tagged(
    tag: &'static str,
    talk: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
) -> Result<Result<(), String>, Failure> {
    let end = |line: &str| {
        let words = line.strip_prefix(tag)?;
        Some(if words.starts_with("OK") { Ok(()) } else { Err(words.to_owned()) })
    };
    line(talk, deadline, end).await
}
