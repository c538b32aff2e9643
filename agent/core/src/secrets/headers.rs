//! Selects and sanitises the response headers that are stored with a failed result.
//!
//! This module removes secrets issued by the server. The monitor's own secrets are removed
//! afterwards by [`super::Secrets::redact`]. Values are therefore either masked entirely or
//! truncated with a marker, because editing the middle of a value could hide a secret from that
//! later search.

use super::MASK;
use super::gather::tells;
use hyperverge_protocol::limits::MAX_DETAIL_TEXT_BYTES;
use hyperverge_protocol::outcome::ResponseHeader;
use hyperverge_protocol::redaction::fields::names;
use hyperverge_protocol::redaction::{ELLIPSIS, MIN_FRAGMENT_BYTES, MIN_TOKEN_BYTES, is_credential};

/// Header name suffixes that contain a sensitive keyword, but are kept because they explain
/// failures.
const OPEN_NAMES: [&str; 3] = ["-authenticate", "error-code", "status-code"];
/// Lowercase substrings that indicate credentials in a header value. `eyj` is the start of a JWT.
const CREDENTIALS: [&str; 6] = ["eyj", "digest ", "negotiate ", "ntlm ", "bearer ", "basic "];

/// Drops cookies and replaces potentially secret values with `***`. Header names must be lowercase.
pub fn shown_headers(headers: &[(String, String)]) -> Vec<ResponseHeader> {
    let tokens: Vec<&str> = headers.iter().filter_map(|(name, value)| token(name, value)).collect();
    let mut shown = headers.iter().filter(|(name, _)| !is_cookie(name)).map(|(name, value)| {
        let kept = beginning(value);
        let is_secret = has_secret_name(name)
            || has_credentials(name, &kept)
            || tokens.iter().any(|token| searched(value, kept.len()).contains(token));
        ResponseHeader { name: name.clone(), value: if is_secret { MASK.to_owned() } else { kept } }
    });
    ResponseHeader::bounded(&mut shown)
}

/// Returns the cookies and tokens in response headers, which the body or an error message might
/// repeat.
pub fn secrets_of_headers(headers: &[(String, String)]) -> impl Iterator<Item = String> {
    let named = headers.iter().filter(|(name, _)| names::is_secret(name));
    named
        .filter_map(|(name, value)| secret(name, value))
        .filter(|it| is_credential(it))
        .map(str::to_owned)
}

fn is_cookie(name: &str) -> bool {
    name.contains("cookie")
}

fn has_secret_name(name: &str) -> bool {
    tells(name) && !OPEN_NAMES.iter().any(|end| name.ends_with(end))
}

/// Returns a prefix of the header's secret, for detecting it in other headers.
fn token<'a>(name: &str, value: &'a str) -> Option<&'a str> {
    secret(name, value).map(|secret| &secret[..secret.floor_char_boundary(MIN_FRAGMENT_BYTES)])
}

fn secret<'a>(name: &str, value: &'a str) -> Option<&'a str> {
    let secret = match is_cookie(name) {
        true => value.split(';').next()?.split_once('=')?.1.trim_matches([' ', '"']),
        false => has_secret_name(name).then_some(value)?,
    };
    (secret.len() >= MIN_TOKEN_BYTES).then_some(secret)
}

/// Returns enough of `value` to match any secret prefix that starts within its first `kept_len`
/// bytes.
fn searched(value: &str, kept: usize) -> &str {
    &value[..value.floor_char_boundary(kept + MIN_FRAGMENT_BYTES)]
}

/// Truncates a value at a URL query or fragment, or at the length limit.
fn beginning(value: &str) -> String {
    let longest = value.floor_char_boundary(MAX_DETAIL_TEXT_BYTES - ELLIPSIS.len());
    let end = value[..longest].find(['?', '#']).unwrap_or(longest);
    let mark = if end < value.len() { ELLIPSIS } else { "" };
    [&value[..end], mark].concat()
}

fn has_credentials(name: &str, value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    // A challenge such as `Bearer error="invalid_token"` names a scheme, but contains parameters
    // rather than credentials.
    let is_challenge = name.ends_with("-authenticate") && value.contains('"');
    let mut words = value.split([' ', ',', ';', '&', '{']);
    let is_secret = |word: &str| {
        let is_setting = word.split_once(['=', ':']).is_some_and(|(name, _)| tells(name));
        is_setting || (word.contains("://") && word.contains('@'))
    };
    (!is_challenge && CREDENTIALS.iter().any(|part| value.contains(part))) || words.any(is_secret)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shown(headers: &[(&str, &str)]) -> Vec<String> {
        let owned = |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
        let shown = shown_headers(&headers.iter().map(owned).collect::<Vec<_>>());
        shown.into_iter().map(|one| format!("{}: {}", one.name, one.value)).collect()
    }

    #[test]
    fn headers_that_explain_a_failure_stay() {
        for (name, value) in [
            ("retry-after", "120"),
            ("date", "Mon, 02 Mar 2026 10:00:00 GMT"),
            ("content-type", "text/html; charset=utf-8"),
            ("cf-ray", "8a1b2c3d4e5f6789-BOM"),
            ("x-error-code", "QuotaExceeded"),
            ("location", "https://auth.example.com/login"),
            ("www-authenticate", "Bearer realm=\"shop\", error=\"invalid_token\""),
        ] {
            assert_eq!(shown(&[(name, value)]), [format!("{name}: {value}")]);
        }
    }

    #[test]
    fn credentials_are_masked_by_their_name_or_their_form() {
        for (name, value) in [
            ("authorization", "hunter2"),
            ("x-csrf-token", "hunter2"),
            ("x-api-key", "hunter2"),
            ("authentication-info", "rspauth=\"hunter2\""),
            ("www-authenticate", "Negotiate aHVudGVyMg=="),
            ("x-echo", "Bearer hunter2"),
            ("x-echo", "Digest username=\"u\", response=\"hunter2\""),
            ("x-echo", "AWS4-HMAC-SHA256 Credential=hunter2/20260302"),
            ("x-user", "eyJhbGciOiJub25lIn0.e30."),
            ("x-debug", "{\"password\":\"hunter2\"}"),
            ("x-upstream", "postgres://shop:hunter2@db/shop"),
            ("location", "/cart;jsessionid=hunter2"),
        ] {
            assert_eq!(shown(&[(name, value)]), [format!("{name}: ***")]);
        }
    }

    #[test]
    fn cookies_are_left_out_and_masked_where_they_repeat() {
        let headers = [
            ("x-visitor", "id 4f9a1c77d2"),
            ("set-cookie", "sid=\"4f9a1c77d2\"; Path=/"),
            ("set-cookie", "lang=en"),
            ("content-language", "en"),
        ];
        assert_eq!(shown(&headers), ["x-visitor: ***", "content-language: en"]);
    }

    #[test]
    fn url_ends_before_its_query_or_fragment() {
        assert_eq!(shown(&[("location", "/back?c=hunter2")]), ["location: /back\u{2026}"]);
        assert_eq!(shown(&[("location", "/back#t=hunter2")]), ["location: /back\u{2026}"]);
    }
}
