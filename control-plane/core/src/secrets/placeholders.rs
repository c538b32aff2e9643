//! Detects values that consist only of placeholders.
//!
//! `Bearer {{token}}` contains no secret, so it isn't redacted. Any other literal text next to a
//! placeholder could be a key, so the whole value is then treated as secret.

use super::span::redact_spans;
use super::{FieldFormat, codes, named, names};
use hyperverge_protocol::placeholders::{self, split_template};
use hyperverge_protocol::probes::flow::FlowStep;
use std::collections::BTreeSet;

/// Authentication schemes that may precede the credentials in a header.
const AUTH_SCHEMES: [&str; 14] = [
    "api-key",
    "apikey",
    "basic",
    "bearer",
    "bot",
    "digest",
    "dpop",
    "jwt",
    "key",
    "negotiate",
    "oauth",
    "session",
    "ssws",
    "token",
];
/// Characters that separate the parts of a header.
const SEPARATORS: [char; 6] = [' ', '"', ':', ';', ',', '.'];
/// Maximum number of consecutive separators. A longer run could be a password.
const MAX_CONSECUTIVE_SEPARATORS: usize = 3;

/// The built-in placeholders and those that a flow extracts. Other text in braces may be a password.
pub(super) struct KnownPlaceholders {
    extracted_names: BTreeSet<String>,
}

impl KnownPlaceholders {
    pub(super) fn new(steps: &[FlowStep]) -> Self {
        Self { extracted_names: steps.iter().flat_map(|step| step.take.keys().cloned()).collect() }
    }

    /// Redacts the sensitive values in `text`, except for those that are only placeholders.
    pub(super) fn redact(&self, format: FieldFormat, text: &str) -> String {
        let is_known =
            |name: &str| placeholders::is_built_in(name) || self.extracted_names.contains(name);
        let mut spans = codes::request_secret_spans(format, text);
        spans.retain(|span| {
            let mut value = text[span.range.clone()].trim_matches(['"', '\'', '\\']).to_owned();
            // An unquoted value, as in `{"key": {{unix}}}`, ends before the closing braces.
            if !value.ends_with("}}") && text[span.range.end..].starts_with("}}") {
                value.push_str("}}");
            }
            !(has_only_placeholders("", &value) && placeholders::names(&value).all(is_known))
        });
        redact_spans(text, &spans)
    }
}

/// Returns `true` if `value` contains only placeholders, parameter names, an authentication scheme
/// and separators.
pub(super) fn has_only_placeholders(header: &str, value: &str) -> bool {
    let is_scheme =
        |word: &str| AUTH_SCHEMES.iter().any(|scheme| word.eq_ignore_ascii_case(scheme));
    let value = value.trim();
    let scheme_and_rest = value.split_once(' ').filter(|(word, _)| is_scheme(word));
    let rest = scheme_and_rest.map_or(value, |(_, rest)| rest);

    let is_parameter_name = |name: &str| {
        name.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c))
            && (header.eq_ignore_ascii_case("cookie") || names::is_secret(name))
    };
    let is_safe_literal =
        |(text, placeholder): (&str, Option<&str>)| match text.trim_matches(SEPARATORS) {
            "" => text.len() <= MAX_CONSECUTIVE_SEPARATORS,
            word => placeholder.is_some() && word.strip_suffix('=').is_some_and(is_parameter_name),
        };
    split_template(rest).any(|(_, placeholder)| placeholder.is_some())
        && split_template(rest).all(is_safe_literal)
}

/// Returns `true` if `text` references named secrets and contains no literal secret.
pub(super) fn has_only_secret_references(text: &str) -> bool {
    named::referenced_names(text).next().is_some()
        && has_only_placeholders("cookie", text.trim_matches(['\'', '\\']))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn placeholder_only_headers_are_not_secret() {
        for (header, value) in [
            ("X-Api-Key", "{{key}}"),
            ("Authorization", "Bearer {{ token }}"),
            ("Authorization", "ApiKey {{id}}:{{key}}"),
            ("Authorization", "Token token=\"{{token}}\""),
            ("Cookie", "sid={{sid}}; cart={{cart}}"),
        ] {
            assert!(has_only_placeholders(header, value), "{value}");
        }
    }

    #[test]
    fn literal_text_next_to_placeholder_is_secret() {
        for (header, value) in [
            ("Authorization", "Key k4Jq81Lm:{{token}}"),
            ("Authorization", "Bearer {{token}} k4Jq81Lm"),
            ("Authorization", "password {{token}}"),
            ("Authorization", "Bearer"),
            ("X-Api-Key", "{{a}}hunter{{b}}"),
            ("X-Api-Key", "aHVudGVyMjI={{nonce}}"),
            ("X-Api-Key", "hun{{ter"),
            ("X-Api-Key", ".:;.:;.:{{a}}"),
            ("Cookie", "sid=hunter2; cart={{cart}}"),
            ("Cookie", "cart={{cart}}; sid=aHVudGVyMjI="),
        ] {
            assert!(!has_only_placeholders(header, value), "{value}");
        }
    }
}
