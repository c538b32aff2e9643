//! DNS over TCP or TLS (RFC 1035, section 4.2.2; RFC 7766; RFC 7858). Each message has a two-byte
//! length prefix.

use super::answer::Reply;
use super::query::Question;
use crate::clock;
use crate::probe::deadline::{Deadline, Phase};
use crate::probe::dial::{add, since};
use crate::probe::failure::Failure;
use crate::probe::limits;
use crate::probe::tls::judge_read;
use crate::probe::wire::Stamped;
use hyperverge_protocol::outcome::{Observation, Reason};
use std::io;
use std::time::Instant;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

pub(super) const LENGTH: usize = 2;

/// Sends the query over `stream`. `display_name` identifies the server in messages.
pub(super) async fn ask(
    question: &Question,
    mut stream: impl Stamped,
    shown: &str,
    deadline: &mut Deadline<'_>,
    seen: &mut Observation,
) -> Result<Reply, Failure> {
    let sent = question.with_random_id();
    let began = clock::monotonic();
    let written = deadline.within(Phase::Processing, write(&mut stream, &sent)).await;
    let began = match written {
        Ok(Ok(())) => stream.written().unwrap_or_else(clock::monotonic),
        failed => {
            add(&mut seen.phases.processing, since(began));
            let what = "closed the connection before it was asked";
            return Err(match failed {
                Ok(Err(error)) => broken(shown, &error, Reason::ResetProcessing, what),
                _ => unanswered(shown),
            });
        }
    };

    let mut answer = Vec::with_capacity(limits::DNS_UDP_BYTES);
    let first = deadline.within(Phase::Processing, stream.read_buf(&mut answer)).await;
    let arrived = arrived(&stream, began);
    add(&mut seen.phases.processing, arrived.saturating_duration_since(began));
    let what = "closed the connection without answering";
    match first {
        Err(_) => return Err(unanswered(shown)),
        Ok(Err(error)) => return Err(broken(shown, &error, Reason::ResetProcessing, what)),
        Ok(Ok(0)) => return Err(closed(shown, Reason::ResetProcessing, what)),
        Ok(Ok(_)) => {}
    }

    let rest = deadline.within(Phase::Transfer, read_rest(&mut stream, &mut answer)).await;
    let last = match rest {
        Ok(Ok(())) => self::arrived(&stream, arrived),
        _ => clock::monotonic(),
    };
    add(&mut seen.phases.transfer, last.saturating_duration_since(arrived));
    rest?.map_err(|error| {
        let what = "closed the connection in the middle of its answer";
        broken(shown, &error, Reason::ResetTransfer, what)
    })?;

    let message = &answer[LENGTH..wanted(&answer)];
    seen.body_bytes = message.len() as u64;
    Reply::read(message, &sent, question).map_err(|mismatch| mismatch.failure(shown))
}

/// Returns the failure for a query that timed out.
pub(super) fn unanswered(shown: &str) -> Failure {
    Failure::target(Reason::DnsTimeout, format!("{shown} did not answer"))
}

/// Returns when data last arrived, or the current time if that is unknown or before `earliest`.
fn arrived(stream: &impl Stamped, earliest: Instant) -> Instant {
    stream.arrived().filter(|at| *at >= earliest).unwrap_or_else(clock::monotonic)
}

/// Prepends the length prefix, so that it is sent in the same segment as the message. Queries are
/// always short enough for a 16-bit length.
pub(super) fn framed(message: &[u8]) -> Vec<u8> {
    let length = u16::try_from(message.len()).unwrap_or(u16::MAX);
    [&length.to_be_bytes(), message].concat()
}

async fn write(stream: &mut impl Stamped, message: &[u8]) -> io::Result<()> {
    stream.write_all(&framed(message)).await?;
    stream.flush().await
}

/// Returns the total length of the frame that starts with `received` (at most 65,537), or the
/// prefix length if the prefix is incomplete.
pub(super) fn wanted(read: &[u8]) -> usize {
    match read {
        [high, low, ..] => LENGTH + usize::from(u16::from_be_bytes([*high, *low])),
        _ => LENGTH,
    }
}

/// Reads the rest of the response. The buffer grows as data arrives, rather than trusting the
/// announced length.
async fn read_rest(stream: &mut impl Stamped, answer: &mut Vec<u8>) -> io::Result<()> {
    while answer.len() < wanted(answer) {
        let missing = wanted(answer) - answer.len();
        answer.reserve(missing.min(limits::DNS_UDP_BYTES));
        if (&mut *stream).take(missing as u64).read_buf(answer).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
    }
    Ok(())
}

fn broken(shown: &str, error: &io::Error, reason: Reason, what: &str) -> Failure {
    Failure::of_this_host(error)
        .or_else(|| judge_read(shown, error))
        .unwrap_or_else(|| closed(shown, reason, what))
}

fn closed(shown: &str, reason: Reason, what: &str) -> Failure {
    Failure::target(reason, format!("{shown} {what}"))
}
