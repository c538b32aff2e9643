//! Status page subscribers and the messages sent to them.

use super::{ComponentState, Post, PostKind, PostState, StatusPage, Update, markdown};
use crate::notification::{Fact, Message, check_webhook_url, is_email_address};
use crate::time::Timestamp;
use crate::time_text::format_utc;
use crate::words::string_enum;
use serde::{Deserialize, Serialize};

/// Maximum length of a subscriber's webhook URL.
const MAX_WEBHOOK_URL_LEN: usize = 1_000;

/// The number of subscribers to a status page.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct SubscriberCounts {
    pub total: i64,
    /// The number of subscribers whose latest notification could not be delivered.
    pub failing: i64,
}

/// How posts are delivered to a subscriber.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SubscriberKind {
    Email,
    Webhook,
}
string_enum!(SubscriberKind, "subscriber type", Email = "email", Webhook = "webhook");

impl SubscriberKind {
    /// Parses a visitor's input as an email address or a webhook URL. Returns `None` if it is
    /// neither.
    pub fn parse_address(text: &str) -> Option<(Self, String)> {
        let text = text.trim();
        if text.contains("://") {
            let is_valid = text.len() <= MAX_WEBHOOK_URL_LEN && check_webhook_url(text).is_empty();
            return is_valid.then(|| (Self::Webhook, text.to_owned()));
        }
        let address = text.to_lowercase();
        is_email_address(&address).then_some((Self::Email, address))
    }
}

/// Returns the update posted at `posted_at`, falling back to the latest update.
pub fn find_update(post: &Post, posted_at: Timestamp) -> Option<&Update> {
    post.updates.iter().find(|update| update.at == posted_at).or(post.updates.last())
}

/// Builds the email for a post, without the recipient-specific links.
pub fn build_post_email(
    page: &StatusPage,
    post: &Post,
    posted_at: Timestamp,
    public_url: &str,
) -> Message {
    let update = find_update(post, posted_at);
    let state = match (update, post.kind) {
        (Some(update), _) => update.label(post.kind),
        (None, PostKind::Incident) => "Incident",
        (None, PostKind::Maintenance) => "Scheduled",
    };

    let is_resolution = update.is_some_and(|update| update.state == PostState::Resolved);
    let mut facts = Vec::new();
    if !post.components.is_empty() {
        facts.push(Fact { label: "Components", text: post.components.join(", ") });
    }
    if let Some(impact) = post.impact_at(posted_at).filter(|_| !is_resolution) {
        facts.push(Fact { label: "Impact", text: ComponentState::from(impact).label().to_owned() });
    }
    let start = format_utc(post.starts_at);
    let end = post.ends_at.map(format_utc);
    facts.push(match (post.kind, end) {
        (PostKind::Maintenance, Some(end)) => {
            let label = if update.is_some_and(|update| update.cancelled) {
                "Was scheduled for"
            } else {
                "Scheduled for"
            };
            Fact { label, text: format!("{start} to {end}") }
        }
        _ => Fact { label: "Started", text: start },
    });

    Message {
        headline: format!("{}: {} ({state})", page.title, post.title),
        lead: format!("{state}: {}", post.title),
        notes: update.map(|update| markdown::to_plain_text(&update.text)).into_iter().collect(),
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
    fn parses_email_addresses_and_webhook_urls() {
        let parse = |text| {
            SubscriberKind::parse_address(text).map(|(kind, address)| (kind.as_str(), address))
        };
        assert_eq!(parse(" Ann@Example.com "), Some(("email", "ann@example.com".to_owned())));
        let webhook_url = "https://example.com/Hook?a=1";
        assert_eq!(parse(webhook_url), Some(("webhook", webhook_url.to_owned())));
        for invalid in [
            "",
            "ann",
            "ann@example.com\r\nBcc: b@example.com",
            "ftp://a.example",
            "http://169.254.169.254/",
        ] {
            assert_eq!(parse(invalid), None, "{invalid}");
        }
    }
}
