//! Cookies for the refresh token and the OIDC sign-in state. They are `HttpOnly`, and scoped to the
//! `auth` paths.

use crate::credentials::cookie;
use crate::limits::REFRESH_LIFETIME;
use http::header::SET_COOKIE;
use http::{HeaderMap, HeaderValue};
use std::time::Duration;

const NAME: &str = "hyperverge_session";

/// Returns a `Set-Cookie` header that stores the refresh token.
pub(super) fn keep(token: &str, is_https: bool) -> HeaderMap {
    set(token, REFRESH_LIFETIME.as_secs(), is_https)
}

/// Returns a `Set-Cookie` header that deletes the session cookie.
pub(super) fn forget(is_https: bool) -> HeaderMap {
    set("", 0, is_https)
}

fn set(token: &str, seconds: u64, is_https: bool) -> HeaderMap {
    // Only set `Secure` with HTTPS, because browsers ignore secure cookies received over plain
    // HTTP.
    let secure = if is_https { "; Secure" } else { "" };
    let cookie = format!(
        "{NAME}={token}; Path=/api/v1/auth; HttpOnly; SameSite=Strict; Max-Age={seconds}{secure}"
    );
    let value = HeaderValue::from_str(&cookie);
    value.map(|value| HeaderMap::from_iter([(SET_COOKIE, value)])).unwrap_or_default()
}

/// Returns the refresh token from the session cookie.
pub(super) fn read(headers: &HeaderMap) -> Option<String> {
    cookie(headers, NAME)
}

const JOURNEY: &str = "hyperverge_oidc";

/// Returns a `Set-Cookie` header that stores the OIDC sign-in state until the provider redirects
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

/// Returns the encrypted OIDC sign-in state from its cookie.
pub(super) fn read_journey(headers: &HeaderMap) -> Option<String> {
    cookie(headers, JOURNEY)
}
