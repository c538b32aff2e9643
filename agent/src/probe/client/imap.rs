//! The IMAP client (RFC 9051), for `kind: imap`.

use super::{
    Client, Dialogue, find_line, has_received_greeting, login_rejected, unexpected_response,
    unsupported,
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

/// The response codes that blame the server rather than the credentials (RFC 5530).
const SERVER_ERROR_CODES: [&str; 4] = ["[UNAVAILABLE]", "[LIMIT]", "[INUSE]", "[SERVERBUG]"];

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
        if let Err(text) = find_line(conn, deadline, parse_continuation).await? {
            if !is_server_error(&text) && lacks_plain_authentication(conn, deadline).await {
                return Err(unsupported(conn, "an authentication method other than PLAIN"));
            }
            return Err(login_failure(conn, &text));
        }

        conn.send(format!("{credentials}\r\n").as_bytes(), deadline).await?;
        read_tagged_response("b ", conn, deadline).await?.map_err(|text| login_failure(conn, &text))
    }
}

/// Returns `true` if the server lists its capabilities, and `AUTH=PLAIN` isn't among them.
async fn lacks_plain_authentication(
    conn: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
) -> bool {
    conn.send(b"c CAPABILITY\r\n", deadline).await.is_ok()
        && matches!(read_tagged_response("c ", conn, deadline).await, Ok(Ok(())))
        && !String::from_utf8_lossy(conn.response())
            .split_whitespace()
            .any(|capability| capability.eq_ignore_ascii_case("AUTH=PLAIN"))
}

fn is_server_error(text: &str) -> bool {
    text.split_whitespace()
        .nth(1)
        .is_some_and(|code| SERVER_ERROR_CODES.iter().any(|known| known.eq_ignore_ascii_case(code)))
}

fn login_failure(conn: &Conversation<'_>, text: &str) -> Failure {
    if is_server_error(text) {
        unexpected_response(conn, text)
    } else {
        login_rejected(conn, &imap::LOGIN, text)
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
