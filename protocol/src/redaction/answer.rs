//! Redacts secrets issued by a target from its response body.

use super::MASK;
use super::answer_secrets::secrets;
use super::fields::span::redacted;
use super::fields::{MARKER, json};

/// Temporarily replaces the mask during scanning. A field name that an agent has partly masked
/// might have indicated a secret, so the replacement is itself a sensitive name.
const MASK_AS_NAME: &str = "__masked_secret__";
/// The prefix of every JWT, which is `{"` encoded as Base64.
const JWT_START: &str = "eyJ";
/// Minimum length at which a JWT, or a truncated prefix of one, is redacted.
const SHORTEST_JWT: usize = 20;

/// Replaces JWTs, and values with sensitive field names, with `***`.
pub fn redact_answer(body: &str) -> String {
    let body = body.replace(MASK, MASK_AS_NAME);
    let mut shown = redacted(&body, &secrets(&body));
    // In truncated JSON, the end of a secret array or object cannot be found, so drop everything
    // after the first secret.
    if body.trim_start().starts_with(['{', '[']) && json::spans(&body).is_none() {
        shown.truncate(shown.find(MARKER).map_or(shown.len(), |at| at + MARKER.len()));
    }
    without_jwts(&shown.replace(MASK_AS_NAME, MASK).replace(MARKER, MASK))
}

pub(super) fn without_jwts(text: &str) -> String {
    let is_part = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
    let (mut shown, mut rest) = (String::new(), text);
    while let Some((before, from)) = rest.find(JWT_START).map(|at| rest.split_at(at)) {
        let token;
        (token, rest) = from.split_at(from.find(|c| !is_part(c)).unwrap_or(from.len()));
        shown.extend([before, if token.len() < SHORTEST_JWT { token } else { MASK }]);
    }
    shown + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_hidden_in_every_language() {
        for (body, shown) in [
            (r#"{"access_token":"a1b2","ttl":9}"#, r#"{"access_token":"***","ttl":9}"#),
            (r#"{"a":1,"tokens":["one","two"],"b"#, r#"{"a":1,"tokens":***"#),
            (r#"{"new_***":"x","a":1}"#, r#"{"new_***":"***","a":1}"#),
            (r#"{"id":"eyJhbGciOiJub25lIn0.e30.x"}"#, r#"{"id":"***"}"#),
            ("access_token=a1b2&scope=read", "access_token=***&scope=read"),
            ("500\r\nSet-Cookie: sid=a1b2\r\nA: b", "500\r\nSet-Cookie: ***\r\nA: b"),
            (r#"<meta name="csrf" content="a1b2">"#, r#"<meta name="csrf" content="***">"#),
        ] {
            assert_eq!(redact_answer(body), shown);
            assert_eq!(redact_answer(shown), shown);
        }
    }

    #[test]
    fn credential_after_its_name_is_hidden_in_any_markup() {
        for form in [
            "<input type=hidden name=csrfmiddlewaretoken value=@>",
            "<pre>{&quot;access_token&quot;:&quot;@&quot;}</pre>",
            "<tr><td>DB_PASSWORD</td><td>@</td></tr>",
            "<dt>Session ID</dt><dd>@</dd>",
            "AUTH_TOKEN @",
            r#"<a href="/in?token=@">retry</a><p>Database is down, key=@</p>"#,
            r#"{"auth":{"status":"DOWN","error":"LDAP timeout","token":"@"}}"#,
        ] {
            let shown = redact_answer(&form.replace('@', "k4Jq81LmZx7Pw2Rt9Vy5Hn3B"));
            assert_eq!(shown, form.replace('@', MASK));
            assert_eq!(redact_answer(&shown), shown);
        }
    }

    #[test]
    fn cause_of_a_failure_stays() {
        for page in [
            "<p>Invalid token: expired</p><p>Database is down</p>",
            "KeyError: 'customer'\nSessionException: Redis is gone\n at auth.js:120:15",
            r#"{"auth":"unreachable","token_service":"connection refused","errorKey":"DB_GONE"}"#,
        ] {
            assert_eq!(redact_answer(page), page);
        }
        assert_eq!(redact_answer("password: two words"), "password: ***");
    }

    #[test]
    fn states_of_a_health_page_stay() {
        let page = r#"{"auth":"DOWN","sessions":{"status":"up","ms":3},"db":"slow"}"#;
        assert_eq!(redact_answer(page), page);
    }
}
