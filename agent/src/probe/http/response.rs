//! Reads and evaluates the final response to a request.

use super::decode::BodyDecoder;
use super::exchange::Exchange;
use super::{HttpProbe, Session, events, header_pairs};
use crate::probe::deadline::Deadline;
use crate::probe::dial::add_duration;
use crate::probe::failure::Failure;
use crate::probe::{ProbeContext, limits};
use ::http::HeaderValue;
use ::http::response::Parts;
use hyperverge_agent_core::evaluator::{BodyReader, ResponseData, Violation};
use hyperverge_protocol::limits::{DEFAULT_BODY_LIMIT, MAX_SAMPLE_BYTES};
use hyperverge_protocol::outcome::Observation;

impl HttpProbe {
    pub(super) async fn handle_response(
        &self,
        context: &ProbeContext,
        mut exchange: Exchange<'_>,
        head: &Parts,
        session: &mut Session,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        // Hold the memory reservation until the body has been evaluated.
        let mut reservation = context.0.body_budget.reservation();
        let step = self.step_name.as_deref();
        let header = |name: &str| head.headers.get(name).map(HeaderValue::as_bytes);
        if let Err(challenge) = self.evaluator.check_challenge(head.status.as_u16(), header) {
            session.record_preview(step, head, &[], true);
            return Err(challenge.into());
        }
        let status_result = self.evaluator.check_status(head.status.as_u16());
        // Fail early on an unexpected status, except when a flow step receives a 2xx. That step may
        // have created a resource, and the clean-up steps need the values from its response.
        if let Err(error) = status_result.clone()
            && !(step.is_some() && head.status.is_success())
        {
            let reader =
                exchange.read_sample(self.error_decoder(head), &mut reservation, deadline).await;
            let failure = self.status_failure(error, &reader, context, observation);
            observation.sample = reader.into_sample();
            let is_truncated = observation.sample.len() >= MAX_SAMPLE_BYTES;
            session.record_preview(step, head, &observation.sample, is_truncated);
            return Err(failure);
        }

        if let Some(download) = &mut session.download {
            return Box::pin(download.read(&mut exchange, head, deadline)).await;
        }

        exchange.raise_body_limit(self.body_limit.saturating_sub(DEFAULT_BODY_LIMIT) as u64);
        let mut decoder = self.body_decoder(head, session);
        let headers =
            if self.evaluator.capture_options().headers { header_pairs(head) } else { Vec::new() };
        let read_result = if self.measures_first_byte {
            let sink = events::BodySink { decoder: &mut decoder, reservation: &mut reservation };
            let metadata = ResponseData {
                headers: &headers,
                values: Some(&session.values),
                ..ResponseData::default()
            };
            Box::pin(self.read_body_incrementally(
                &mut exchange,
                sink,
                context,
                metadata,
                deadline,
                observation,
            ))
            .await
        } else {
            exchange.read_body(&mut decoder, &mut reservation, deadline).await
        };
        add_duration(&mut observation.phases.transfer, exchange.transfer_time(read_result.is_ok()));
        let read_result =
            read_result.map_err(|failure| events::add_stream_hint(failure, head, self));

        let reader = decoder.into_reader();
        record_body_size_and_hash(&reader, observation);
        let body = reader.response_data(&[]).body;
        session.record_preview(step, head, body, reader.is_truncated() || read_result.is_err());
        if let (Some(captured), Ok(())) = (&mut session.captured_response, &read_result) {
            captured.body = body.to_vec();
            captured.headers = head.headers.clone();
            captured.headers.extend(exchange.trailers(deadline).await?);
        }

        let result = read_result.and_then(|()| {
            if body.len() > DEFAULT_BODY_LIMIT {
                reservation.grow_to(body.len() * limits::JSON_MEMORY_FACTOR)?;
            }
            self.evaluate_response(context, &reader, &headers, session, observation)
        });

        let result = status_result.map_err(Failure::from).and(result);
        if result.is_err() {
            observation.sample = reader.into_sample();
        }
        result
    }

    /// Returns the decoder for the body of an unexpected status.
    fn error_decoder(&self, head: &Parts) -> BodyDecoder<'_> {
        if self.evaluator.needs_error_body() {
            BodyDecoder::new(
                &head.headers,
                self.evaluator.body_reader(),
                limits::MAX_ERROR_BODY_BYTES,
            )
        } else {
            BodyDecoder::new(&head.headers, BodyReader::sample_only(), MAX_SAMPLE_BYTES)
        }
    }

    fn status_failure(
        &self,
        violation: Violation,
        reader: &BodyReader<'_>,
        context: &ProbeContext,
        observation: &Observation,
    ) -> Failure {
        let failure = Failure::from(violation);
        let response = reader.response_data(&[]);
        match self.evaluator.explain_status(observation, &response, context.0.time.unix_ms()) {
            Some(cause) => failure.with_suffix(&format!("; {cause}")),
            None => failure,
        }
    }

    fn body_decoder(&self, head: &Parts, session: &Session) -> BodyDecoder<'_> {
        let reader = self.evaluator.body_reader();
        let keep_body = session.captured_response.is_some() || session.preview.is_some();
        let reader = if keep_body { reader.buffer_all() } else { reader };
        BodyDecoder::new(&head.headers, reader, self.body_limit)
    }

    /// Evaluates a response whose body has been read, and stores the extracted values in `session`.
    fn evaluate_response(
        &self,
        context: &ProbeContext,
        reader: &BodyReader<'_>,
        headers: &[(String, String)],
        session: &mut Session,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        let response =
            ResponseData { values: Some(&session.values), ..reader.response_data(headers) };
        let evaluation =
            self.evaluator.evaluate_and_extract(observation, &response, context.0.time.unix_ms());
        observation.details_mut().measurements = evaluation.measurements;
        session.is_pending = evaluation.is_pending;
        evaluation
            .extracted_values
            .into_iter()
            .for_each(|(name, value)| session.store_value(name, value));
        Ok(evaluation.result?)
    }
}

fn record_body_size_and_hash(reader: &BodyReader<'_>, observation: &mut Observation) {
    observation.body_bytes = reader.bytes_read();
    if let Some(http) = observation.details.as_mut().and_then(|details| details.http.as_mut()) {
        http.body_sha256 = reader.sha256();
    }
}
