//! Decides how an SSO sign-in requests a refresh token.
//!
//! Providers disagree. Some issue one only after a consent prompt, which others reject for ordinary
//! users. Some advertise `offline_access`, but reject it for this client or user. A sign-in
//! therefore starts with a plain request, and is repeated if that turns out to be wrong.

use serde::{Deserialize, Serialize};

/// OAuth error codes with which providers reject offline access. Keycloak uses `not_allowed`.
const REJECTION_CODES: [&str; 4] =
    ["invalid_scope", "consent_required", "unauthorized_client", "not_allowed"];

/// How one attempt to sign in requests a refresh token. Each retry moves to a later variant, so
/// there is no redirect loop.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum OfflineAccess {
    Requested,
    WithConsent,
    #[default]
    Omitted,
}

impl OfflineAccess {
    /// Returns how to retry after the provider returned an OAuth error, if a retry could succeed.
    pub fn retry_after_error(self, code: &str) -> Option<Self> {
        (self != Self::Omitted && REJECTION_CODES.contains(&code)).then_some(Self::Omitted)
    }

    /// Returns how to retry after a sign-in that left the user without a refresh token.
    pub fn retry_without_token(self) -> Option<Self> {
        (self == Self::Requested).then_some(Self::WithConsent)
    }
}
