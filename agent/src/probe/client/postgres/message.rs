//! Encodes and decodes PostgreSQL protocol messages.

use crate::probe::client::{refused, strange};
use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits;
use hyperverge_protocol::probes::postgres;

/// SQLSTATE codes for a bad username, password or database. A two-character entry matches a whole
/// class.
const ABOUT_USER: [&str; 3] = ["28", "3D000", "42501"];
/// PgBouncer uses this code for almost every error, so login errors have to be recognised by their
/// text.
const OF_POOLER: &str = "08P01";
const POOLER_ABOUT_USER: [&str; 6] = [
    "authentication failed",
    "no such user",
    "no such database",
    "login rejected",
    "not allowed",
    "SSL required",
];

/// A server message, as `(type byte, body)`.
pub(super) type Message = (u8, Vec<u8>);

pub(super) fn message(kind: u8, body: &[u8]) -> Vec<u8> {
    let length = u32::try_from(body.len() + 4).unwrap_or(u32::MAX).to_be_bytes();
    [&[kind], &length[..], body].concat()
}

/// Reads the message at `offset` in the current response, and advances `offset` past it.
pub(super) async fn next(
    talk: &mut Conversation<'_>,
    at: &mut usize,
    deadline: &mut Deadline<'_>,
) -> Result<Message, Failure> {
    loop {
        if let Some([kind, a, b, c, d]) = talk.answer().get(*at..*at + 5) {
            let length = usize::try_from(u32::from_be_bytes([*a, *b, *c, *d])).unwrap_or(0);
            if !kind.is_ascii_alphanumeric() || !(4..=limits::CONVERSATION_BYTES).contains(&length)
            {
                return Err(strange(talk, ""));
            }
            if let Some(body) = talk.answer().get(*at + 5..*at + 1 + length) {
                let found = (*kind, body.to_vec());
                *at += 1 + length;
                return Ok(found);
            }
        }
        talk.hear(deadline).await?;
    }
}

/// Converts an `ErrorResponse` into a failure, using its SQLSTATE to recognise login errors.
pub(super) fn failed(talk: &Conversation<'_>, error: &[u8]) -> Failure {
    let fields: Vec<String> =
        error.split(|byte| *byte == 0).map(|f| String::from_utf8_lossy(f).into_owned()).collect();
    let field = |kind: char| fields.iter().find_map(|field| field.strip_prefix(kind));
    let (code, words) = (field('C').unwrap_or_default(), field('M').unwrap_or_default());
    let is_pooler = code == OF_POOLER && POOLER_ABOUT_USER.iter().any(|text| words.contains(text));
    match is_pooler || ABOUT_USER.iter().any(|start| code.starts_with(start)) {
        true => refused(talk, &postgres::LOGIN, words),
        false => strange(talk, words),
    }
}

/// Returns `true` if the error is from PgBouncer's admin console, which doesn't support `SELECT`.
pub(super) fn is_pooler_console(error: &[u8]) -> bool {
    let mut fields = error.split(|byte| *byte == 0);
    fields.any(|field| field.starts_with(b"Minvalid command 'SELECT 1'"))
}
