//! Builds email messages.
//!
//! The recipient may have just been woken up and may not know the product, so an alert states what
//! failed, when, where and why, with a link. Header injection isn't possible: header text comes
//! from the composed message, which contains no line breaks, and addresses are parsed by lettre.

use super::html::html;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::DeliveryId;
use hyperverge_control_core::notification::OutgoingMessage;
use lettre::Message;
use lettre::message::header::{Header, HeaderName, HeaderValue};
use lettre::message::{Mailbox, MessageBuilder, MultiPart};
use std::time::{Duration, SystemTime};

/// The body that an email client posts to the `List-Unsubscribe` URL (RFC 8058).
const ONE_CLICK: &str = "List-Unsubscribe=One-Click";

/// An error from building an email.
#[derive(Debug, thiserror::Error)]
pub(super) enum LetterError {
    #[error("the recipient is not a mail address")]
    Recipient(#[from] lettre::address::AddressError),
    #[error("{0}")]
    Build(#[from] lettre::error::Error),
}

/// The `Auto-Submitted` header, which suppresses automatic replies such as out-of-office notices
/// (RFC 3834).
#[derive(Debug, Clone)]
struct AutoSubmitted;

impl Header for AutoSubmitted {
    fn name() -> HeaderName {
        HeaderName::new_from_ascii_str("Auto-Submitted")
    }

    fn parse(_: &str) -> Result<Self, Box<dyn std::error::Error + Send + Sync>> {
        Ok(Self)
    }

    fn display(&self) -> HeaderValue {
        HeaderValue::new(Self::name(), "auto-generated".to_owned())
    }
}

/// Returns a builder with the headers that are common to all emails.
pub(super) fn begin(
    (id, recipient, subject): (DeliveryId, &str, &str),
    from: &Mailbox,
) -> Result<MessageBuilder, LetterError> {
    let wall_ms = u64::try_from(clock::wall().as_millis()).unwrap_or(0);
    Ok(Message::builder()
        .from(from.clone())
        .to(Mailbox::new(None, recipient.parse()?))
        .subject(subject)
        .date(SystemTime::UNIX_EPOCH + Duration::from_millis(wall_ms))
        .message_id(Some(message_id(id, from)))
        .header(AutoSubmitted))
}

pub(super) fn write(outgoing: &OutgoingMessage, from: &Mailbox) -> Result<Message, LetterError> {
    let mut builder = begin((outgoing.id, &outgoing.recipient, &outgoing.message.headline), from)?;
    if let Some(opening) = outgoing.opening_id.filter(|opening| *opening != outgoing.id) {
        let opening = message_id(opening, from);
        builder = builder.in_reply_to(opening.clone()).references(opening);
    }

    let subscription = outgoing.subscription.as_ref();
    if let Some(url) = subscription.and_then(|one| one.unsubscribe_url.as_deref()) {
        let headers =
            [("List-Unsubscribe", format!("<{url}>")), ("List-Unsubscribe-Post", ONE_CLICK.into())];
        for (name, value) in headers {
            let name = HeaderName::new_from_ascii_str(name);
            builder = builder.raw_header(HeaderValue::new(name, value));
        }
    }

    let why_you = why_you(outgoing);
    let body = MultiPart::alternative_plain_html(
        outgoing.message.to_plain_text(&why_you),
        html(outgoing, &why_you),
    );
    Ok(builder.multipart(body)?)
}

fn message_id(id: DeliveryId, from: &Mailbox) -> String {
    format!("<{id}@{}>", from.email.domain())
}

fn why_you(outgoing: &OutgoingMessage) -> String {
    if let Some(subscription) = &outgoing.subscription {
        return subscription.footer.clone();
    }
    if outgoing.channel_name.is_empty() {
        return format!("Sent by HyperVerge about the account of {}.", outgoing.recipient);
    }
    format!(
        "Sent by HyperVerge, which checks services from several places, because {} is on its \
         notification channel {}.",
        outgoing.recipient, outgoing.channel_name
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_control_core::notification::{Content, Fact, Message as Words};
    use hyperverge_control_core::time::Timestamp;

    fn outgoing(headline: &str) -> OutgoingMessage {
        OutgoingMessage {
            id: DeliveryId::from_u128(7),
            channel_name: "on-call".into(),
            recipient: "a@example.com".into(),
            content: Content::Test { at: Timestamp::UNIX_EPOCH },
            message: Words {
                headline: headline.into(),
                lead: "<script>alert(1)</script> & \"more\"".into(),
                notes: vec![],
                facts: vec![Fact { label: "Why", text: "a < b".into() }],
                regions: vec!["eu: down".into()],
                members: vec!["<b>".into()],
                link: "https://hv.example.com/?a=1&b=2".into(),
                actions: vec![],
            },
            channel_id: None,
            opening_id: Some(DeliveryId::from_u128(3)),
            reference: None,
            subscription: None,
        }
    }

    fn written(headline: &str) -> String {
        let from = "HyperVerge <hv@example.org>".parse().unwrap();
        String::from_utf8(write(&outgoing(headline), &from).unwrap().formatted()).unwrap()
    }

    #[test]
    fn headers_hold_what_threads_and_robots_need() {
        let mail = written("[DOWN] x: down");
        let id = DeliveryId::from_u128(7);
        let opening = DeliveryId::from_u128(3);
        for line in [
            format!("Message-ID: <{id}@example.org>"),
            format!("In-Reply-To: <{opening}@example.org>"),
            format!("References: <{opening}@example.org>"),
            "Auto-Submitted: auto-generated".to_owned(),
            "Subject: [DOWN] x: down".to_owned(),
        ] {
            assert!(mail.contains(&format!("{line}\r\n")), "{line} in\n{mail}");
        }
    }

    #[test]
    fn a_headline_cannot_become_another_header() {
        let mail = written("x\r\nBcc: everybody@example.com\r\n\r\nbody");
        let head = mail.split("\r\n\r\n").next().unwrap();
        assert!(!head.lines().any(|line| line.to_ascii_lowercase().starts_with("bcc:")), "{head}");
    }

    #[test]
    fn html_shows_texts_as_texts() {
        let page = html(&outgoing("x"), "you");
        assert!(page.contains("&lt;script&gt;alert(1)&lt;/script&gt; &amp; &quot;more&quot;"));
        assert!(page.contains("href=\"https://hv.example.com/?a=1&amp;b=2\""));
        assert!(!page.contains("<script"));
    }
}
