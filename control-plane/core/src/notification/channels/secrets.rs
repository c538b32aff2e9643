//! Redacts and restores the secrets in channel configurations. Each channel kind declares which
//! fields contain secrets.

use super::ChannelConfig;
use crate::secrets::{MARKER, percent_decoded, restore_text};
use hyperverge_protocol::egress::parse_url;
use hyperverge_protocol::problem::FieldProblem;
use hyperverge_protocol::redaction::Redactor;
use std::borrow::Cow;
use std::collections::BTreeMap;

/// Separators used to split a secret URL or header, because a receiver may echo just one part of
/// it.
const SEPARATORS: [char; 6] = ['/', '?', '&', '=', ' ', ':'];
/// Fragments of a secret URL or header that are shorter than this are assumed not to be keys.
const MIN_SECRET_PART_BYTES: usize = 8;

/// Returns a copy of `config` with each secret replaced by the redaction marker.
pub fn redact_channel(config: &ChannelConfig) -> ChannelConfig {
    let mut redacted = config.clone();
    for secret in redacted.secrets() {
        *secret.text = secret.format.redact(secret.text);
    }
    redacted
}

/// Redacts the channel's secrets from a response body, since some receivers echo the request URL.
pub fn redact_response(config: &ChannelConfig, body: &str) -> String {
    if body.is_empty() {
        return String::new();
    }

    let mut patterns = Vec::new();
    for secret in config.clone().secrets() {
        for value in secret.format.secrets(secret.text) {
            let value = value.trim_matches('"');
            let parts = value.split(SEPARATORS).filter(|part| part.len() >= MIN_SECRET_PART_BYTES);
            for part in parts.chain([value]) {
                patterns.extend([part.to_owned(), percent_decoded(part)]);
            }
        }
    }
    Redactor::new(patterns, MARKER).redact(body, &[body.len()])
}

/// Replaces the redaction markers in `new_config` with the secrets from `stored_config`.
///
/// # Errors
///
/// Returns an error for a redacted field that has no stored value, or whose secret would be sent to
/// a different host.
pub fn restore_channel_secrets(
    new_config: ChannelConfig,
    stored_config: Option<&ChannelConfig>,
) -> Result<ChannelConfig, FieldProblem> {
    let Some(field) = first_redacted_field(&new_config) else { return Ok(new_config) };
    let reject = |message: &str| Err(FieldProblem::new(field.clone(), message));
    let missing_secret_message =
        "must be entered in full, because there is no stored secret for `__redacted__` to keep";
    let Some(stored_config) =
        stored_config.filter(|stored_config| stored_config.kind() == new_config.kind())
    else {
        return reject(missing_secret_message);
    };

    let mut restored_config = new_config.clone();
    let mut stored_copy = stored_config.clone();
    let stored_secrets = stored_copy.secrets();
    for secret in restored_config.secrets() {
        if let Some(original) =
            stored_secrets.iter().find(|original| original.field == secret.field)
        {
            *secret.text = restore_text(secret.format, secret.text, original.text);
        }
    }
    if first_redacted_field(&restored_config).is_some() {
        return reject(missing_secret_message);
    }

    let origin = |config: &ChannelConfig| {
        config.destination().map(|url| parse_url(url).map(|url| url.origin()))
    };
    if origin(&restored_config) != origin(stored_config) {
        return reject("must be entered again, because the host has changed");
    }
    if redact_channel(&restored_config) != redact_channel(&new_config) {
        return reject(
            "must be entered in full, because the text around `__redacted__` has changed",
        );
    }
    Ok(restored_config)
}

impl ChannelConfig {
    /// Returns `true` if a field contains other secrets than it did in `old`. Comparing the redacted
    /// configurations only reveals secrets that were added or removed.
    pub fn replaces_secret_of(&self, old: &Self) -> bool {
        let old_secrets = secrets_by_field(old.clone());
        secrets_by_field(self.clone())
            .iter()
            .any(|(field, values)| old_secrets.get(field).is_some_and(|old| old != values))
    }
}

fn secrets_by_field(mut config: ChannelConfig) -> BTreeMap<Cow<'static, str>, Vec<String>> {
    let fields = config.secrets().into_iter().map(|secret| {
        (secret.field, Vec::from_iter(secret.format.secrets(secret.text).map(str::to_owned)))
    });
    fields.filter(|(_, values)| !values.is_empty()).collect()
}

/// Returns the first field that contains a redaction marker.
fn first_redacted_field(config: &ChannelConfig) -> Option<Cow<'static, str>> {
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
    fn secrets_in_webhook_url_are_redacted_and_restored() {
        for (url, expected) in [
            (
                "https://a.test/hooks/T0123/B0123456789/abcdEFGH0123ijkl",
                "https://a.test/hooks/T0123/B0123456789/#",
            ),
            ("https://a.test/in?token=abc&x=1", "https://a.test/in?token=#&x=1"),
            ("https://a.test/incident-notifications", "https://a.test/incident-notifications"),
            ("https://a.test/7c9e6679-7425-40de-944b-e07fc1f90ae7/x", "https://a.test/#/x"),
        ] {
            let redacted = redact_channel(&webhook(url));
            assert_eq!(redacted, webhook(&expected.replace('#', MARKER)));
            assert_eq!(restore_channel_secrets(redacted, Some(&webhook(url))), Ok(webhook(url)));
        }
    }

    #[test]
    fn response_redaction_covers_partial_and_escaped_keys() {
        for length in [8, 80, 2_000] {
            let key = &"k4Jq/81L".repeat(length / 8);
            let config = webhook(&format!("https://a.test/in?token={}", key.replace('/', "%2F")));
            for echoed_key in [key, &key.replace('/', "\\/"), &key[..length.min(30)]] {
                let redacted = redact_response(&config, &format!("bad key <{echoed_key}>"));
                assert_eq!(redacted, format!("bad key <{MARKER}>"), "{echoed_key}");
            }
        }
    }

    #[test]
    fn secret_is_not_restored_for_different_origin() {
        let stored_config = webhook("https://a.test/in?token=abc");
        for url in [
            "https://b.test/in?token=#",
            "http://a.test/in?token=#",
            "https://a.test:8443/in?token=#",
            "https://a.test/in?x=#",
        ] {
            let url = url.replace('#', MARKER);
            assert!(restore_channel_secrets(webhook(&url), Some(&stored_config)).is_err(), "{url}");
            assert!(restore_channel_secrets(webhook(&url), None).is_err(), "{url}");
        }

        let new_path = webhook(&format!("https://a.test/out?token={MARKER}"));
        assert_eq!(
            restore_channel_secrets(new_path, Some(&stored_config)),
            Ok(webhook("https://a.test/out?token=abc"))
        );
    }

    #[test]
    fn slack_url_path_is_fully_redacted() {
        let slack = |url: &str| ChannelConfig::SlackWebhook(SlackWebhookConfig { url: url.into() });
        let stored_config = slack("https://hooks.slack.com/services/T0/B0/x");
        let redacted = redact_channel(&stored_config);
        assert_eq!(redacted, slack("https://hooks.slack.com/__redacted__"));
        assert_eq!(
            restore_channel_secrets(redacted.clone(), Some(&stored_config)),
            Ok(stored_config.clone())
        );
        assert!(
            restore_channel_secrets(redacted, Some(&webhook("https://hooks.slack.com/x"))).is_err()
        );

        let response = "Cannot POST /services/T0/B0/x";
        assert_eq!(redact_response(&stored_config, response), "Cannot POST /__redacted__");
    }
}
