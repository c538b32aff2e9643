//! Encodes and decodes PostgreSQL protocol messages.

use crate::probe::client::{login_rejected, unexpected_response};
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits;
use hyperverge_protocol::probes::postgres;

/// SQLSTATE codes for a bad username, password or database. A two-character entry matches a whole
/// class.
const LOGIN_ERROR_CODES: [&str; 3] = ["28", "3D000", "42501"];
/// PgBouncer uses this code for almost every error, so login errors have to be recognised by their
/// text.
const PGBOUNCER_ERROR_CODE: &str = "08P01";
const PGBOUNCER_LOGIN_ERRORS: [&str; 6] = [
    "authentication failed",
    "no such user",
    "no such database",
    "login rejected",
    "not allowed",
    "SSL required",
];

/// A server message, as `(type byte, body)`.
pub(super) type Message = (u8, Vec<u8>);

pub(super) fn encode_message(kind: u8, body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(body.len() + 4).unwrap_or(u32::MAX).to_be_bytes();
    [&[kind], &length[..], body].concat()
}

/// Reads the message at `offset` in the current response, and advances `offset` past it.
pub(super) async fn read_message(
    conn: &mut Conversation<'_>,
    offset: &mut usize,
    deadline: &mut Deadline<'_>,
) -> Result<Message, Failure> {
    loop {
        if let Some([kind, a, b, c, d]) = conn.response().get(*offset..*offset + 5) {
            let length = usize::try_from(u32::from_be_bytes([*a, *b, *c, *d])).unwrap_or(0);
            if !kind.is_ascii_alphanumeric()
                || !(4..=limits::MAX_CONVERSATION_BYTES).contains(&length)
            {
                return Err(unexpected_response(conn, ""));
            }
            if let Some(body) = conn.response().get(*offset + 5..*offset + 1 + length) {
                let message = (*kind, body.to_vec());
                *offset += 1 + length;
                return Ok(message);
            }
        }
        conn.recv(deadline).await?;
    }
}

/// Converts an `ErrorResponse` into a failure, using its SQLSTATE to recognise login errors.
pub(super) fn server_error(conn: &Conversation<'_>, error: &[u8]) -> Failure {
    let fields: Vec<String> =
        error.split(|byte| *byte == 0).map(|f| String::from_utf8_lossy(f).into_owned()).collect();
    let field = |kind: char| fields.iter().find_map(|field| field.strip_prefix(kind));
    let code = field('C').unwrap_or_default();
    let error_text = field('M').unwrap_or_default();
    let is_pgbouncer_login_error = code == PGBOUNCER_ERROR_CODE
        && PGBOUNCER_LOGIN_ERRORS.iter().any(|text| error_text.contains(text));
    if is_pgbouncer_login_error || LOGIN_ERROR_CODES.iter().any(|prefix| code.starts_with(prefix)) {
        login_rejected(conn, &postgres::LOGIN, error_text)
    } else {
        unexpected_response(conn, error_text)
    }
}

/// Returns `true` if the error is from PgBouncer's admin console, which doesn't support `SELECT`.
pub(super) fn is_pgbouncer_console(error: &[u8]) -> bool {
    let mut fields = error.split(|byte| *byte == 0);
    fields.any(|field| field.starts_with(b"Minvalid command 'SELECT 1'"))
}
