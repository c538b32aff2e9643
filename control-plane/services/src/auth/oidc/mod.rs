//! Sign-in with an account of another provider: OpenID Connect, authorization code with PKCE.
//!
//! | module | does |
//! |---|---|
//! | `provider`, `statement` | talk to the provider |
//! | `sign_in` | finds, links or creates the account of a person who returns from it |
//! | `linking` | links an existing account |
//! | `standing` | applies the provider's decision to an account |
//! | [`daily`] | asks again by refresh token, for people who do not sign in |
//!
//! `hyperverge_control_core::people` decides.

pub mod daily;
mod error;
mod linking;
mod provider;
mod sign_in;
mod standing;
mod statement;

pub use error::OidcError;
pub use linking::link_subject;
pub use provider::{Journey, Provider};
pub use sign_in::{Arrival, sign_in};
pub use standing::organisation;
