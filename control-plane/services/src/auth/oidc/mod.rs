//! Single sign-on (SSO) using the OpenID Connect authorisation code flow with PKCE.
//!
//! | Module | Purpose |
//! |---|---|
//! | `provider`, `statement` | Communicate with the identity provider |
//! | `sign_in` | Finds, links or creates the account for an authenticated user |
//! | `linking` | Links an existing account to an SSO identity |
//! | `standing` | Applies an access decision to an account |
//! | [`daily`] | Revalidates users who don't sign in, using their refresh tokens |
//!
//! The access rules are in `hyperverge_control_core::people`.

pub mod daily;
mod error;
mod linking;
mod provider;
mod sign_in;
mod standing;
mod statement;

pub use error::OidcError;
pub use linking::link_subject;
pub use provider::{AuthFlowState, Provider};
pub use sign_in::{SsoSignIn, sign_in};
pub use standing::sso_organisation;
