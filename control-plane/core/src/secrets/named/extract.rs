//! Moves the credentials in a monitor to named secrets.

use super::slots::{ReferenceSite, visit_reference_sites};
use super::{NamedSecret, hosts, normalise_value, referenced_names};
use crate::secrets::codes::request_secret_spans;
use crate::secrets::{FieldFormat, percent_decoded};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::placeholders::BodyFormat;
use std::collections::BTreeSet;
use std::ops::Range;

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

/// Returns a monitor's literal credentials. `key_names` lists the headers and query parameters that
/// contain an API key even if their names aren't sensitive.
pub fn monitor_credentials(mut spec: MonitorSpec, key_names: &BTreeSet<String>) -> Vec<String> {
    let mut credentials = Vec::new();
    visit_reference_sites(&mut spec, |site| {
        let texts = credential_ranges(&site, key_names).into_iter().map(|range| &site.text[range]);
        let literals = texts.filter(|text| !text.is_empty() && !text.contains("{{"));
        credentials
            .extend(literals.map(|text| unescape(&site, text).unwrap_or_else(|| text.to_owned())));
    });
    credentials
}

/// Replaces credentials with references, and returns their secrets. A credential stays in place if
/// a reference would change the request. `name_for` receives a unique dotted path for each
/// credential, which ends with the name of its field or parameter.
pub fn extract_monitor_secrets(
    spec: &mut MonitorSpec,
    key_names: &BTreeSet<String>,
    name_for: impl Fn(&str) -> String,
) -> Vec<NamedSecret> {
    let mut secrets = Vec::new();
    visit_reference_sites(spec, |site| {
        for range in credential_ranges(&site, key_names).into_iter().rev() {
            let used_names: Vec<String> = referenced_names(site.text).collect();
            let path = match parameter_name(&site, range.start) {
                Some(parameter) => format!("{}.{parameter}", site.field),
                None => site.field.clone(),
            };
            let mut names =
                (0..=used_names.len()).map(|index| name_for(&format!("{index}.{path}")));
            if used_names.len() < super::MAX_SECRETS_PER_RESOURCE
                && range.start >= site.url_without_query().len()
                && let Some(value) = unescape(&site, &site.text[range.clone()])
                && let Some(name) = names.find(|name| !used_names.contains(name))
                && let Some(secret) = NamedSecret::from_literal(name, &value, &site.destination)
            {
                site.text.replace_range(range, &secret.reference());
                secrets.push(secret);
            }
        }
    });
    secrets
}

/// Returns the byte ranges of a field's credentials, in order and without their quotes.
fn credential_ranges(site: &ReferenceSite<'_>, key_names: &BTreeSet<String>) -> Vec<Range<usize>> {
    let is_key_header =
        site.field.split_once(".headers.").is_some_and(|(_, name)| key_names.contains(name));
    let format = if is_key_header { FieldFormat::Secret } else { site.format };
    let unquote = |range: Range<usize>| {
        let is_quoted =
            site.text[range.clone()].strip_prefix('"').is_some_and(|rest| rest.ends_with('"'));
        if format == FieldFormat::Text && is_quoted {
            range.start + 1..range.end - 1
        } else {
            range
        }
    };
    let spans = request_secret_spans(format, site.text);
    let mut ranges: Vec<_> = spans.into_iter().map(|span| unquote(span.range)).collect();

    if format == FieldFormat::Url
        && let Some((path, query)) = site.text.split_once('?')
    {
        let mut end = path.len();
        for pair in query.split('&') {
            end += 1 + pair.len();
            if let Some((name, value)) = pair.split_once('=')
                && key_names.contains(name)
            {
                let start = end - value.len();
                ranges.retain(|range| range.end < start || range.start > end);
                ranges.push(start..end);
            }
        }
        ranges.sort_by_key(|range| range.start);
    }
    ranges
}

/// Returns the name in `name=value` or `"name": "value"`, given the offset of the value.
fn parameter_name<'a>(site: &'a ReferenceSite<'_>, value_start: usize) -> Option<&'a str> {
    const PADDING: [char; 2] = [' ', '"'];
    if site.format == FieldFormat::ProxyUrl {
        return None;
    }
    let before = site.text[..value_start].trim_end_matches(PADDING).strip_suffix(['=', ':'])?;
    before.rsplit(|c: char| !c.is_alphanumeric() && !"_-".contains(c)).find(|word| !word.is_empty())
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
