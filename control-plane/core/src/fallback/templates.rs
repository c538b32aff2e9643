//! Renders request templates with the same code that builds a channel's normal notifications.
//!
//! Typed fields can't hold a placeholder, so they are rendered with sentinel values, which are then
//! replaced.

use super::FallbackSettings;
use crate::ids::{ChannelId, DeliveryId, IncidentId};
use crate::notification::limits::{MAX_DISCORD_POST_CHARS, MAX_OPSGENIE_MESSAGE_CHARS};
use crate::notification::repeat::find_time_zone;
use crate::notification::{
    ChannelConfig, ChannelKind, Content, DeliveryContext, HttpRequest, Message, Notice, NoticeKind,
    NoticeSubject, OutgoingMessage, Payload, sample_notice,
};
use crate::recovery::{EndKind, StoredResolution};
use crate::time::Timestamp;
use crate::time_text::{format_elapsed, format_utc, rfc3339};
use hyperverge_protocol::fallback::{ALERT_ID, DURATION, NOW, SINCE, TEXT, TITLE};
use hyperverge_protocol::wire::{FallbackReceiver, FallbackTest, RequestTemplate};
use jiff::tz::TimeZone;
use std::collections::BTreeMap;
use uuid::Uuid;

const SENTINEL_ID: Uuid = Uuid::from_u128(0xfa11_bac0_fa11_4ac0_8a11_bac0_fa11_bac0);
const SENTINEL_SINCE: Timestamp = Timestamp::from_millis(111_111_111_111);
const SENTINEL_NOW: Timestamp = Timestamp::from_millis(777_777_777_777);

/// A user's request to test a channel through its agents.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TestRequest {
    pub id: Uuid,
    pub channel_id: ChannelId,
    pub requested_at: Timestamp,
}

/// Renders one channel's templates for one agent.
#[derive(Debug)]
pub struct ChannelTemplates<'a> {
    pub id: ChannelId,
    pub name: &'a str,
    /// The decrypted configuration.
    pub config: &'a ChannelConfig,
    pub settings: &'a FallbackSettings,
    pub send_resolved: bool,
    pub time_zone: Option<&'a str>,
    pub region: &'a str,
    pub agent_id: &'a str,
}

impl ChannelTemplates<'_> {
    /// Returns a receiver for each of the channel's recipients, without signing keys.
    pub fn render(&self, tests: &[TestRequest], now: Timestamp) -> Vec<FallbackReceiver> {
        let zone = self.time_zone.and_then(find_time_zone).unwrap_or(TimeZone::UTC);
        let zone = zone
            .to_offset_info(jiff::Timestamp::from_millisecond(now.as_millis()).unwrap_or_default());
        let kind = self.config.kind();
        let max_title_chars = if kind == ChannelKind::Discord {
            MAX_DISCORD_POST_CHARS
        } else {
            MAX_OPSGENIE_MESSAGE_CHARS
        };
        let tests = tests.iter().filter(|test| test.channel_id == self.id);

        let render_receiver = |recipient: String| FallbackReceiver {
            channel_id: self.id.to_string(),
            channel_name: self.name.to_owned(),
            after_ms: u32::try_from(self.settings.after.0.as_millis()).unwrap_or(u32::MAX),
            open: self.render_alert(&recipient, NoticeKind::Opened),
            update: self.render_alert(&recipient, NoticeKind::Widened),
            close: self
                .render_alert(&recipient, NoticeKind::Resolved)
                .filter(|_| self.send_resolved),
            close_replaced: self
                .render_alert(&recipient, NoticeKind::Resolved)
                .filter(|_| matches!(kind, ChannelKind::Pagerduty | ChannelKind::Opsgenie)),
            tests: tests.clone().map(|test| self.render_test(&recipient, test)).collect(),
            keys: None,
            max_title_chars: max_title_chars as u32,
            success_field: if kind == ChannelKind::Slack { "ok" } else { "" }.to_owned(),
            utc_offset_s: zone.offset().seconds(),
            time_zone: zone.abbreviation().to_owned(),
            recipient,
        };
        self.config.recipients().into_iter().map(render_receiver).collect()
    }

    fn render_alert(&self, recipient: &str, kind: NoticeKind) -> Option<RequestTemplate> {
        let context = DeliveryContext {
            created_at: SENTINEL_NOW,
            now: SENTINEL_NOW,
            replayed: false,
            incident_state: None,
        };
        let message = if self.config.kind() == ChannelKind::Twilio {
            // An SMS contains only the headline, and a call only the text.
            let text = format!("{TITLE}. {TEXT}");
            plain_message(&text, &text)
        } else {
            plain_message(TITLE, TEXT)
        };
        let content = Content::Notice(Box::new(self.notice(kind)), context);
        let mut outgoing = self.outgoing(recipient, content, message);
        outgoing.opening_id = (kind != NoticeKind::Opened).then_some(outgoing.id);
        self.request(&outgoing).map(to_template)
    }

    fn render_test(&self, recipient: &str, test: &TestRequest) -> FallbackTest {
        let Self { name, region, .. } = self;
        let message = plain_message(
            &format!("[TEST] {name}: fallback test from {region}"),
            &format!(
                "An agent in {region} sent this test of HyperVerge fallback alerts. No action is needed."
            ),
        );
        let outgoing = self.outgoing(recipient, Content::Test { at: test.requested_at }, message);
        let requests =
            self.request(&outgoing).into_iter().chain(self.config.follow_up_request(&outgoing));
        FallbackTest { id: test.id.to_string(), requests: requests.map(to_template).collect() }
    }

    fn request(&self, outgoing: &OutgoingMessage) -> Option<HttpRequest> {
        match self.config.payload(outgoing) {
            Payload::Http(request) => Some(request),
            Payload::Email => None,
        }
    }

    fn outgoing(&self, recipient: &str, content: Content, message: Message) -> OutgoingMessage {
        OutgoingMessage {
            id: DeliveryId::from_uuid(SENTINEL_ID),
            channel_name: self.name.to_owned(),
            channel_id: Some(self.id),
            recipient: recipient.to_owned(),
            content,
            message,
            opening_id: None,
            reference: None,
            subscription: None,
            time_zone: None,
        }
    }

    fn notice(&self, kind: NoticeKind) -> Notice {
        // Normal alerting takes over, and nothing is known to have recovered.
        let end = StoredResolution { kind: EndKind::Superseded, reason: None };
        Notice {
            incident_id: IncidentId::from_uuid(SENTINEL_ID),
            subject: NoticeSubject {
                kind: NoticeSubject::FALLBACK.to_owned(),
                id: self.agent_id.to_owned(),
                name: self.region.to_owned(),
            },
            labels: BTreeMap::new(),
            target: None,
            verdict: "unknown".to_owned(),
            scope: "local".to_owned(),
            severity: "critical".to_owned(),
            summary: TEXT.to_owned(),
            cause: None,
            regions: Vec::new(),
            started_at: SENTINEL_SINCE,
            opened_at: SENTINEL_SINCE,
            end: (kind == NoticeKind::Resolved).then(|| end.into()),
            runbook: None,
            incident_url: String::new(),
            ..sample_notice(kind, SENTINEL_NOW)
        }
    }
}

/// Builds a message without links, because the console is down when the message arrives.
fn plain_message(headline: &str, lead: &str) -> Message {
    Message {
        headline: headline.to_owned(),
        lead: lead.to_owned(),
        notes: Vec::new(),
        facts: Vec::new(),
        regions: Vec::new(),
        members: Vec::new(),
        link: String::new(),
        actions: Vec::new(),
    }
}

fn to_template(request: HttpRequest) -> RequestTemplate {
    RequestTemplate {
        method: request.method.to_owned(),
        url: replace_sentinels(&request.url),
        content_type: request.content_type.to_owned(),
        headers: request.headers.into_iter().collect(),
        body: replace_sentinels(&request.body),
    }
}

fn replace_sentinels(text: &str) -> String {
    text.replace(&SENTINEL_ID.to_string(), ALERT_ID)
        .replace(&rfc3339(SENTINEL_SINCE), SINCE)
        .replace(&format_utc(SENTINEL_SINCE), SINCE)
        .replace(&rfc3339(SENTINEL_NOW), NOW)
        .replace(&format_utc(SENTINEL_NOW), NOW)
        .replace(&format_elapsed(SENTINEL_NOW - SENTINEL_SINCE), DURATION)
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::fallback::Values;
    use serde_json::{Value, json};
    use strum::VariantArray;

    #[test]
    fn every_supported_channel_gets_the_text_and_no_sentinel() {
        let settings: FallbackSettings = serde_json::from_value(json!({ "regions": [] })).unwrap();
        let values =
            Values { title: "Headline", text: "Details", alert_id: "key", since_ms: 0, now_ms: 0 };
        for kind in
            ChannelKind::VARIANTS.iter().filter(|kind| settings.validate(**kind, &[]).is_empty())
        {
            let example = kind.info().example.replace(
                "{{headline}}",
                "{{headline}} {{details}} {{since}} {{until}} {{lasted}} {{incident_id}}",
            );
            let config =
                ChannelConfig::stored(*kind, serde_json::from_str(&example).unwrap()).unwrap();
            let templates = ChannelTemplates {
                id: ChannelId::nil(),
                name: "pager",
                config: &config,
                settings: &settings,
                send_resolved: true,
                time_zone: Some("Asia/Tokyo"),
                region: "eu-west",
                agent_id: "agent",
            };
            let receiver = templates.render(&[], Timestamp::UNIX_EPOCH).remove(0);
            assert_eq!(receiver.utc_offset_s, 9 * 3_600);
            assert_eq!(
                receiver.close_replaced.is_some(),
                ["pagerduty", "opsgenie"].contains(&kind.as_str())
            );

            let requests = [receiver.open, receiver.update, receiver.close]
                .map(|template| template.unwrap().fill(&values));
            assert!(requests[0].body.contains("Headline"), "{kind}");
            assert!(requests[..2].iter().all(|request| request.body.contains("Details")), "{kind}");
            for RequestTemplate { url, body, .. } in requests {
                for leftover in ["HVFALLBACK", "fa11", "1973", "1994", "7716d", "checkout"] {
                    assert!(!url.contains(leftover) && !body.contains(leftover), "{url} {body}");
                }
                assert!(
                    *kind == ChannelKind::Twilio || serde_json::from_str::<Value>(&body).is_ok()
                );
            }
        }
    }
}
