//! The IMAP client (RFC 9051), for `kind: imap`.

use super::{
    Client, Dialogue, find_line, has_received_greeting, login_rejected, unexpected_response,
};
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
    const QUIT_COMMAND: &[u8] = b"z LOGOUT\r\n";

    async fn exchange(
        &self,
        conn: &mut Conversation<'_>,
        deadline: &mut Deadline<'_>,
        _: &mut Observation,
    ) -> Result<(), Failure> {
        if !has_received_greeting(conn) {
            let greeting = find_line(conn, deadline, |line| Some(line.to_owned())).await?;
            if !greeting.starts_with("* OK") && !greeting.starts_with("* PREAUTH") {
                return Err(unexpected_response(conn, &greeting));
            }
        }

        let Some(credentials) = &self.0 else {
            conn.send(b"b NOOP\r\n", deadline).await?;
            return read_tagged_response("b ", conn, deadline)
                .await?
                .map_err(|text| unexpected_response(conn, &text));
        };

        conn.send(b"b AUTHENTICATE PLAIN\r\n", deadline).await?;
        let parse_continuation = |line: &str| match line.strip_prefix("b ") {
            Some(text) => Some(Err(text.to_owned())),
            None => line.starts_with('+').then_some(Ok(())),
        };
        find_line(conn, deadline, parse_continuation)
            .await?
            .map_err(|text| login_rejected(conn, &imap::LOGIN, &text))?;
        conn.send(format!("{credentials}\r\n").as_bytes(), deadline).await?;
        read_tagged_response("b ", conn, deadline)
            .await?
            .map_err(|text| login_rejected(conn, &imap::LOGIN, &text))
    }
}

/// Waits for a command's tagged response. The inner `Err` contains the server's error text.
async fn read_tagged_response(
    tag: &'static str,
    conn: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
) -> Result<Result<(), String>, Failure> {
    let parse_status = |line: &str| {
        let text = line.strip_prefix(tag)?;
        Some(if text.starts_with("OK") { Ok(()) } else { Err(text.to_owned()) })
    };
    find_line(conn, deadline, parse_status).await
}
