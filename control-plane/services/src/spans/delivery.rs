//! Spans for notification delivery attempts.
//!
//! A delivery continues the trace of the check that changed the incident. The trace context is
//! stored in the database, so that it is available to other replicas and after a restart.

use super::Exporter;
use super::span::{Span, parse_context, random_context};
use hyperverge_control_base::clock;
use hyperverge_control_core::notification::ChannelKind;
use hyperverge_control_store::deliveries::Delivery;
use hyperverge_control_store::incidents::EventKey;
use hyperverge_control_store::{StoreError, Tx, spans};
use hyperverge_protocol::trace_context::TraceContext;
use opentelemetry::trace::SpanKind;
use std::time::Duration;

#[derive(Debug, Clone, Copy)]
pub(crate) struct DeliveryTrace {
    pub(crate) context: TraceContext,
    /// `None` if the incident change wasn't caused by a check, as with heartbeat monitors and
    /// offline agents.
    parent: Option<TraceContext>,
}

impl DeliveryTrace {
    /// Loads the trace context for a delivery. Returns `None` if delivery spans are not exported.
    pub(crate) async fn load(
        tx: &mut Tx,
        exporter: Option<&Exporter>,
        delivery: &Delivery,
    ) -> Result<Option<Self>, StoreError> {
        if !exporter.is_some_and(Exporter::should_sample_incidents) {
            return Ok(None);
        }

        let notice = &delivery.notice;
        let event = EventKey { incident_id: notice.incident_id, number: notice.event_number };
        let traceparent = spans::find_traceparent(tx, delivery.organisation_id, event).await?;
        let parent = traceparent.as_deref().and_then(parse_context).map(|(parent, _)| parent);
        Ok(Some(Self { context: random_context(parent), parent }))
    }

    /// Ends and exports the span. `error` is the error type if the delivery was not accepted.
    pub(crate) fn end(
        self,
        exporter: &Exporter,
        delivery: &Delivery,
        kind: ChannelKind,
        error: Option<&'static str>,
        elapsed: Duration,
    ) {
        let now = clock::system_time();
        Span::new(format!("notify {}", kind.as_str()), self.context, self.parent, now - elapsed)
            .kind(SpanKind::Client)
            .with_attribute("hyperverge.incident.id", delivery.notice.incident_id.to_string())
            .with_attribute("hyperverge.channel.id", delivery.channel_id.to_string())
            .with_attribute("hyperverge.delivery.id", delivery.id.to_string())
            .with_attribute("hyperverge.delivery.kind", delivery.notice.kind.as_str())
            .with_attribute("hyperverge.delivery.attempt", i64::from(delivery.attempts))
            .with_attribute("hyperverge.delivery.result", error.unwrap_or("accepted"))
            .error(error)
            .end(exporter, now);
    }
}
