//! Validates and resolves references to named secrets in channel configurations.

use super::{ChannelConfig, SecretText};
use crate::secrets::FieldFormat;
use crate::secrets::named::{
    DUMMY_VALUE, NamedSecret, NamedSecrets, SubstitutionSize, fields_with_references,
    invalid_value_error, is_reference, referenced_names, substitute, substitute_url,
    unsupported_reference_error,
};
use hyperverge_protocol::placeholders::BodyFormat;
use hyperverge_protocol::problem::FieldProblem;
use serde_json::json;
use std::collections::BTreeSet;

/// Returns the field path and lowercase secret name of every secret reference in `config`.
pub fn channel_secret_names(config: &ChannelConfig) -> BTreeSet<(String, String)> {
    let mut references = BTreeSet::new();
    for secret in config.clone().secrets() {
        references
            .extend(referenced_names(secret.text).map(|name| (secret.field.to_string(), name)));
    }
    references
}

/// Returns a copy of `config` with each secret reference replaced by a dummy value.
pub fn with_dummy_secrets(config: &ChannelConfig) -> ChannelConfig {
    let mut config = config.clone();
    for secret in config.secrets() {
        let is_url = matches!(secret.format, FieldFormat::WebhookUrl | FieldFormat::SecretPathUrl)
            && is_reference(secret.text);
        let origin = if is_url { "https://receiver.example/" } else { "" };
        substitute_secrets(secret, |_| Some(format!("{origin}{DUMMY_VALUE}")));
    }
    config
}

/// Returns a copy of `config` with references replaced by their values from `secrets`. Unknown
/// references are left unchanged.
///
/// # Errors
///
/// Returns an error for each field that would send a secret to a host it isn't allowed to reach, or
/// for which the secret's value is invalid.
pub fn resolve_channel_secrets(
    config: &ChannelConfig,
    secrets: &NamedSecrets,
) -> Result<ChannelConfig, Vec<FieldProblem>> {
    let mut resolved_config = config.clone();
    let mut size = SubstitutionSize::default();
    for secret in resolved_config.secrets() {
        size.add(&secret.field, secret.text, secrets);
    }
    size.check()?;

    for secret in resolved_config.secrets() {
        substitute_secrets(secret, |name| secrets.get(name).map(|secret| secret.value.clone()));
    }

    let mut problems: Vec<_> = resolved_config.validate().iter().map(invalid_value_error).collect();
    if problems.is_empty() {
        let receiver = resolved_config.destination().unwrap_or_default();
        let secret_names = channel_secret_names(config);
        let referenced_secrets =
            secret_names.iter().filter_map(|(field, name)| Some((field, secrets.get(name)?)));
        problems.extend(
            referenced_secrets
                .filter_map(|(field, secret)| secret.check_destination(field, receiver)),
        );
    }
    if problems.is_empty() { Ok(resolved_config) } else { Err(problems) }
}

impl ChannelConfig {
    /// Replaces each field that contains a credential with a reference, and returns the secrets.
    /// `name_for` receives the field's path.
    pub fn extract_secrets(&mut self, name_for: impl Fn(&str) -> String) -> Vec<NamedSecret> {
        let destination = self.destination().unwrap_or_default().to_owned();
        let mut secrets = Vec::new();
        for SecretText { field, format, text } in self.secrets() {
            if format.secrets(text).next().is_some()
                && let Some(secret) =
                    NamedSecret::from_literal(name_for(&field), text, &destination)
            {
                *text = secret.reference();
                secrets.push(secret);
            }
        }
        secrets
    }
}

/// Validates `config` using dummy secret values, and reports references in fields that don't allow
/// them.
pub(super) fn validate(config: &ChannelConfig) -> Vec<FieldProblem> {
    let placeholder_config = with_dummy_secrets(config);
    let fields = fields_with_references(&json!({ "config": placeholder_config }));
    let mut problems = placeholder_config.validate();
    problems.retain(|problem| !fields.contains(&problem.field));
    problems.extend(fields.iter().map(|field| unsupported_reference_error(field)));
    problems
}

fn substitute_secrets(secret: SecretText<'_>, value: impl Fn(&str) -> Option<String>) {
    let text = &*secret.text;
    *secret.text = match secret.format {
        _ if is_reference(text) => substitute(text, value),
        FieldFormat::Url | FieldFormat::WebhookUrl | FieldFormat::SecretPathUrl => {
            substitute_url(text, value)
        }
        FieldFormat::Text => {
            substitute(text, |name| value(name).map(|value| BodyFormat::Json.escape(&value)))
        }
        FieldFormat::Secret | FieldFormat::ProxyUrl => substitute(text, value),
    };
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::notification::{ChannelKind, redact_channel};

    #[test]
    fn secret_is_only_sent_to_allowed_hosts() {
        let key = "{{secret.KEY}}";
        for (kind, config, value, host) in [
            (
                ChannelKind::SlackWebhook,
                json!({ "url": key }),
                "https://hooks.test/a",
                "hooks.test",
            ),
            (
                ChannelKind::Webhook,
                json!({ "url": "https://a.test/?key={{secret.KEY}}" }),
                "b4Xq",
                "a.test",
            ),
            (ChannelKind::Pagerduty, json!({ "routing_key": key }), "b4Xq", "events.pagerduty.com"),
            (
                ChannelKind::Custom,
                json!({ "url": "https://a.test", "body": { "key": key, "text": "{{headline}}" } }),
                "b4Xq",
                "a.test",
            ),
        ] {
            let config = ChannelConfig::parse(kind, config).unwrap();
            assert_eq!(redact_channel(&config), config);
            let resolve_for_host = |host: &str| {
                let secret = NamedSecret {
                    name: "KEY".into(),
                    hosts: vec![host.into()],
                    value: value.into(),
                };
                resolve_channel_secrets(&config, &[("key".to_owned(), secret)].into())
            };
            assert!(json!(resolve_for_host(host).unwrap()).to_string().contains(value), "{kind}");
            assert!(resolve_for_host("other.test").is_err(), "{kind}");
        }
    }

    #[test]
    fn rejects_secret_reference_in_hostname() {
        let config = json!({ "url": "https://{{secret.KEY}}.a.test/" });
        assert_eq!(
            ChannelConfig::parse(ChannelKind::Webhook, config),
            Err(vec![unsupported_reference_error("config.url")])
        );
    }
}
