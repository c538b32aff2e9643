//! `{{name}}` placeholders in requests, and the built-in values available to every check.

mod body_form;

pub use body_form::BodyForm;

use crate::date::utc;
use crate::duration::Span;
use url::form_urlencoded::byte_serialize;

/// Name of the built-in placeholder for a check's unique ID. Assertions can read it as
/// `values.uuid`.
pub const UUID: &str = "uuid";
/// The built-in placeholder names, formatted for error messages.
pub(crate) const BUILT_IN: &str = "uuid, now, today, unix and unix_ms";

/// Splits a template into pairs of literal text and the name of the `{{name}}` placeholder that
/// follows it, if any.
pub fn pieces(text: &str) -> impl Iterator<Item = (&str, Option<&str>)> {
    let mut rest = Some(text);
    std::iter::from_fn(move || {
        let all = rest.take()?;
        let found = all.split_once("{{").and_then(|(before, after)| {
            let (name, after) = after.split_once("}}")?;
            Some((before, name.trim(), after))
        });
        let Some((before, name, after)) = found else { return Some((all, None)) };
        rest = Some(after);
        Some((before, Some(name)))
    })
}

/// Returns the names of the placeholders that agents expand. Secret references are excluded,
/// because the control plane expands those.
pub fn names(text: &str) -> impl Iterator<Item = &str> {
    pieces(text).filter_map(|(_, name)| name).filter(|name| secret_name(name).is_none())
}

/// Returns `NAME` from a `secret.NAME` placeholder. GitHub's `secrets.NAME` syntax is also
/// accepted.
pub fn secret_name(placeholder: &str) -> Option<&str> {
    let (word, name) = placeholder.split_once('.')?;
    ["secret", "secrets"].iter().any(|it| word.eq_ignore_ascii_case(it)).then_some(name)
}

/// Percent-encodes `value` for use in a URL path or query.
pub fn in_url(value: &str) -> String {
    byte_serialize(value.as_bytes()).collect::<String>().replace('+', "%20")
}

/// Replaces each `{{name}}` in `text` with `lookup(name)`.
pub fn filled(text: &str, value: impl Fn(&str) -> String) -> String {
    pieces(text)
        .map(|(text, name)| format!("{text}{}", name.map(&value).unwrap_or_default()))
        .collect()
}

/// Returns `true` if `name` is a built-in placeholder, available to every check.
pub fn is_built_in(name: &str) -> bool {
    name == UUID || time(name, 0).is_some()
}

/// Expands a built-in time placeholder such as `now` or `today-7d`, in UTC.
pub fn time(name: &str, now_ms: i64) -> Option<String> {
    let (form, offset) = name.split_at(name.find(['+', '-']).unwrap_or(name.len()));
    let ms = |text: &str| i64::try_from(text.parse::<Span>().ok()?.as_millis()).ok();
    let at = match offset.split_at_checked(1) {
        Some(("+", text)) => now_ms.saturating_add(ms(text)?),
        Some((_, text)) => now_ms.saturating_sub(ms(text)?),
        None => now_ms,
    };

    Some(match form.trim_end() {
        "now" => format!("{:.0}Z", utc(at)),
        "today" => utc(at).date().to_string(),
        "unix" => at.div_euclid(1_000).to_string(),
        "unix_ms" => at.to_string(),
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_stand_between_double_braces() {
        let read = |text| pieces(text).collect::<Vec<_>>();
        assert_eq!(read("/a"), [("/a", None)]);
        assert_eq!(read("/a/{{ id }}/b"), [("/a/", Some("id")), ("/b", None)]);
        assert_eq!(read("{\"a\": {}}"), [("{\"a\": {}}", None)]);
        assert_eq!(read("{{open"), [("{{open", None)]);
    }

    #[test]
    fn times_take_an_offset() {
        for (name, text) in [
            ("now", Some("2026-01-01T00:00:00Z")),
            ("now - 90s", Some("2025-12-31T23:58:30Z")),
            ("today+31d", Some("2026-02-01")),
            ("unix-1h", Some("1767222000")),
            ("unix_ms", Some("1767225600999")),
            ("now-1", None),
            ("order-id", None),
        ] {
            assert_eq!(time(name, 1_767_225_600_999).as_deref(), text, "{name}");
        }
    }
}
