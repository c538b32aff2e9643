//! Builds email messages.
//!
//! The recipient may have just been woken up and may not know the product, so an alert states what
//! failed, when, where and why, with a link. Header injection isn't possible: header text comes
//! from the composed message, which contains no line breaks, and addresses are parsed by lettre.

use super::html::render_html;
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::DeliveryId;
use hyperverge_control_core::notification::OutgoingMessage;
use lettre::Message;
use lettre::message::header::{Header, HeaderName, HeaderValue};
use lettre::message::{Mailbox, MessageBuilder, MultiPart};
use std::time::{Duration, SystemTime};

/// The body that an email client posts to the `List-Unsubscribe` URL (RFC 8058).
const ONE_CLICK_UNSUBSCRIBE: &str = "List-Unsubscribe=One-Click";

/// An error from building an email.
#[derive(Debug, thiserror::Error)]
pub(super) enum BuildEmailError {
    #[error("the recipient is not a valid email address")]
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
pub(super) fn base_builder(
    id: DeliveryId,
    recipient: &str,
    subject: &str,
    from: &Mailbox,
) -> Result<MessageBuilder, BuildEmailError> {
    let wall_ms = u64::try_from(clock::wall().as_millis()).unwrap_or(0);
    Ok(Message::builder()
        .from(from.clone())
        .to(Mailbox::new(None, recipient.parse()?))
        .subject(subject)
        .date(SystemTime::UNIX_EPOCH + Duration::from_millis(wall_ms))
        .message_id(Some(message_id(id, from)))
        .header(AutoSubmitted))
}

pub(super) fn build_email(
    outgoing: &OutgoingMessage,
    from: &Mailbox,
) -> Result<Message, BuildEmailError> {
    let mut builder =
        base_builder(outgoing.id, &outgoing.recipient, &outgoing.message.headline, from)?;
    if let Some(opening) = outgoing.opening_id.filter(|opening| *opening != outgoing.id) {
        let opening = message_id(opening, from);
        builder = builder.in_reply_to(opening.clone()).references(opening);
    }

    let subscription = outgoing.subscription.as_ref();
    if let Some(url) = subscription.and_then(|subscription| subscription.unsubscribe_url.as_deref())
    {
        let headers = [
            ("List-Unsubscribe", format!("<{url}>")),
            ("List-Unsubscribe-Post", ONE_CLICK_UNSUBSCRIBE.into()),
        ];
        for (name, value) in headers {
            let name = HeaderName::new_from_ascii_str(name);
            builder = builder.raw_header(HeaderValue::new(name, value));
        }
    }

    let footer = footer_text(outgoing);
    let body = MultiPart::alternative_plain_html(
        outgoing.message.to_plain_text(&footer),
        render_html(outgoing, &footer),
    );
    Ok(builder.multipart(body)?)
}

fn message_id(id: DeliveryId, from: &Mailbox) -> String {
    format!("<{id}@{}>", from.email.domain())
}

fn footer_text(outgoing: &OutgoingMessage) -> String {
    if let Some(subscription) = &outgoing.subscription {
        return subscription.footer.clone();
    }
    if outgoing.channel_name.is_empty() {
        return format!(
            "This email was sent to {} about your HyperVerge account.",
            outgoing.recipient
        );
    }
    format!(
        "Sent by HyperVerge monitoring because {} is a recipient of \
         notification channel {}.",
        outgoing.recipient, outgoing.channel_name
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_control_core::notification::{Content, Fact, Message as Words};
    use hyperverge_control_core::time::Timestamp;

    fn sample_outgoing(headline: &str) -> OutgoingMessage {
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
            time_zone: None,
        }
    }

    fn format_email(headline: &str) -> String {
        let from = "HyperVerge <hv@example.org>".parse().unwrap();
        String::from_utf8(build_email(&sample_outgoing(headline), &from).unwrap().formatted())
            .unwrap()
    }

    #[test]
    fn email_has_threading_and_auto_submitted_headers() {
        let email = format_email("[DOWN] x: down");
        let id = DeliveryId::from_u128(7);
        let first_message_id = DeliveryId::from_u128(3);
        for line in [
            format!("Message-ID: <{id}@example.org>"),
            format!("In-Reply-To: <{first_message_id}@example.org>"),
            format!("References: <{first_message_id}@example.org>"),
            "Auto-Submitted: auto-generated".to_owned(),
            "Subject: [DOWN] x: down".to_owned(),
        ] {
            assert!(email.contains(&format!("{line}\r\n")), "{line} in\n{email}");
        }
    }

    #[test]
    fn headline_cannot_inject_headers() {
        let email = format_email("x\r\nBcc: everybody@example.com\r\n\r\nbody");
        let headers = email.split("\r\n\r\n").next().unwrap();
        assert!(
            !headers.lines().any(|line| line.to_ascii_lowercase().starts_with("bcc:")),
            "{headers}"
        );
    }

    #[test]
    fn html_escapes_message_text() {
        let page = render_html(&sample_outgoing("x"), "you");
        assert!(page.contains("&lt;script&gt;alert(1)&lt;/script&gt; &amp; &quot;more&quot;"));
        assert!(page.contains("href=\"https://hv.example.com/?a=1&amp;b=2\""));
        assert!(!page.contains("<script"));
    }
}
