//! Renders the notifications sent in a scenario as a Markdown page.

use crate::control::note::ControlEvent;
use crate::scenario::Scenario;
use crate::world::{Options, World};
use hyperverge_control_core::ids::{DeliveryId, IncidentId};
use hyperverge_control_core::notification::{
    ChannelConfig, ChannelKind, Content, DeliveryContext, Notice, NoticeKind, OutgoingMessage,
    Payload, compose,
};
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_core::time_text::format_utc;
use serde_json::{Value, json};
use std::collections::BTreeMap;

/// Runs the scenario and renders each notification as both an email and a webhook request.
pub fn render_page(scenario: &Scenario) -> String {
    let mut world = World::new(scenario, Options { seed: scenario.seed, alerting_enabled: true });
    world.run();

    let mut page = format!("# {}\n", scenario.description);
    let mut opening_notices: BTreeMap<IncidentId, Notice> = BTreeMap::new();
    for entry in &world.event_log {
        let ControlEvent::Notified(sent) = &entry.event else { continue };
        let Some(notice) = &sent.notice else { continue };
        let now = world.control.clock(entry.at);
        let channels =
            sent.channels.iter().map(|channel| world.topology.channels[*channel].as_str());
        let channels: Vec<&str> = channels.collect();
        let outgoing =
            build_message(notice, opening_notices.get(&notice.incident_id), &channels, now);

        let timestamp = format_utc(Timestamp::from_millis(now));
        let recipients = channels.join(", ");
        page.push_str(&format!("\n## {timestamp}, to {recipients}\n\n"));
        page.push_str(&format!("Subject: **{}**\n\n", outgoing.message.headline));
        let text = outgoing.message.to_plain_text("(why the reader gets it)");
        page.push_str(&format!("```text\n{}\n```\n", text.trim_end()));
        page.push_str(&format!("\n```json\n{:#}\n```\n", webhook_body(&outgoing)));
        if sent.kind == NoticeKind::Opened {
            opening_notices.insert(notice.incident_id, (**notice).clone());
        }
    }
    page
}

fn build_message(
    notice: &Notice,
    opening_notice: Option<&Notice>,
    channels: &[&str],
    now: i64,
) -> OutgoingMessage {
    let context = DeliveryContext {
        created_at: Timestamp::from_millis(now),
        now: Timestamp::from_millis(now),
        replayed: false,
        incident_state: None,
    };
    OutgoingMessage {
        id: DeliveryId::nil(),
        channel_name: channels.first().copied().unwrap_or_default().to_owned(),
        recipient: String::new(),
        message: compose(notice, opening_notice, &context),
        content: Content::Notice(Box::new(notice.clone()), context),
        channel_id: None,
        opening_id: None,
        reference: None,
        subscription: None,
        time_zone: None,
    }
}

fn webhook_body(outgoing: &OutgoingMessage) -> Value {
    let config = json!({ "url": "https://receiver.example.com/" });
    let config = ChannelConfig::stored(ChannelKind::Webhook, config).ok();
    match config.map(|config| config.payload(outgoing)) {
        Some(Payload::Http(request)) => serde_json::from_str(&request.body).unwrap_or_default(),
        _ => Value::Null,
    }
}
