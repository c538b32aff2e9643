//! Helpers for reading server responses and converting them into failures.

use crate::probe::conversation::Conversation;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use crate::probe::limits;
use hyperverge_protocol::failure::FailureMessage;
use hyperverge_protocol::outcome::Reason;
use hyperverge_protocol::probes::ReasonInfo;
use hyperverge_protocol::redaction::excerpt;

/// Maximum number of characters of a server response to quote in a message.
const WORDS: usize = 200;

/// Returns `true` if the server's greeting was already received, before STARTTLS.
pub(super) fn has_greeted(talk: &Conversation<'_>) -> bool {
    !talk.heard().is_empty()
}

/// Reads until `find` returns `Some` for a complete line, and returns that value.
pub(super) async fn line<T>(
    talk: &mut Conversation<'_>,
    deadline: &mut Deadline<'_>,
    find: impl Fn(&str) -> Option<T> + Send,
) -> Result<T, Failure> {
    loop {
        let lines = talk.answer().split_inclusive(|byte| *byte == b'\n');
        let whole = lines.filter(|line| line.ends_with(b"\n"));
        let found = whole.map(String::from_utf8_lossy).find_map(|line| find(line.trim_end()));
        if let Some(found) = found {
            return Ok(found);
        }
        if talk.answer().len() > limits::LINE_BYTES * 2 {
            return Err(strange(talk, ""));
        }
        talk.hear(deadline).await?;
    }
}

/// Builds the failure for a server that isn't ready or doesn't speak the protocol, quoting `text`
/// from its response.
pub(super) fn strange(talk: &Conversation<'_>, words: &str) -> Failure {
    let message = match shown(words) {
        words if words.is_empty() => format!("{} does not answer as its kind does", talk.shown()),
        words => format!("{} answered: {words}", talk.shown()),
    };
    Failure::target(Reason::Response, message)
}

/// Builds the failure for a rejected login, quoting `text` from the server's response.
pub(super) fn refused(
    talk: &Conversation<'_>,
    reason: &'static ReasonInfo,
    words: &str,
) -> Failure {
    let mut message = FailureMessage::trusted(format!("{} refuses the login", talk.shown()));
    let words = shown(words);
    if !words.is_empty() {
        message = message.append(": ").append(&words);
    }
    Failure::target(Reason::Of(reason), message)
}

/// Builds the failure for a server that requires a feature that checks don't support.
pub(super) fn unsupported(talk: &Conversation<'_>, needs: &str) -> Failure {
    let message = format!("{} needs {}, which checks do not support", talk.shown(), shown(needs));
    Failure::unsupported(Reason::UnsupportedSpec, message)
}

fn shown(words: &str) -> String {
    excerpt(words, WORDS).trim().to_owned()
}
