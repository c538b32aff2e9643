//! Moves the credentials in a monitor to named secrets.

use super::slots::{ReferenceSite, visit_reference_sites};
use super::{NamedSecret, hosts, normalise_value, referenced_names};
use crate::secrets::codes::request_secret_spans;
use crate::secrets::{FieldFormat, percent_decoded};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::placeholders::BodyFormat;

impl NamedSecret {
    /// Creates a secret that may only be sent to `destination`. Returns `None` unless `value` and
    /// the host are free of placeholders and environment variables.
    pub(crate) fn from_literal(name: String, value: &str, destination: &str) -> Option<Self> {
        let value = normalise_value(value).ok().filter(|value| !value.contains("${"))?;
        Some(Self { name, hosts: vec![hosts::entry_for(destination)?], value })
    }

    pub(crate) fn reference(&self) -> String {
        format!("{{{{secret.{}}}}}", self.name)
    }
}

/// Replaces credentials with references, and returns their secrets. A credential stays in place if
/// a reference would change the request. `name_for` receives a unique key for each credential.
pub fn extract_monitor_secrets(
    spec: &mut MonitorSpec,
    name_for: impl Fn(&str) -> String,
) -> Vec<NamedSecret> {
    let mut secrets = Vec::new();
    visit_reference_sites(spec, |site| {
        for span in request_secret_spans(site.format, site.text).into_iter().rev() {
            let mut range = span.range;
            let is_quoted =
                site.text[range.clone()].strip_prefix('"').is_some_and(|rest| rest.ends_with('"'));
            if site.format == FieldFormat::Text && is_quoted {
                range = range.start + 1..range.end - 1;
            }

            let count = referenced_names(site.text).count();
            if count < super::MAX_SECRETS_PER_RESOURCE
                && range.start >= site.url_without_query().len()
                && let Some(value) = unescape(&site, &site.text[range.clone()])
                && let name = name_for(&format!("{} {count}", site.field))
                && let Some(secret) = NamedSecret::from_literal(name, &value, &site.destination)
            {
                site.text.replace_range(range, &secret.reference());
                secrets.push(secret);
            }
        }
    });
    secrets
}

/// Returns the value that substitution would escape as `text`.
fn unescape(site: &ReferenceSite<'_>, text: &str) -> Option<String> {
    // `percent_decoded` leaves non-ASCII escapes, which substitution would encode a second time.
    let decode = |text: &str| {
        let value = percent_decoded(text);
        (value.matches('%').count() == text.matches("%25").count()).then_some(value)
    };
    match (site.format, site.body_format) {
        (FieldFormat::ProxyUrl, _) => decode(&text.replace('+', "%2B")),
        (FieldFormat::Url, _) | (_, BodyFormat::UrlEncoded) => decode(text),
        (_, BodyFormat::Json) => serde_json::from_str(&format!("\"{text}\"")).ok(),
        (_, format) => (format.escape(text) == text).then(|| text.to_owned()),
    }
}
