//! How people and programs prove who they are. `api::caller` checks each request.
//!
//! | step | module |
//! |---|---|
//! | A person signs in with e-mail and password | [`password`], [`throttle`] |
//! | and may need a code of their authenticator | [`hyperverge_control_core::people::second_factor`] |
//! | They get a signed token for requests, valid for a short time | [`access`] |
//! | and one that fetches the next pair of tokens, once | [`opaque`] |
//!
//! Programs have an API token, which is valid until it expires or is revoked. It never has a
//! higher role than its person.

pub mod access;
pub mod methods;
pub mod oidc;
pub mod opaque;
pub mod page_guard;
pub mod password;
pub mod recent;
pub mod throttle;
