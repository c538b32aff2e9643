//! Redacts secrets issued by a target from its response body.

use super::MASK;
use super::fields::span::redact_spans;
use super::fields::{MARKER, json};
use super::response_secrets::find_secrets;

/// Stands in for `***` while a body is scanned. It contains the word "secret", so that a partly
/// masked field name such as `new_***` is still treated as sensitive.
const MASK_SENTINEL: &str = "__masked_secret__";
/// The prefix of every JWT, which is `{"` encoded as Base64.
const JWT_PREFIX: &str = "eyJ";
/// Minimum length at which a JWT, or a truncated prefix of one, is redacted.
const MIN_JWT_BYTES: usize = 20;

/// Replaces JWTs, and values with sensitive field names, with `***`.
pub fn redact_response(body: &str) -> String {
    let body = body.replace(MASK, MASK_SENTINEL);
    let mut output = redact_spans(&body, &find_secrets(&body));
    // In truncated JSON, the end of a secret array or object cannot be found, so drop everything
    // after the first secret.
    if body.trim_start().starts_with(['{', '[']) && json::spans(&body).is_none() {
        output.truncate(output.find(MARKER).map_or(output.len(), |index| index + MARKER.len()));
    }
    redact_jwts(&output.replace(MASK_SENTINEL, MASK).replace(MARKER, MASK))
}

pub(super) fn redact_jwts(text: &str) -> String {
    let is_jwt_char = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    let mut output = String::new();
    let mut rest = text;
    while let Some((preceding_text, tail)) = rest.find(JWT_PREFIX).map(|index| rest.split_at(index))
    {
        let token;
        (token, rest) = tail.split_at(tail.find(|c| !is_jwt_char(c)).unwrap_or(tail.len()));
        output.extend([preceding_text, if token.len() < MIN_JWT_BYTES { token } else { MASK }]);
    }
    output + rest
}

// Aliases that keep code written for earlier releases compiling.
#[doc(hidden)]
pub use self::redact_response as redact_answer;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_redacted_in_every_format() {
        for (body, expected) in [
            (r#"{"access_token":"a1b2","ttl":9}"#, r#"{"access_token":"***","ttl":9}"#),
            (r#"{"a":1,"tokens":["one","two"],"b"#, r#"{"a":1,"tokens":***"#),
            (r#"{"new_***":"x","a":1}"#, r#"{"new_***":"***","a":1}"#),
            (r#"{"id":"eyJhbGciOiJub25lIn0.e30.x"}"#, r#"{"id":"***"}"#),
            ("access_token=a1b2&scope=read", "access_token=***&scope=read"),
            ("500\r\nSet-Cookie: sid=a1b2\r\nA: b", "500\r\nSet-Cookie: ***\r\nA: b"),
            (r#"<meta name="csrf" content="a1b2">"#, r#"<meta name="csrf" content="***">"#),
        ] {
            assert_eq!(redact_response(body), expected);
            assert_eq!(redact_response(expected), expected);
        }
    }

    #[test]
    fn credential_after_sensitive_name_is_redacted_in_any_markup() {
        for template in [
            "<input type=hidden name=csrfmiddlewaretoken value=@>",
            "<pre>{&quot;access_token&quot;:&quot;@&quot;}</pre>",
            "<tr><td>DB_PASSWORD</td><td>@</td></tr>",
            "<dt>Session ID</dt><dd>@</dd>",
            "AUTH_TOKEN @",
            r#"<a href="/in?token=@">retry</a><p>Database is down, key=@</p>"#,
            r#"{"auth":{"status":"DOWN","error":"LDAP timeout","token":"@"}}"#,
        ] {
            let output = redact_response(&template.replace('@', "k4Jq81LmZx7Pw2Rt9Vy5Hn3B"));
            assert_eq!(output, template.replace('@', MASK));
            assert_eq!(redact_response(&output), output);
        }
    }

    #[test]
    fn error_descriptions_are_not_redacted() {
        for page in [
            "<p>Invalid token: expired</p><p>Database is down</p>",
            "KeyError: 'customer'\nSessionException: Redis is gone\n at auth.js:120:15",
            r#"{"auth":"unreachable","token_service":"connection refused","errorKey":"DB_GONE"}"#,
        ] {
            assert_eq!(redact_response(page), page);
        }
        assert_eq!(redact_response("password: two words"), "password: ***");
    }

    #[test]
    fn health_statuses_are_not_redacted() {
        let page = r#"{"auth":"DOWN","sessions":{"status":"up","ms":3},"db":"slow"}"#;
        assert_eq!(redact_response(page), page);
    }
}
