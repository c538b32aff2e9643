//! Hides the secrets that a target has chosen, in the message of a result.
//!
//! It goes by the text alone, so it also serves for stored messages and those of older agents.

use super::answer::without_jwts;
use super::answer_secrets::{is_credential, is_state};
use super::fields::span::replaced;
use super::fields::{names, text};
use super::{ELLIPSIS, MASK, redact_answer};

/// Comes before the values in the message of an assertion.
const VALUES: &str = "` is false: ";
/// Comes before each value that is a text.
const TEXT: &str = " is \"";
const COOKIE_ATTRIBUTES: [&str; 6] =
    ["domain", "expires", "max-age", "path", "priority", "samesite"];

/// A text that an assertion has read.
#[derive(Debug, Clone, Copy)]
pub struct ShownValue<'a> {
    /// Such as `response.json().token`.
    pub path: &'a str,
    pub text: &'a str,
    pub is_cut: bool,
}

/// The message without secrets. `None` if it has none.
pub fn redact_message(message: &str) -> Option<String> {
    let shown = replace_values(message, redact_value).unwrap_or_else(|| {
        // A message begins with the address and our explanation. The server's answer follows.
        let start = [": ", " ("].iter().filter_map(|lead| message.find(lead)).min();
        let (own, words) = message.split_at(start.unwrap_or(message.len()));
        format!("{own}{}", redact_words(words))
    });
    (shown != message).then_some(shown)
}

/// The message of an assertion with other texts for its values. `None` for any other message.
pub fn replace_values(message: &str, with: impl Fn(ShownValue<'_>) -> String) -> Option<String> {
    let (expression, values) = message.split_once(VALUES)?;
    let mut parts = values.split(TEXT);
    let mut before = parts.next()?;
    let mut shown = format!("{expression}{VALUES}{before}");
    for part in parts {
        let cut = part.find(&format!("{ELLIPSIS}\"")).map(|at| at + ELLIPSIS.len());
        let end = cut.or_else(|| part.find("\", ")).or_else(|| part.rfind('"'));
        let (text, rest) = part.split_at(end.unwrap_or(part.len()));
        let path = before.rsplit(", ").next().unwrap_or(before);
        let value = ShownValue { path, text, is_cut: cut.is_some() || end.is_none() };
        shown.extend([TEXT, &with(value), rest]);
        before = rest;
    }
    Some(shown)
}

fn redact_value(ShownValue { path, text, .. }: ShownValue<'_>) -> String {
    if text.is_empty() || is_state(text) {
        text.to_owned()
    } else if path.to_ascii_lowercase().contains("set-cookie") && text.contains('=') {
        text.split_inclusive([';', ',']).map(redact_cookie).collect()
    } else if names::is_secret(path) {
        MASK.to_owned()
    } else {
        redact_answer(text)
    }
}

/// A part of `Set-Cookie`. Names and attributes stay, because assertions are about them.
fn redact_cookie(part: &str) -> String {
    let is_attribute =
        |name: &str| COOKIE_ATTRIBUTES.iter().any(|it| name.trim().eq_ignore_ascii_case(it));
    match part.split_once('=') {
        Some((name, value)) if !is_attribute(name) => {
            format!("{name}={MASK}{}", &value[value.trim_end_matches([';', ',']).len()..])
        }
        _ => part.to_owned(),
    }
}

/// A sentence may go on after a word such as `token:`. So it loses only what looks like a credential.
pub(super) fn redact_words(words: &str) -> String {
    let hide = |word: &str| {
        let bare = word.trim_matches(|c: char| !c.is_alphanumeric());
        match is_credential(bare) && !bare.contains(':') {
            true => word.replacen(bare, MASK, 1),
            false => word.to_owned(),
        }
    };
    without_jwts(&replaced(words, &text::spans(words, 0, false), |span| {
        words[span.range.clone()].split_inclusive([' ', '"', ',', ';']).map(hide).collect()
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn assertion_loses_cookies_and_named_values() {
        let message = |values: &str| format!("`token == b` is false: {values}");
        for (values, shown) in [
            (
                r#"h["set-cookie"] is "a=b1; Path=/, c=d2…""#,
                r#"h["set-cookie"] is "a=***; Path=/, c=***""#,
            ),
            (r#"a.token is "b1", a.id is "7""#, r#"a.token is "***", a.id is "7""#),
            (r#"a.token is "b1" (node a)"#, r#"a.token is "***" (node a)"#),
            (r#"h.location is "/a?token=b1&c=d""#, r#"h.location is "/a?token=***&c=d""#),
        ] {
            assert_eq!(redact_message(&message(values)), Some(message(shown)));
            assert_eq!(redact_message(&message(shown)), None);
        }
        assert_eq!(redact_message(&message(r#"auth.status is "down", token_type is "a""#)), None);
    }

    #[test]
    fn words_of_a_server_lose_only_credentials() {
        let message = |words: &str| format!("auth.example:25 refuses the login: {words}");
        for (words, shown) in [
            ("retry with token=k4Jq81LmZ soon", "retry with token=*** soon"),
            ("use Authorization: Bearer k4Jq81LmZ", "use Authorization: Bearer ***"),
        ] {
            assert_eq!(redact_message(&message(words)), Some(message(shown)));
        }
        assert_eq!(redact_message(&message("535 authentication: wrong password")), None);
    }
}
