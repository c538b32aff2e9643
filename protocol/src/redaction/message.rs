//! Redacts secrets issued by a target from result messages.

use super::diagnostics::{credential_words, is_component_state};
use super::fields::span::replace_spans;
use super::fields::{names, text};
use super::response::redact_jwts;
use super::response_secrets::{is_credential, is_status_value};
use super::{MASK, redact_response};

const COOKIE_ATTRIBUTES: [&str; 6] =
    ["domain", "expires", "max-age", "path", "priority", "samesite"];

/// A string value quoted in an assertion failure message.
#[derive(Debug, Clone, Copy)]
pub struct AssertionValue<'a> {
    /// The path that was read, such as `response.json().token`.
    pub path: &'a str,
    pub text: &'a str,
    pub is_cut: bool,
}

pub(crate) fn redact_value(AssertionValue { path, text, .. }: AssertionValue<'_>) -> String {
    let is_diagnostic =
        || is_component_state(path, text) && credential_words(text).next().is_none();
    if text.is_empty() || is_status_value(text) {
        text.to_owned()
    } else if path.to_ascii_lowercase().contains("set-cookie") && text.contains('=') {
        text.split_inclusive([';', ',']).map(redact_cookie).collect()
    } else if names::is_secret(path) && !is_diagnostic() {
        MASK.to_owned()
    } else {
        redact_response(text)
    }
}

/// Redacts one segment of a `Set-Cookie` header. Cookie names and attributes are kept, because
/// assertions test them.
fn redact_cookie(part: &str) -> String {
    let is_attribute = |name: &str| {
        COOKIE_ATTRIBUTES.iter().any(|attribute| name.trim().eq_ignore_ascii_case(attribute))
    };
    match part.split_once('=') {
        Some((name, value)) if !is_attribute(name) => {
            format!("{name}={MASK}{}", &value[value.trim_end_matches([';', ',']).len()..])
        }
        _ => part.to_owned(),
    }
}

/// Redacts free-form text. Only words that look like credentials are masked, because a label such
/// as `token:` may be followed by an ordinary sentence.
pub(crate) fn redact_prose(prose: &str) -> String {
    let mask_word = |word: &str| {
        let trimmed_word = word.trim_matches(|c: char| !c.is_alphanumeric());
        if is_credential(trimmed_word) && !trimmed_word.contains(':') {
            word.replacen(trimmed_word, MASK, 1)
        } else {
            word.to_owned()
        }
    };
    redact_jwts(&replace_spans(prose, &text::spans(prose, 0, false), |span| {
        prose[span.range.clone()].split_inclusive([' ', '"', ',', ';']).map(mask_word).collect()
    }))
}

#[cfg(test)]
mod tests {
    use crate::legacy::redact_message;

    #[test]
    fn assertion_message_redacts_cookies_and_sensitive_values() {
        let message = |values: &str| format!("`token == b` is false: {values}");
        for (values, expected) in [
            (
                r#"h["set-cookie"] is "a=b1; Path=/, c=d2…""#,
                r#"h["set-cookie"] is "a=***; Path=/, c=***""#,
            ),
            (r#"a.token is "b1", a.id is "7""#, r#"a.token is "***", a.id is "7""#),
            (r#"a.token is "b1" (node a)"#, r#"a.token is "***" (node a)"#),
            (r#"h.location is "/a?token=b1&c=d""#, r#"h.location is "/a?token=***&c=d""#),
        ] {
            assert_eq!(redact_message(&message(values)), Some(message(expected)));
            assert_eq!(redact_message(&message(expected)), None);
        }
        assert_eq!(redact_message(&message(r#"auth.status is "down", token_type is "a""#)), None);
    }

    #[test]
    fn only_credentials_are_redacted_from_server_reply() {
        let message = |reply: &str| format!("auth.example:25 refuses the login: {reply}");
        for (reply, expected) in [
            ("retry with token=k4Jq81LmZ soon", "retry with token=*** soon"),
            ("use Authorization: Bearer k4Jq81LmZ", "use Authorization: Bearer ***"),
        ] {
            assert_eq!(redact_message(&message(reply)), Some(message(expected)));
        }
        assert_eq!(redact_message(&message("535 authentication: wrong password")), None);
    }
}
