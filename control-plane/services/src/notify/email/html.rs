//! Renders notification, subscriber and account emails as HTML.

use crate::look::mail::{Mail, Tone, buttons, facts, list};
use hyperverge_control_core::notification::{OutgoingMessage, Urgency, message_links, display_urgency};
use hyperverge_control_core::status_page::markdown;
use maud::{Markup, PreEscaped, html};

/// Renders the message as an HTML document. `footer` explains why the recipient is receiving it.
pub(super) fn html(outgoing: &OutgoingMessage, why_you: &str) -> String {
    let words = &outgoing.message;
    let subscription = outgoing.subscription.as_ref();
    // Omit the product name for subscribers, who only know the status page.
    let sender = if subscription.is_some() { "" } else { "HyperVerge" };
    let tagged = words.headline.strip_prefix('[').and_then(|rest| rest.split_once("] "));
    let (label, title) = tagged.unwrap_or((sender, &words.headline));

    let body = html! {
        p style="font-size:16px" { (lines(&words.lead)) }
        @if let Some(text) = subscription.and_then(|one| one.markdown.as_deref()) {
            (PreEscaped(markdown::to_html(text)))
        } @else {
            @for note in &words.notes { p { (lines(note)) } }
        }
        // Put the buttons near the top, so that on-call responders don't have to scroll.
        @if subscription.is_none() { (buttons(&message_links(outgoing))) }
        (facts(words.facts.iter().map(|fact| (fact.label, fact.text.as_str()))))
        (list("Affected", &words.members))
        (list("Seen from each region", &words.regions))
        @if subscription.is_some() { (buttons(&message_links(outgoing))) }
    };
    Mail { tone: tone(outgoing), label, title, body, footer: why_you }.html()
}

fn tone(outgoing: &OutgoingMessage) -> Tone<'_> {
    match (&outgoing.subscription, display_urgency(outgoing)) {
        (Some(subscription), _) => Tone::Page(subscription.colour.as_deref()),
        (None, Urgency::Critical) => Tone::Down,
        (None, Urgency::Warning) => Tone::Warning,
        (None, Urgency::Resolved) => Tone::Up,
        (None, Urgency::Info) => Tone::Neutral,
    }
}

fn lines(text: &str) -> Markup {
    html! { @for (index, line) in text.lines().enumerate() { @if index > 0 { br; } (line) } }
}
