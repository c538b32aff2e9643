//! Chooses what a failed result keeps of the headers of its answer.
//!
//! This removes the secrets that the server chose. Those of the monitor are removed afterwards, by
//! [`super::Secrets::hide`]. So a value is only masked whole, or cut at a marked place: a change
//! within it could hide a secret from that search.

use super::MASK;
use super::gather::tells;
use hyperverge_protocol::limits::DETAIL_TEXT_BYTES;
use hyperverge_protocol::outcome::AnswerHeader;
use hyperverge_protocol::redaction::fields::names;
use hyperverge_protocol::redaction::{ELLIPSIS, PIECE, SHORTEST_TOKEN, is_credential};

/// Ends of names that have a telling word, and yet explain a failure.
const OPEN_NAMES: [&str; 3] = ["-authenticate", "error-code", "status-code"];
/// Parts of a value, in lower case, that mean that it has credentials. `eyj` begins a JWT.
const CREDENTIALS: [&str; 6] = ["eyj", "digest ", "negotiate ", "ntlm ", "bearer ", "basic "];

/// The headers without cookies, and with `***` for values that may be secrets. Names are in lower
/// case.
pub fn shown_headers(headers: &[(String, String)]) -> Vec<AnswerHeader> {
    let tokens: Vec<&str> = headers.iter().filter_map(|(name, value)| token(name, value)).collect();
    let mut shown = headers.iter().filter(|(name, _)| !is_cookie(name)).map(|(name, value)| {
        let kept = beginning(value);
        let is_secret = has_secret_name(name)
            || has_credentials(name, &kept)
            || tokens.iter().any(|token| searched(value, kept.len()).contains(token));
        AnswerHeader { name: name.clone(), value: if is_secret { MASK.to_owned() } else { kept } }
    });
    AnswerHeader::bounded(&mut shown)
}

/// The cookies and tokens of an answer, which its body or a message may repeat.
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

/// The beginning of the secret in a header, which another header may repeat.
fn token<'a>(name: &str, value: &'a str) -> Option<&'a str> {
    secret(name, value).map(|secret| &secret[..secret.floor_char_boundary(PIECE)])
}

fn secret<'a>(name: &str, value: &'a str) -> Option<&'a str> {
    let secret = match is_cookie(name) {
        true => value.split(';').next()?.split_once('=')?.1.trim_matches([' ', '"']),
        false => has_secret_name(name).then_some(value)?,
    };
    (secret.len() >= SHORTEST_TOKEN).then_some(secret)
}

/// The part of `value` with every token that begins in its first `kept` bytes.
fn searched(value: &str, kept: usize) -> &str {
    &value[..value.floor_char_boundary(kept + PIECE)]
}

/// The value up to the query or the fragment of a URL, or up to the limit of a text.
fn beginning(value: &str) -> String {
    let longest = value.floor_char_boundary(DETAIL_TEXT_BYTES - ELLIPSIS.len());
    let end = value[..longest].find(['?', '#']).unwrap_or(longest);
    let mark = if end < value.len() { ELLIPSIS } else { "" };
    [&value[..end], mark].concat()
}

fn has_credentials(name: &str, value: &str) -> bool {
    let value = value.to_ascii_lowercase();
    // A challenge names its scheme, and then has settings: `Bearer error="invalid_token"`.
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
