//! `{{name}}` placeholders in requests, and the built-in values available to every check.

mod body_format;

pub use body_format::BodyFormat;

use crate::date::utc;
use crate::duration::Span;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};

/// Everything except the unreserved characters of RFC 3986.
pub const RFC_3986_RESERVED: &AsciiSet =
    &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
/// The characters that browsers encode in a form.
const FORM_RESERVED: &AsciiSet = &RFC_3986_RESERVED.add(b'~').remove(b'*');

/// Name of the built-in placeholder for a check's unique ID. Assertions can read it as
/// `values.uuid`.
pub const UUID: &str = "uuid";
/// The built-in placeholder names, formatted for error messages.
pub(crate) const BUILT_IN_NAMES: &str = "uuid, now, today, unix and unix_ms";

/// Splits a template into pairs of literal text and the name of the `{{name}}` placeholder that
/// follows it, if any.
pub fn split_template(text: &str) -> impl Iterator<Item = (&str, Option<&str>)> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let remaining = rest.take()?;
        let placeholder = remaining.split_once("{{").and_then(|(literal, tail)| {
            let (name, tail) = tail.split_once("}}")?;
            Some((literal, name.trim(), tail))
        });
        let Some((literal, name, tail)) = placeholder else { return Some((remaining, None)) };
        rest = Some(tail);
        Some((literal, Some(name)))
    })
}

/// Returns the names of the placeholders that agents expand. Secret references are excluded,
/// because the control plane expands those.
pub fn names(text: &str) -> impl Iterator<Item = &str> {
    split_template(text).filter_map(|(_, name)| name).filter(|name| secret_name(name).is_none())
}

/// Returns `NAME` from a `secret.NAME` placeholder. GitHub's `secrets.NAME` syntax is also
/// accepted.
pub fn secret_name(placeholder: &str) -> Option<&str> {
    let (prefix, name) = placeholder.split_once('.')?;
    ["secret", "secrets"].iter().any(|keyword| prefix.eq_ignore_ascii_case(keyword)).then_some(name)
}

/// Percent-encodes `value` for use in a URL path or query.
pub fn url_encode(value: &str) -> String {
    utf8_percent_encode(value, FORM_RESERVED).to_string()
}

/// Replaces each `{{name}}` in `text` with `lookup(name)`.
pub fn expand_template(text: &str, lookup: impl Fn(&str) -> String) -> String {
    split_template(text)
        .map(|(text, name)| format!("{text}{}", name.map(&lookup).unwrap_or_default()))
        .collect()
}

/// Returns `true` if `name` is a built-in placeholder, available to every check.
pub fn is_built_in(name: &str) -> bool {
    name == UUID || time(name, 0).is_some()
}

/// Expands a built-in time placeholder such as `now` or `today-7d`, in UTC.
pub fn time(name: &str, now_ms: i64) -> Option<String> {
    let (base, offset) = name.split_at(name.find(['+', '-']).unwrap_or(name.len()));
    let parse_millis = |text: &str| i64::try_from(text.parse::<Span>().ok()?.as_millis()).ok();
    let time_ms = match offset.split_at_checked(1) {
        Some(("+", text)) => now_ms.saturating_add(parse_millis(text)?),
        Some((_, text)) => now_ms.saturating_sub(parse_millis(text)?),
        None => now_ms,
    };

    Some(match base.trim_end() {
        "now" => format!("{:.0}Z", utc(time_ms)),
        "today" => utc(time_ms).date().to_string(),
        "unix" => time_ms.div_euclid(1_000).to_string(),
        "unix_ms" => time_ms.to_string(),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn template_splits_at_double_braces() {
        let split = |text| split_template(text).collect::<Vec<_>>();
        assert_eq!(split("/a"), [("/a", None)]);
        assert_eq!(split("/a/{{ id }}/b"), [("/a/", Some("id")), ("/b", None)]);
        assert_eq!(split("{\"a\": {}}"), [("{\"a\": {}}", None)]);
        assert_eq!(split("{{open"), [("{{open", None)]);
    }

    #[test]
    fn time_placeholders_support_offsets() {
        for (name, expected) in [
            ("now", Some("2026-01-01T00:00:00Z")),
            ("now - 90s", Some("2025-12-31T23:58:30Z")),
            ("today+31d", Some("2026-02-01")),
            ("unix-1h", Some("1767222000")),
            ("unix_ms", Some("1767225600999")),
            ("now-1", None),
            ("order-id", None),
        ] {
            assert_eq!(time(name, 1_767_225_600_999).as_deref(), expected, "{name}");
        }
    }
}
