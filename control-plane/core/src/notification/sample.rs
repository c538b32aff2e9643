//! A sample incident, used to preview notifications and validate templates.

use super::{
    ChannelConfig, Circumstances, Content, Link, Notice, NoticeKind, NoticeRegion, NoticeSubject,
    Outgoing, Payload, Templates, compose,
};
use crate::ids::{DeliveryId, IncidentId};
use crate::recovery::{EndFacts, EndKind};
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::failure::Observed;
use serde_json::Value;
use uuid::Uuid;

/// A preview of one notification.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Preview {
    pub event: NoticeKind,
    pub title: String,
    pub text: String,
    /// The JSON that the receiver would get, or `None` for email.
    pub body: Option<Value>,
}

/// Previews the notifications that a channel sends when an incident opens, escalates and resolves.
pub fn previews(
    config: &ChannelConfig,
    templates: &Templates,
    name: &str,
    now: Timestamp,
) -> Vec<Preview> {
    let events = [NoticeKind::Opened, NoticeKind::Widened, NoticeKind::Resolved];
    let preview = |event| {
        let mut outgoing = Outgoing { channel_name: name.to_owned(), ..outgoing(event, now) };
        templates.apply(&mut outgoing);
        let body = match config.payload(&outgoing) {
            Payload::Http(request) => serde_json::from_str(&request.body).ok(),
            Payload::Mail => None,
        };
        let text = super::channels::plain(&outgoing.message);
        Preview { event, title: outgoing.message.headline, text, body }
    };
    events.into_iter().map(preview).collect()
}

/// Returns an outgoing message about the sample incident.
pub(super) fn outgoing(kind: NoticeKind, now: Timestamp) -> Outgoing {
    let notice = notice(kind, now);
    let circumstances = Circumstances { made_at: now, now, replayed: false, standing: None };
    let mut message = compose(&notice, None, &circumstances);
    if kind != NoticeKind::Resolved {
        let action =
            |label, path| Link { label, url: format!("https://hyperverge.example/{path}/…") };
        message.actions = vec![action("Acknowledge", "acknowledge"), action("Silence", "silence")];
    }

    Outgoing {
        id: DeliveryId::nil(),
        channel_name: String::new(),
        recipient: String::new(),
        message,
        content: Content::Notice(Box::new(notice), circumstances),
        channel_id: None,
        opening_id: None,
        reference: None,
        subscription: None,
    }
}

pub(super) fn notice(kind: NoticeKind, now: Timestamp) -> Notice {
    let is_over = kind == NoticeKind::Resolved;
    let failing = if kind == NoticeKind::Opened { 2 } else { 3 };
    let region = |(index, name): (usize, &str)| {
        let is_down = !is_over && index < failing;
        NoticeRegion {
            region: name.to_owned(),
            state: if is_down { "down" } else { "up" }.to_owned(),
            since_ms: Some(now.saturating_sub(TimeDelta::from_secs(90))),
            reason: is_down.then(|| "status".to_owned()),
            message: is_down.then(|| "answered 503, expected 200-299".to_owned()),
            failure: is_down.then(|| Box::new(Observed::HttpStatus(503).into())),
        }
    };
    let summary = match is_over {
        true => "checkout-api is up again after 1m 30s".to_owned(),
        false => format!("checkout-api is down in {failing} of 3 regions"),
    };

    Notice {
        kind,
        incident_id: IncidentId::nil(),
        event_number: 1,
        subject: NoticeSubject {
            kind: "monitor".to_owned(),
            id: Uuid::nil().to_string(),
            name: "checkout-api".to_owned(),
        },
        labels: [("team".to_owned(), "payments".to_owned())].into(),
        target: Some("https://shop.example.com/health".to_owned()),
        verdict: "down".to_owned(),
        scope: "regional".to_owned(),
        severity: "critical".to_owned(),
        summary,
        cause: Some("status".to_owned()),
        regions: ["eu-west", "us-east", "ap-south"].into_iter().enumerate().map(region).collect(),
        started_at_ms: now.saturating_sub(TimeDelta::from_secs(90)),
        opened_at_ms: now.saturating_sub(TimeDelta::from_secs(85)),
        resolved_at_ms: is_over.then_some(now),
        end: is_over.then(|| EndFacts { kind: EndKind::Recovered, reason: None }.into()),
        recovered_at_ms: None,
        title: None,
        runbook: Some("https://wiki.example.com/checkout".to_owned()),
        opening_included: false,
        incident_url: "https://hyperverge.example/#incident-…".to_owned(),
        group: None,
        affected: None,
        collected: None,
        output: None,
        follow_up: None,
        is_partial: false,
        is_raised: false,
        is_low_priority: false,
    }
}
