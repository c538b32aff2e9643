//! `{{name}}` in the text of a request, and the names that every check knows.

mod body_form;

pub use body_form::BodyForm;

use crate::date::utc;
use crate::duration::Span;
use url::form_urlencoded::byte_serialize;

/// The built-in id of a check. Assertions read it as `values.uuid`.
pub const UUID: &str = "uuid";
/// The built-in names, for messages.
pub(crate) const BUILT_IN: &str = "uuid, now, today, unix and unix_ms";

/// Splits a text at its `{{name}}`s: text, and the name that follows it, if there is one.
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

/// The names in a text that an agent fills. The control plane fills those of secrets.
pub fn names(text: &str) -> impl Iterator<Item = &str> {
    pieces(text).filter_map(|(_, name)| name).filter(|name| secret_name(name).is_none())
}

/// The `NAME` of a placeholder `secret.NAME`. GitHub's `secrets.NAME` means the same.
pub fn secret_name(placeholder: &str) -> Option<&str> {
    let (word, name) = placeholder.split_once('.')?;
    ["secret", "secrets"].iter().any(|it| word.eq_ignore_ascii_case(it)).then_some(name)
}

/// `value` as it stands in the path or the query of a URL.
pub fn in_url(value: &str) -> String {
    byte_serialize(value.as_bytes()).collect::<String>().replace('+', "%20")
}

/// Replaces each `{{name}}` of a text by its `value`.
pub fn filled(text: &str, value: impl Fn(&str) -> String) -> String {
    pieces(text)
        .map(|(text, name)| format!("{text}{}", name.map(&value).unwrap_or_default()))
        .collect()
}

/// Whether every check has a value for `name`.
pub fn is_built_in(name: &str) -> bool {
    name == UUID || time(name, 0).is_some()
}

/// The text of a built-in time such as `now` or `today-7d`, in UTC.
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
