//! Validates and resolves references to named secrets in channel configurations.

use super::{ChannelConfig, SecretText};
use crate::secrets::Form;
use crate::secrets::named::{
    FilledSize, NamedSecrets, STAND_IN, filled, filled_url, is_reference, misplaced, names,
    referring, unfit,
};
use hyperverge_protocol::placeholders::BodyFormat;
use hyperverge_protocol::problem::FieldProblem;
use serde_json::json;
use std::collections::BTreeSet;

/// Returns the field path and lowercase secret name of every secret reference in `config`.
pub fn channel_secret_names(config: &ChannelConfig) -> BTreeSet<(String, String)> {
    let mut found = BTreeSet::new();
    for secret in config.clone().secrets() {
        found.extend(names(secret.text).map(|name| (secret.field.to_string(), name)));
    }
    found
}

/// Returns a copy of `config` with each secret reference replaced by a dummy value.
pub fn with_stand_ins(config: &ChannelConfig) -> ChannelConfig {
    let mut config = config.clone();
    for secret in config.secrets() {
        let is_url =
            matches!(secret.form, Form::Hook | Form::AfterHost) && is_reference(secret.text);
        let origin = if is_url { "https://receiver.example/" } else { "" };
        fill(secret, |_| Some(format!("{origin}{STAND_IN}")));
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
pub fn fill_channel(
    config: &ChannelConfig,
    secrets: &NamedSecrets,
) -> Result<ChannelConfig, Vec<FieldProblem>> {
    let (mut whole, mut size) = (config.clone(), FilledSize::default());
    for secret in whole.secrets() {
        size.add(&secret.field, secret.text, secrets);
    }
    size.check()?;

    for secret in whole.secrets() {
        fill(secret, |name| secrets.get(name).map(|secret| secret.value.clone()));
    }

    let mut problems: Vec<_> = whole.check().iter().map(unfit).collect();
    if problems.is_empty() {
        let receiver = whole.destination().unwrap_or_default();
        let used = channel_secret_names(config);
        let used = used.iter().filter_map(|(field, name)| Some((field, secrets.get(name)?)));
        problems.extend(used.filter_map(|(field, secret)| secret.refusal(field, receiver)));
    }
    if problems.is_empty() { Ok(whole) } else { Err(problems) }
}

/// Validates `config` using dummy secret values, and reports references in fields that don't allow
/// them.
pub(super) fn check(config: &ChannelConfig) -> Vec<FieldProblem> {
    let checked = with_stand_ins(config);
    let fields = referring(&json!({ "config": checked }));
    let mut problems = checked.check();
    problems.retain(|problem| !fields.contains(&problem.field));
    problems.extend(fields.iter().map(|field| misplaced(field)));
    problems
}

fn fill(secret: SecretText<'_>, value: impl Fn(&str) -> Option<String>) {
    let text = &*secret.text;
    *secret.text = match secret.form {
        _ if is_reference(text) => filled(text, value),
        Form::Url | Form::Hook | Form::AfterHost => filled_url(text, value),
        Form::Text => filled(text, |name| value(name).map(|value| BodyFormat::Json.escape(&value))),
        Form::Secret | Form::Proxy => filled(text, value),
    };
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::notification::{ChannelKind, redact_channel};
    use crate::secrets::named::NamedSecret;

    #[test]
    fn value_reaches_only_the_hosts_of_its_secret() {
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
            let config = ChannelConfig::read(kind, config).unwrap();
            assert_eq!(redact_channel(&config), config);
            let fill = |host: &str| {
                let secret = NamedSecret {
                    name: "KEY".into(),
                    hosts: vec![host.into()],
                    value: value.into(),
                };
                fill_channel(&config, &[("key".to_owned(), secret)].into())
            };
            assert!(json!(fill(host).unwrap()).to_string().contains(value), "{kind}");
            assert!(fill("other.test").is_err(), "{kind}");
        }
    }

    #[test]
    fn reference_cannot_choose_a_part_of_the_host() {
        let config = json!({ "url": "https://{{secret.KEY}}.a.test/" });
        assert_eq!(
            ChannelConfig::read(ChannelKind::Webhook, config),
            Err(vec![misplaced("config.url")])
        );
    }
}
