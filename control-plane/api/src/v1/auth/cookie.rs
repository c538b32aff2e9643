//! Stores the refresh token in a cookie. Scripts cannot read it, and only the `auth` paths get it.

use crate::credentials::cookie;
use crate::limits::REFRESH_LIFETIME;
use http::header::SET_COOKIE;
use http::{HeaderMap, HeaderValue};
use std::time::Duration;

const NAME: &str = "hyperverge_session";

/// The header that stores `token` in the browser.
pub(super) fn keep(token: &str, is_https: bool) -> HeaderMap {
    set(token, REFRESH_LIFETIME.as_secs(), is_https)
}

/// The header that deletes the cookie.
pub(super) fn forget(is_https: bool) -> HeaderMap {
    set("", 0, is_https)
}

fn set(token: &str, seconds: u64, is_https: bool) -> HeaderMap {
    // Browsers do not store a secure cookie over plain HTTP.
    let secure = if is_https { "; Secure" } else { "" };
    let cookie = format!(
        "{NAME}={token}; Path=/api/v1/auth; HttpOnly; SameSite=Strict; Max-Age={seconds}{secure}"
    );
    let value = HeaderValue::from_str(&cookie);
    value.map(|value| HeaderMap::from_iter([(SET_COOKIE, value)])).unwrap_or_default()
}

/// The refresh token that the browser sent.
pub(super) fn read(headers: &HeaderMap) -> Option<String> {
    cookie(headers, NAME)
}

const JOURNEY: &str = "hyperverge_oidc";

/// The header that stores the state of a sign-in through the provider, until the browser comes
/// back.
pub(super) fn journey(sealed: &str, life: Duration, is_https: bool) -> HeaderMap {
    let secure = if is_https { "; Secure" } else { "" };
    let seconds = life.as_secs();
    let cookie = format!(
        "{JOURNEY}={sealed}; Path=/api/v1/auth/oidc; HttpOnly; SameSite=Lax; Max-Age={seconds}{secure}"
    );
    let value = HeaderValue::from_str(&cookie);
    value.map(|value| HeaderMap::from_iter([(SET_COOKIE, value)])).unwrap_or_default()
}

/// The state that the browser sent back.
pub(super) fn read_journey(headers: &HeaderMap) -> Option<String> {
    cookie(headers, JOURNEY)
}
