//! Redacts and restores the secrets in channel configurations. Each channel kind declares which
//! fields contain secrets.

use super::ChannelConfig;
use crate::secrets::{MARKER, percent_decoded, with_secrets};
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::redaction::Redactor;
use std::borrow::Cow;

/// Separators used to split a secret URL or header, because a receiver may echo just one part of
/// it.
const SEPARATORS: [char; 6] = ['/', '?', '&', '=', ' ', ':'];
/// Parts shorter than this are assumed not to be keys.
const PART_BYTES: usize = 8;

/// Returns a copy of `config` with each secret replaced by the redaction marker.
pub fn redact_channel(config: &ChannelConfig) -> ChannelConfig {
    let mut shown = config.clone();
    for secret in shown.secrets() {
        *secret.text = secret.form.redact(secret.text);
    }
    shown
}

/// Redacts the channel's secrets from a response body, since some receivers echo the request URL.
pub fn redact_answer(config: &ChannelConfig, answer: &str) -> String {
    if answer.is_empty() {
        return String::new();
    }

    let mut found = Vec::new();
    for secret in config.clone().secrets() {
        for whole in secret.form.secrets(secret.text) {
            let whole = whole.trim_matches('"');
            let parts = whole.split(SEPARATORS).filter(|part| part.len() >= PART_BYTES);
            for part in parts.chain([whole]) {
                found.extend([part.to_owned(), percent_decoded(part)]);
            }
        }
    }
    Redactor::new(found, MARKER).redact(answer, &[answer.len()])
}

/// Replaces the redaction markers in `new` with the secrets from the `stored` configuration.
///
/// # Errors
///
/// Returns an error for a redacted field that has no stored value, or whose secret would be sent to
/// a different host.
pub fn restore_channel(
    new: ChannelConfig,
    stored: Option<&ChannelConfig>,
) -> Result<ChannelConfig, FieldProblem> {
    let Some(field) = marked(&new) else { return Ok(new) };
    let refused = |rule: &str| Err(FieldProblem::new(field.clone(), rule));
    let unknown = "must be given in full: `__redacted__` only keeps what this channel has";
    let Some(stored) = stored.filter(|stored| stored.kind() == new.kind()) else {
        return refused(unknown);
    };

    let (mut whole, mut known) = (new.clone(), stored.clone());
    let known = known.secrets();
    for secret in whole.secrets() {
        if let Some(known) = known.iter().find(|known| known.field == secret.field) {
            *secret.text = with_secrets(secret.form, secret.text, known.text);
        }
    }
    if marked(&whole).is_some() {
        return refused(unknown);
    }

    let origin = |config: &ChannelConfig| {
        config.destination().map(|url| parse_url(url).map(|url| url.origin()))
    };
    if origin(&whole) != origin(stored) {
        return refused("must be given in full, because it leads to another host");
    }
    if redact_channel(&whole) != redact_channel(&new) {
        return refused("must be given in full: the text around the marker changed");
    }
    Ok(whole)
}

/// Returns the first field that contains a redaction marker.
fn marked(config: &ChannelConfig) -> Option<Cow<'static, str>> {
    let mut config = config.clone();
    let mut secrets = config.secrets().into_iter();
    secrets.find(|secret| secret.text.contains(MARKER)).map(|secret| secret.field)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::notification::{SlackWebhookConfig, WebhookConfig};

    fn webhook(url: &str) -> ChannelConfig {
        ChannelConfig::Webhook(WebhookConfig { url: url.into() })
    }

    #[test]
    fn keys_in_a_url_are_hidden_and_kept() {
        for (url, shown) in [
            (
                "https://a.test/hooks/T0123/B0123456789/abcdEFGH0123ijkl",
                "https://a.test/hooks/T0123/B0123456789/#",
            ),
            ("https://a.test/in?token=abc&x=1", "https://a.test/in?token=#&x=1"),
            ("https://a.test/incident-notifications", "https://a.test/incident-notifications"),
            ("https://a.test/7c9e6679-7425-40de-944b-e07fc1f90ae7/x", "https://a.test/#/x"),
        ] {
            let redacted = redact_channel(&webhook(url));
            assert_eq!(redacted, webhook(&shown.replace('#', MARKER)));
            assert_eq!(restore_channel(redacted, Some(&webhook(url))), Ok(webhook(url)));
        }
    }

    #[test]
    fn answer_keeps_no_part_of_a_key() {
        for length in [8, 80, 2_000] {
            let key = &"k4Jq/81L".repeat(length / 8);
            let config = webhook(&format!("https://a.test/in?token={}", key.replace('/', "%2F")));
            for said in [key, &key.replace('/', "\\/"), &key[..length.min(30)]] {
                let shown = redact_answer(&config, &format!("bad key <{said}>"));
                assert_eq!(shown, format!("bad key <{MARKER}>"), "{said}");
            }
        }
    }

    #[test]
    fn a_key_goes_to_no_other_host() {
        let stored = webhook("https://a.test/in?token=abc");
        for url in [
            "https://b.test/in?token=#",
            "http://a.test/in?token=#",
            "https://a.test:8443/in?token=#",
            "https://a.test/in?x=#",
        ] {
            let url = url.replace('#', MARKER);
            assert!(restore_channel(webhook(&url), Some(&stored)).is_err(), "{url}");
            assert!(restore_channel(webhook(&url), None).is_err(), "{url}");
        }

        let moved = webhook(&format!("https://a.test/out?token={MARKER}"));
        assert_eq!(
            restore_channel(moved, Some(&stored)),
            Ok(webhook("https://a.test/out?token=abc"))
        );
    }

    #[test]
    fn a_slack_url_is_secret_as_a_whole_and_never_quoted() {
        let slack = |url: &str| ChannelConfig::SlackWebhook(SlackWebhookConfig { url: url.into() });
        let stored = slack("https://hooks.slack.com/services/T0/B0/x");
        let shown = redact_channel(&stored);
        assert_eq!(shown, slack("https://hooks.slack.com/__redacted__"));
        assert_eq!(restore_channel(shown.clone(), Some(&stored)), Ok(stored.clone()));
        assert!(restore_channel(shown, Some(&webhook("https://hooks.slack.com/x"))).is_err());

        let answer = "Cannot POST /services/T0/B0/x";
        assert_eq!(redact_answer(&stored, answer), "Cannot POST /__redacted__");
    }
}
