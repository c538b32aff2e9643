//! Cookies for the refresh token and the OIDC sign-in state. They are `HttpOnly`, and scoped to the
//! `auth` paths.

use crate::credentials::cookie;
use crate::limits::REFRESH_TOKEN_TTL;
use http::header::SET_COOKIE;
use http::{HeaderMap, HeaderValue};
use std::time::Duration;

const SESSION_COOKIE: &str = "hyperverge_session";

/// Returns a `Set-Cookie` header that stores the refresh token.
pub(super) fn set_session(token: &str, is_https: bool) -> HeaderMap {
    session_header(token, REFRESH_TOKEN_TTL.as_secs(), is_https)
}

/// Returns a `Set-Cookie` header that deletes the session cookie.
pub(super) fn clear_session(is_https: bool) -> HeaderMap {
    session_header("", 0, is_https)
}

fn session_header(token: &str, max_age_secs: u64, is_https: bool) -> HeaderMap {
    // Only set `Secure` with HTTPS, because browsers ignore secure cookies received over plain
    // HTTP.
    let secure_attribute = if is_https { "; Secure" } else { "" };
    let cookie = format!(
        "{SESSION_COOKIE}={token}; Path=/api/v1/auth; HttpOnly; SameSite=Strict; Max-Age={max_age_secs}{secure_attribute}"
    );
    let value = HeaderValue::from_str(&cookie);
    value.map(|value| HeaderMap::from_iter([(SET_COOKIE, value)])).unwrap_or_default()
}

/// Returns the refresh token from the session cookie.
pub(super) fn read_session(headers: &HeaderMap) -> Option<String> {
    cookie(headers, SESSION_COOKIE)
}

const OIDC_STATE_COOKIE: &str = "hyperverge_oidc";

/// Returns a `Set-Cookie` header that stores the OIDC sign-in state until the provider redirects
/// back.
pub(super) fn set_oidc_state(encrypted_state: &str, ttl: Duration, is_https: bool) -> HeaderMap {
    let secure_attribute = if is_https { "; Secure" } else { "" };
    let seconds = ttl.as_secs();
    let cookie = format!(
        "{OIDC_STATE_COOKIE}={encrypted_state}; Path=/api/v1/auth/oidc; HttpOnly; SameSite=Lax; Max-Age={seconds}{secure_attribute}"
    );
    let value = HeaderValue::from_str(&cookie);
    value.map(|value| HeaderMap::from_iter([(SET_COOKIE, value)])).unwrap_or_default()
}

/// Returns the encrypted OIDC sign-in state from its cookie.
pub(super) fn read_oidc_state(headers: &HeaderMap) -> Option<String> {
    cookie(headers, OIDC_STATE_COOKIE)
}
