//! Selects and sanitises the response headers that are stored with a result.
//!
//! This module removes secrets issued by the server. The monitor's own secrets are removed
//! afterwards by [`super::Secrets::redact_fields`]. Values are therefore either masked entirely or
//! truncated with a marker, because editing the middle of a value could hide a secret from that
//! later search.

use super::MASK;
use hyperverge_protocol::limits::MAX_DETAIL_TEXT_BYTES;
use hyperverge_protocol::outcome::ResponseHeader;
use hyperverge_protocol::redaction::fields::names;
use hyperverge_protocol::redaction::{
    ELLIPSIS, MIN_FRAGMENT_BYTES, MIN_TOKEN_BYTES, is_credential,
};

/// Header name suffixes that contain a sensitive keyword, but are kept because they explain
/// failures.
const SAFE_NAME_SUFFIXES: [&str; 3] = ["-authenticate", "error-code", "status-code"];
/// Lowercase substrings that indicate credentials in a header value. `eyj` is the start of a JWT.
const CREDENTIAL_MARKERS: [&str; 6] =
    ["eyj", "digest ", "negotiate ", "ntlm ", "bearer ", "basic "];

/// Drops cookies and replaces potentially secret values with `***`. Header names must be lowercase.
pub fn sanitise_headers(headers: &[(String, String)]) -> Vec<ResponseHeader> {
    select_headers(headers, |_| true)
}

/// Like [`sanitise_headers`], but keeps only the headers whose name `is_wanted`.
pub fn select_headers(
    headers: &[(String, String)],
    is_wanted: impl Fn(&str) -> bool,
) -> Vec<ResponseHeader> {
    let wanted =
        Vec::from_iter(headers.iter().filter(|(name, _)| is_wanted(name) && !is_cookie(name)));
    let tokens =
        Vec::from_iter(headers.iter().filter_map(|header| repeated_secret(header, &wanted)));
    let mut sanitised = wanted.iter().map(|(name, value)| {
        let truncated = truncate_value(value);
        let is_secret = has_secret_name(name)
            || has_credentials(name, &truncated)
            || tokens.iter().any(|token| search_window(value, truncated.len()).contains(token));
        ResponseHeader {
            name: name.clone(),
            value: if is_secret { MASK.to_owned() } else { truncated },
        }
    });
    ResponseHeader::bounded(&mut sanitised)
}

/// Returns the cookies and tokens in response headers, which the body or an error message might
/// repeat.
pub fn secrets_in_headers(headers: &[(String, String)]) -> impl Iterator<Item = String> {
    headers.iter().filter_map(|(name, value)| {
        let token = possible_token(name, value).filter(|token| is_credential(token))?;
        (names::is_secret(name) && holds_secret(name)).then(|| token.to_owned())
    })
}

fn is_cookie(name: &str) -> bool {
    name.contains("cookie")
}

fn has_secret_name(name: &str) -> bool {
    names::may_be_secret(name) && !SAFE_NAME_SUFFIXES.iter().any(|suffix| name.ends_with(suffix))
}

/// Returns a prefix of the header's secret, if one of the `wanted` headers may repeat it. The name is
/// classified last, because that is slow and every check gets here.
fn repeated_secret<'a>(
    (name, value): &'a (String, String),
    wanted: &[&(String, String)],
) -> Option<&'a str> {
    let token = possible_token(name, value)?;
    let prefix = &token[..token.floor_char_boundary(MIN_FRAGMENT_BYTES)];
    let is_repeated = wanted.iter().any(|(other_name, other_value)| {
        other_name != name && search_window(other_value, MAX_DETAIL_TEXT_BYTES).contains(prefix)
    });
    (is_repeated && holds_secret(name)).then_some(prefix)
}

fn holds_secret(name: &str) -> bool {
    is_cookie(name) || has_secret_name(name)
}

/// Returns the part of a header's value that would be its secret, if it is long enough.
fn possible_token<'a>(name: &str, value: &'a str) -> Option<&'a str> {
    let token = if is_cookie(name) {
        value.split(';').next()?.split_once('=')?.1.trim_matches([' ', '"'])
    } else {
        value
    };
    (token.len() >= MIN_TOKEN_BYTES).then_some(token)
}

/// Returns enough of `value` to match any secret prefix that starts within its first `kept_len`
/// bytes.
fn search_window(value: &str, kept_len: usize) -> &str {
    &value[..value.floor_char_boundary(kept_len + MIN_FRAGMENT_BYTES)]
}

/// Truncates a value at a URL query or fragment, or at the length limit.
fn truncate_value(value: &str) -> String {
    let max_len = value.floor_char_boundary(MAX_DETAIL_TEXT_BYTES - ELLIPSIS.len());
    let end = value[..max_len].find(['?', '#']).unwrap_or(max_len);
    let suffix = if end < value.len() { ELLIPSIS } else { "" };
    [&value[..end], suffix].concat()
}

fn has_credentials(name: &str, value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    // A challenge such as `Bearer error="invalid_token"` names a scheme, but contains parameters
    // rather than credentials.
    let is_challenge = name.ends_with("-authenticate") && value.contains('"');
    let mut words = value.split([' ', ',', ';', '&', '{']);
    let is_secret = |word: &str| {
        let is_sensitive_pair =
            word.split_once(['=', ':']).is_some_and(|(name, _)| names::may_be_secret(name));
        is_sensitive_pair || (word.contains("://") && word.contains('@'))
    };
    (!is_challenge && CREDENTIAL_MARKERS.iter().any(|part| value.contains(part)))
        || words.any(is_secret)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sanitise(headers: &[(&str, &str)]) -> Vec<String> {
        let to_owned_pair =
            |(name, value): &(&str, &str)| ((*name).to_owned(), (*value).to_owned());
        let sanitised = sanitise_headers(&headers.iter().map(to_owned_pair).collect::<Vec<_>>());
        sanitised.into_iter().map(|header| format!("{}: {}", header.name, header.value)).collect()
    }

    #[test]
    fn diagnostic_headers_are_kept() {
        for (name, value) in [
            ("retry-after", "120"),
            ("date", "Mon, 02 Mar 2026 10:00:00 GMT"),
            ("content-type", "text/html; charset=utf-8"),
            ("cf-ray", "8a1b2c3d4e5f6789-BOM"),
            ("x-error-code", "QuotaExceeded"),
            ("location", "https://auth.example.com/login"),
            ("www-authenticate", "Bearer realm=\"shop\", error=\"invalid_token\""),
        ] {
            assert_eq!(sanitise(&[(name, value)]), [format!("{name}: {value}")]);
        }
    }

    #[test]
    fn credentials_are_masked_by_name_or_pattern() {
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
            assert_eq!(sanitise(&[(name, value)]), [format!("{name}: ***")]);
        }
    }

    #[test]
    fn cookies_are_dropped_and_masked_in_other_headers() {
        let headers = [
            ("x-visitor", "id 4f9a1c77d2"),
            ("set-cookie", "sid=\"4f9a1c77d2\"; Path=/"),
            ("set-cookie", "lang=en"),
            ("content-language", "en"),
        ];
        assert_eq!(sanitise(&headers), ["x-visitor: ***", "content-language: en"]);
    }

    #[test]
    fn url_is_truncated_at_query_or_fragment() {
        assert_eq!(sanitise(&[("location", "/back?c=hunter2")]), ["location: /back\u{2026}"]);
        assert_eq!(sanitise(&[("location", "/back#t=hunter2")]), ["location: /back\u{2026}"]);
    }
}
