//! Status page subscribers and the messages sent to them.

use super::{Post, PostKind, StatusPage, Update, markdown};
use crate::notification::{Fact, Message, check_webhook_url, is_address};
use crate::time::Timestamp;
use crate::time_text::utc;
use crate::words::words;

/// Maximum length of a subscriber's webhook URL.
const ADDRESS_CHARS: usize = 1_000;

/// How posts are delivered to a subscriber.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SubscriberKind {
    Email,
    Webhook,
}
words!(SubscriberKind, "kind of subscriber", Email = "email", Webhook = "webhook");

impl SubscriberKind {
    /// Parses a visitor's input as an email address or a webhook URL. Returns `None` if it is
    /// neither.
    pub fn read(text: &str) -> Option<(Self, String)> {
        let text = text.trim();
        if text.contains("://") {
            let fits = text.len() <= ADDRESS_CHARS && check_webhook_url(text).is_empty();
            return fits.then(|| (Self::Webhook, text.to_owned()));
        }
        let address = text.to_lowercase();
        is_address(&address).then_some((Self::Email, address))
    }
}

/// Returns the update posted at `posted_at`, falling back to the latest update.
pub fn reported_update(post: &Post, said_at: Timestamp) -> Option<&Update> {
    post.updates.iter().find(|update| update.at == said_at).or(post.updates.last())
}

/// Builds the email for a post, without the recipient-specific links.
pub fn letter(page: &StatusPage, post: &Post, said_at: Timestamp, public_url: &str) -> Message {
    let update = reported_update(post, said_at);
    let state = match (update, post.kind) {
        (Some(update), _) => update.label(),
        (None, PostKind::Incident) => "Incident",
        (None, PostKind::Maintenance) => "Planned",
    };

    let mut facts = Vec::new();
    if !post.parts.is_empty() {
        facts.push(Fact { label: "Affects", text: post.parts.join(", ") });
    }
    let (begin, end) = (utc(post.starts_at), post.ends_at.map(utc));
    facts.push(match (post.kind, end) {
        (PostKind::Maintenance, Some(end)) => {
            let label =
                if update.is_some_and(|it| it.cancelled) { "Was planned for" } else { "When" };
            Fact { label, text: format!("{begin} to {end}") }
        }
        _ => Fact { label: "Since", text: begin },
    });

    Message {
        headline: format!("{}: {}. {state}", page.title, post.title),
        lead: format!("{}. {state}.", post.title),
        notes: update.map(|update| markdown::plain(&update.text)).into_iter().collect(),
        facts,
        regions: Vec::new(),
        members: Vec::new(),
        link: page.url(public_url),
        actions: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn visitors_type_a_mail_address_or_the_url_of_a_webhook() {
        let read =
            |text| SubscriberKind::read(text).map(|(kind, address)| (kind.as_str(), address));
        assert_eq!(read(" Ann@Example.com "), Some(("email", "ann@example.com".to_owned())));
        let hook = "https://example.com/Hook?a=1";
        assert_eq!(read(hook), Some(("webhook", hook.to_owned())));
        for wrong in [
            "",
            "ann",
            "ann@example.com\r\nBcc: b@example.com",
            "ftp://a.example",
            "http://169.254.169.254/",
        ] {
            assert_eq!(read(wrong), None, "{wrong}");
        }
    }
}
