//! Reads a body incrementally, to measure the time to its first byte and to stop streams early.

use super::HttpProbe;
use super::decode::Intake;
use super::exchange::Exchange;
use crate::probe::ProbeContext;
use crate::probe::budget::Share;
use crate::probe::deadline::Deadline;
use crate::probe::failure::Failure;
use ::http::header::CONTENT_TYPE;
use ::http::response::Parts;
use hyperverge_agent_core::judge::{ResponseData, BodyCapture};
use hyperverge_protocol::failure::Context;
use hyperverge_protocol::outcome::{Observation, Reason};

/// A stream is evaluated after every chunk until this many bytes have been evaluated in total.
/// After that, it is evaluated only when its size doubles, so that many tiny chunks don't take
/// quadratic time.
const EAGER_BYTES: usize = 8 * 1024 * 1024;
const STREAM_TYPES: [&str; 4] =
    ["text/event-stream", "application/x-ndjson", "application/jsonl", "application/stream+json"];

impl HttpProbe {
    /// Like [`Exchange::read_body`], but times the first byte and stops reading a stream once the
    /// outcome is known. `metadata` is the response without its body.
    pub(super) async fn read_watching(
        &self,
        exchange: &mut Exchange<'_>,
        (intake, share): (&mut Intake<'_>, &mut Share<'_>),
        (context, known): (&ProbeContext, ResponseData<'_>),
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let (mut spent, mut last_judged) = (0, 0);
        loop {
            let chunk = match exchange.chunk(deadline).await {
                Ok(Some(chunk)) if chunk.is_empty() => continue,
                Ok(Some(chunk)) => chunk,
                Ok(None) => return intake.finish().map_err(|_| exchange.undecodable()),
                Err(failure) if self.is_stream && failure.reason == Reason::TimeoutTransfer => {
                    return self.at_timeout(failure, intake, (context, known), seen);
                }
                Err(failure) => return Err(failure),
            };

            let took = seen.phases.total() + exchange.transfer(true).unwrap_or_default();
            if let Some(http) = &mut seen.details_mut().http {
                http.first_byte_us
                    .get_or_insert(u64::try_from(took.as_micros()).unwrap_or(u64::MAX));
            }

            let has_room = intake.take(&chunk).map_err(|_| exchange.undecodable())?;
            share.cover(intake.memory())?;
            if !has_room {
                return Ok(());
            }

            let answer = ResponseData { values: known.values, ..intake.reader().response_data(known.headers) };
            let bytes = answer.body.len();
            let is_whole = self.judge.capture_options().body == BodyCapture::Buffer;
            if !self.is_stream || (is_whole && spent > EAGER_BYTES && bytes < 2 * last_judged) {
                continue;
            }
            spent += bytes;
            last_judged = bytes;
            if self.judge.can_stop_reading(seen, &answer, context.0.time.unix_ms()) {
                return Ok(());
            }
        }
    }

    /// Evaluates a stream that timed out, so that the failure describes the unmet expectation.
    fn at_timeout(
        &self,
        timeout: Failure,
        intake: &mut Intake<'_>,
        (context, known): (&ProbeContext, ResponseData<'_>),
        seen: &Observation,
    ) -> Result<(), Failure> {
        let (reader, now_ms) = (intake.reader(), context.0.time.unix_ms());
        let answer = ResponseData { values: known.values, ..reader.response_data(known.headers) };
        if reader.bytes_read() == 0 {
            let message = format!("the stream has sent nothing within {}", self.timeout);
            return Err(timeout.map_message(|_| message.into()));
        }
        if self.judge.can_stop_reading(seen, &answer, now_ms) {
            return Ok(());
        }

        let judged = self.judge.evaluate(seen, &answer, now_ms);
        judged
            .map_err(|it| Failure::from(it).with_context(Context::Stream { timeout: self.timeout }))
    }
}

/// Adds a hint to set `http.stream` if the check timed out waiting for a stream to end.
pub(super) fn with_advice(failure: Failure, head: &Parts, probe: &HttpProbe) -> Failure {
    let declared = head.headers.get(CONTENT_TYPE).and_then(|it| it.to_str().ok());
    let declared = declared.unwrap_or_default().to_ascii_lowercase();
    let is_stream = STREAM_TYPES.iter().any(|it| declared.starts_with(it));
    let can_be_set = !probe.is_stream && probe.step.is_none();
    match failure.reason {
        Reason::TimeoutTransfer if is_stream && can_be_set => {
            failure.followed_by("; for a stream that does not end, set `http.stream`")
        }
        _ => failure,
    }
}
