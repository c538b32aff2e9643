//! Extracts cookies and HTTP Basic credentials from request headers.

use base64::prelude::{BASE64_STANDARD, Engine};
use http::HeaderMap;
use http::header::{AUTHORIZATION, COOKIE};

/// Returns the value of the cookie `name`, or `None` if it is missing or empty.
pub(crate) fn cookie(headers: &HeaderMap, name: &str) -> Option<String> {
    let cookies = headers.get_all(COOKIE).iter().filter_map(|value| value.to_str().ok());
    let mut pairs =
        cookies.flat_map(|line| line.split(';')).filter_map(|pair| pair.split_once('='));
    let token = pairs.find(|(key, _)| key.trim() == name).map(|(_, token)| token.trim());
    token.filter(|token| !token.is_empty()).map(str::to_owned)
}

/// Returns the user name and password from a Basic `Authorization` header (RFC 7617).
pub(crate) fn basic_auth(headers: &HeaderMap) -> Option<(String, String)> {
    let (scheme, encoded) = headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    if !scheme.eq_ignore_ascii_case("basic") {
        return None;
    }
    let decoded = String::from_utf8(BASE64_STANDARD.decode(encoded.trim()).ok()?).ok()?;
    decoded.split_once(':').map(|(user, password)| (user.to_owned(), password.to_owned()))
}
