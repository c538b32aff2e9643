//! Authentication for users and API clients. Each request is authenticated in `api::caller`.
//!
//! | Step | Module |
//! |---|---|
//! | The user signs in with an email address and password | [`password`], [`throttle`] |
//! | The user enters a 2FA code, if required | [`hyperverge_control_core::people::second_factor`] |
//! | The server issues a short-lived, signed access token | [`access`] |
//! | The server issues a single-use refresh token | [`opaque`] |
//!
//! API clients use an API token, which is valid until it expires or is revoked. A token never has a
//! higher role than the user who owns it.

pub mod access;
pub mod methods;
pub mod oidc;
pub mod opaque;
pub mod page_guard;
pub mod password;
pub mod recent;
pub mod throttle;
