//! Reads and evaluates the final response to a request.

use super::decode::Intake;
use super::exchange::Exchange;
use super::{HttpProbe, Session, events, listed};
use crate::probe::deadline::Deadline;
use crate::probe::dial::add;
use crate::probe::failure::Failure;
use crate::probe::{ProbeContext, limits};
use ::http::response::Parts;
use hyperverge_agent_core::judge::ResponseData;
use hyperverge_protocol::limits::{DEFAULT_BODY_LIMIT, MAX_SAMPLE_BYTES};
use hyperverge_protocol::outcome::Observation;

impl HttpProbe {
    pub(super) async fn finish(
        &self,
        context: &ProbeContext,
        mut exchange: Exchange<'_>,
        head: &Parts,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        // Hold the memory reservation until the body has been evaluated.
        let mut share = context.0.bodies.share();
        let (step, status) = (self.step.as_deref(), self.judge.check_status(head.status.as_u16()));
        // Fail early on an unexpected status, except when a flow step receives a 2xx. That step may
        // have created a resource, and the clean-up steps need the values from its response.
        if let Err(judgement) = status.clone()
            && !(step.is_some() && head.status.is_success())
        {
            seen.sample = exchange.sample(&head.headers, &mut share, deadline).await;
            session.show(step, head, &seen.sample, seen.sample.len() >= MAX_SAMPLE_BYTES);
            return Err(judgement.into());
        }

        exchange.allow(self.body_limit.saturating_sub(DEFAULT_BODY_LIMIT) as u64);
        let reader = self.judge.body_reader();
        let is_kept = session.last.is_some() || session.preview.is_some();
        let reader = if is_kept { reader.buffer_all() } else { reader };
        let mut intake = Intake::new(&head.headers, reader, self.body_limit);
        let headers = if self.judge.capture_options().headers { listed(head) } else { Vec::new() };
        let read = if self.measures_first_byte {
            let body = (&mut intake, &mut share);
            let known = (
                context,
                ResponseData { headers: &headers, values: Some(&session.values), ..ResponseData::default() },
            );
            Box::pin(self.read_watching(&mut exchange, body, known, deadline, seen)).await
        } else {
            exchange.read(&mut intake, &mut share, deadline).await
        };
        add(&mut seen.phases.transfer, exchange.transfer(read.is_ok()));
        let read = read.map_err(|failure| events::with_advice(failure, head, self));

        let reader = intake.into_reader();
        seen.body_bytes = reader.bytes_read();
        let body = reader.response_data(&[]).body;
        session.show(step, head, body, reader.is_truncated() || read.is_err());
        if let Some(http) = seen.details.as_mut().and_then(|details| details.http.as_mut()) {
            http.body_sha256 = reader.sha256();
        }
        if let Some(last) = session.last.as_mut()
            && read.is_ok()
        {
            last.body = body.to_vec();
            last.fields = head.headers.clone();
            last.fields.extend(exchange.trailers(deadline).await?);
        }

        let judged = read.and_then(|()| {
            if body.len() > DEFAULT_BODY_LIMIT {
                share.cover(body.len() * limits::PARSED_BYTES)?;
            }
            let answer = ResponseData { values: Some(&session.values), ..reader.response_data(&headers) };
            let found = self.judge.evaluate_and_extract(seen, &answer, context.0.time.unix_ms());
            seen.details_mut().measurements = found.measurements;
            session.is_pending = found.is_pending;
            found.extracted.into_iter().for_each(|(name, value)| session.take(name, value));
            Ok(found.result?)
        });

        let judged = status.map_err(Failure::from).and(judged);
        if judged.is_err() {
            seen.sample = reader.into_sample();
        }
        judged
    }
}
