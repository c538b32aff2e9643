//! Renders notification, subscriber and account emails as HTML.

use crate::theme::mail::{HtmlEmail, Tone, buttons, details_table, render_list};
use hyperverge_control_core::notification::{
    OutgoingMessage, Urgency, display_urgency, message_links,
};
use hyperverge_control_core::status_page::markdown;
use maud::{Markup, PreEscaped, html};

/// Renders the message as an HTML document. `footer` explains why the recipient is receiving it.
pub(super) fn render_html(outgoing: &OutgoingMessage, footer: &str) -> String {
    let message = &outgoing.message;
    let subscription = outgoing.subscription.as_ref();
    // Omit the product name for subscribers, who only know the status page.
    let sender = if subscription.is_some() { "" } else { "HyperVerge" };
    let tag_and_title = message.headline.strip_prefix('[').and_then(|rest| rest.split_once("] "));
    let (label, title) = tag_and_title.unwrap_or((sender, &message.headline));

    let body = html! {
        p style="font-size:16px" { (with_line_breaks(&message.lead)) }
        @if let Some(text) = subscription.and_then(|subscription| subscription.markdown.as_deref()) {
            (PreEscaped(markdown::to_html(text)))
        } @else {
            @for note in &message.notes { p { (with_line_breaks(note)) } }
        }
        // Put the buttons near the top, so that on-call responders don't have to scroll.
        @if subscription.is_none() { (buttons(&message_links(outgoing))) }
        (details_table(message.facts.iter().map(|fact| (fact.label, fact.text.as_str()))))
        (render_list("Affected", &message.members))
        (render_list("Seen from each region", &message.regions))
        @if subscription.is_some() { (buttons(&message_links(outgoing))) }
    };
    HtmlEmail { tone: tone(outgoing), label, title, body, footer }.render()
}

fn tone(outgoing: &OutgoingMessage) -> Tone<'_> {
    match (&outgoing.subscription, display_urgency(outgoing)) {
        (Some(subscription), _) => Tone::StatusPage(subscription.colour.as_deref()),
        (None, Urgency::Critical) => Tone::Down,
        (None, Urgency::Warning) => Tone::Warning,
        (None, Urgency::Resolved) => Tone::Up,
        (None, Urgency::Info) => Tone::Neutral,
    }
}

fn with_line_breaks(text: &str) -> Markup {
    html! { @for (index, line) in text.lines().enumerate() { @if index > 0 { br; } (line) } }
}
