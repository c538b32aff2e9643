//! Redacts secrets issued by a target from its response body.

use super::MASK;
use super::fields::span::{Span, redact_spans};
use super::fields::{MARKER, json};
use super::response_secrets::find_secrets;

/// Stands in for `***` while a body is scanned. It contains the word "secret", so that a partly
/// masked field name such as `new_***` is still treated as sensitive.
const MASK_SENTINEL: &str = "__masked_secret__";
/// The prefix of every JWT, which is `{"` encoded as Base64.
const JWT_PREFIX: &str = "eyJ";
/// Minimum length at which a JWT, or a truncated prefix of one, is redacted.
const MIN_JWT_BYTES: usize = 20;

/// The end of the first and the last line of a private key in PEM format.
const PRIVATE_KEY_LABEL_END: &str = "PRIVATE KEY-----";

/// Replaces private keys, JWTs, and values with sensitive field names, with `***`.
pub fn redact_response(body: &str) -> String {
    let body = redact_private_keys(body).replace(MASK, MASK_SENTINEL);
    let mut secrets = find_secrets(&body);

    // In malformed JSON, the end of a secret array, object or unclosed string cannot be found, so
    // the rest of the body is hidden too.
    let is_unbounded = |span: &Span| {
        let value = &body[span.range.clone()];
        let is_unclosed_string = value.starts_with('"') && !value.ends_with('"');
        !span.json && (value.starts_with(['{', '[']) || is_unclosed_string)
    };
    if body.trim_start().starts_with(['{', '['])
        && let Some(index) = secrets.iter().position(is_unbounded)
        && json::spans(&body).is_none()
    {
        secrets.truncate(index + 1);
        secrets[index].range.end = body.len();
    }

    let output = redact_spans(&body, &secrets);
    redact_jwts(&output.replace(MASK_SENTINEL, MASK).replace(MARKER, MASK))
}

/// Replaces each private key in PEM format, including one whose start or end was cut off.
pub(super) fn redact_private_keys(text: &str) -> String {
    let is_key_char = |c: char| c.is_ascii_alphanumeric() || "+/=*\r\n".contains(c);
    let mut output = String::new();
    let mut rest = text;
    while let Some((head, tail)) = rest.split_once(PRIVATE_KEY_LABEL_END) {
        let (before, label) = head.rsplit_once("-----").unwrap_or((head, ""));
        if label.starts_with("BEGIN") {
            output.push_str(before);
            rest = match tail.split_once(PRIVATE_KEY_LABEL_END) {
                Some((_key, after)) => after,
                None => tail.trim_start_matches(is_key_char),
            };
        } else {
            output.push_str(before.trim_end_matches(is_key_char));
            rest = tail;
        }
        output.push_str(MASK);
    }
    output + rest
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn secrets_are_redacted_in_every_format() {
        for (body, expected) in [
            (r#"{"access_token":"a1b2","ttl":9}"#, r#"{"access_token":"***","ttl":9}"#),
            (r#"{"a":1,"tokens":["one","two"],"b"#, r#"{"a":1,"tokens":"***","b"#),
            (r#"{"a":1,"tokens":["one","tw"#, r#"{"a":1,"tokens":"***""#),
            ("{'a':1,'tokens':['one','two'],'b", "{'a':1,'tokens':***"),
            ("{'auth':['no','hunter']}", "{'auth':***"),
            ("/a?code=abc123 /b?code=NotFound", "/a?code=*** /b?code=NotFound"),
            ("see /a?next=%2Fb%3Fcode%3Dabc123&c=1", "see /a?next=***&c=1"),
            ("amqp://auth:1234@mq", "amqp://auth:***@mq"),
            (r#"{"auth":"hunter","key":"hunter"}"#, r#"{"auth":"***","key":"***"}"#),
            (r#"{"pw":{"new":"abc","error":"short"}}"#, r#"{"pw":{"new":"***","error":"short"}}"#),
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
            "redirected to /callback?code=@ too often",
            r#"<a href="/callback?a=1&amp;code=@">retry</a>"#,
            r#"{"next":"/auth?a=1\u0026code=@","error":"/help?code=503"}"#,
            r#"{"auth":"login with @ refused by 10.0.3.17:5432"}"#,
            r#"{"session":{"status":"active","id":"@","copy":["@"]}}"#,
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
            r#"{"auth":"connect ECONNREFUSED 10.0.3.17:5432","tokenStore":"ETIMEDOUT"}"#,
            r#"{"auth-service":{"healthy":false,"error":"no route to db-1.internal:5432"}}"#,
            r#"{"checks":[{"key":"database","ok":false,"message":"token validation failed"}]}"#,
            r#"{"keyVault":{"error":"java.net.SocketTimeoutException at 2027-01-01T10:00:00Z"}}"#,
            r#"{"tokenService":"slow","error":"http://auth:8080/health"}"#,
            "auth: dial tcp 10.0.3.17:5432: i/o timeout",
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

    #[test]
    fn truncation_neither_hides_cause_nor_reveals_secret() {
        let cause = r#"{"authService":{"status":"UP"},"pin":7777,"db":"pool exhausted""#;
        let page = format!(r#"{cause},"tokens":["ZZZZ",{{"a":"Z, Z"}}],"password":"Z,Z}}Z"}}"#);
        for end in cause.len()..=page.len() {
            let output = redact_response(&page[..end]);
            assert!(output.starts_with(&cause.replace("7777", r#""***""#)), "{output}");
            assert!(!output.contains('Z'), "{output}");
            assert_eq!(redact_response(&output), output);
        }
    }
}
