//! Determines the capabilities that an agent needs to run a monitor, in addition to supporting its
//! kind.
//!
//! Agents reject unknown fields and values, so every feature added after the
//! [minimum version](crate::version) has a capability. Agents advertise their capabilities and are
//! only assigned monitors that they support.

use super::{Auth, Challenge, MonitorSpec};
use std::collections::BTreeSet;

/// A bearer token with characters that RFC 6750 doesn't allow, such as `1|abc`.
const ASCII_BEARER_TOKENS: &str = "http:bearer-ascii";

/// Recognises a firewall's challenge. Only a monitor that sets `http.challenge` needs it.
const CHALLENGES: &str = "http:challenge";

/// All feature capabilities. Agents of the current version support every one. No monitor needs the
/// last four, which show users what older agents don't do.
pub const FEATURES: [&str; 6] = [
    ASCII_BEARER_TOKENS,
    CHALLENGES,
    "dns:server-order",
    "http:downgrade-redirects",
    "tls:post-quantum",
    "tls:revocation",
];

impl MonitorSpec {
    /// Returns the subset of [`FEATURES`] that an agent needs to run this monitor.
    ///
    /// The result can depend on a secret's value, so don't call this on a redacted monitor.
    pub fn required_capabilities(&self) -> BTreeSet<&'static str> {
        let mut capabilities = BTreeSet::new();
        if self.credentials().any(has_non_standard_bearer_token) {
            capabilities.insert(ASCII_BEARER_TOKENS);
        }
        if self.http.challenge != Challenge::Unknown {
            capabilities.insert(CHALLENGES);
        }
        capabilities
    }
}

fn has_non_standard_bearer_token(auth: &Auth) -> bool {
    // Agents validate only the text around a flow's placeholders.
    let auth = auth.expand_placeholders(|_| "x".to_owned());
    matches!(auth, Auth::Bearer(token) if !Auth::is_rfc6750_token(&token))
}
