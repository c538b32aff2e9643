//! Renders notification, subscriber and account emails as HTML.

use crate::theme::mail::{HtmlEmail, Tone, buttons, code_block, details_table, render_list};
use hyperverge_control_core::notification::{
    Fact, OutgoingMessage, Urgency, display_urgency, message_links,
};
use hyperverge_control_core::status_page::markdown;
use maud::{Html, html};

/// Renders the message as an HTML document. `footer` explains why the recipient is receiving it.
pub(super) fn render_html(outgoing: &OutgoingMessage, footer: &str) -> String {
    let message = &outgoing.message;
    let subscription = outgoing.subscription.as_ref();
    // Omit the product name for subscribers, who only know the status page.
    let sender = if subscription.is_some() { "" } else { "HyperVerge" };
    let tag_and_title = message.headline.strip_prefix('[').and_then(|rest| rest.split_once("] "));
    let (label, title) = tag_and_title.unwrap_or((sender, &message.headline));

    let lead = if subscription.is_some() {
        Some(message.lead.as_str())
    } else {
        message.lead_below_headline()
    };
    let (quotations, facts): (Vec<&Fact>, Vec<&Fact>) =
        message.unlinked_facts().partition(|fact| fact.is_quotation());

    let body = html! {
        @if let Some(lead) = lead { p style="font-size:16px" { (with_line_breaks(lead)) } }
        @if let Some(text) = subscription.and_then(|subscription| subscription.markdown.as_deref()) {
            (Html::from_already_escaped(markdown::to_html(text)))
        } @else {
            @for note in &message.notes { p { (with_line_breaks(note)) } }
        }
        // Put the buttons near the top, so that on-call responders don't have to scroll.
        @if subscription.is_none() { (buttons(&message_links(outgoing))) }
        (details_table(facts.iter().map(|fact| (fact.label, fact.text.as_str()))))
        @for fact in &quotations { (code_block(fact.label, &fact.text)) }
        @for (title, items) in message.lists() { (render_list(title, items)) }
        @if subscription.is_some() {
            (buttons(&message_links(outgoing)))
        } @else if !message.actions.is_empty() {
            p style="font-size:13px" { "No account? The Acknowledge link shows the current status without signing in." }
        }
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

fn with_line_breaks(text: &str) -> Html {
    html! { @for (index, line) in text.lines().enumerate() { @if index > 0 { br; } (line) } }
}
