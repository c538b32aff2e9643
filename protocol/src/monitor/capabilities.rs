//! Determines the capabilities that an agent needs to run a monitor, in addition to supporting its
//! kind.
//!
//! Agents reject unknown fields and values, so every feature added after the
//! [minimum version](crate::version) has a capability. Agents advertise their capabilities and are
//! only assigned monitors that they support.

use super::{Auth, MonitorSpec};
use std::collections::BTreeSet;

/// A bearer token with characters that RFC 6750 doesn't allow, such as `1|abc`.
const ASCII_BEARER_TOKENS: &str = "http:bearer-ascii";

/// All feature capabilities. Agents of the current version support every one.
pub const FEATURES: [&str; 1] = [ASCII_BEARER_TOKENS];

impl MonitorSpec {
    /// Returns the subset of [`FEATURES`] that an agent needs to run this monitor.
    ///
    /// The result can depend on a secret's value, so don't call this on a redacted monitor.
    pub fn required_capabilities(&self) -> BTreeSet<&'static str> {
        let mut capabilities = BTreeSet::new();
        if self.credentials().any(has_non_standard_bearer_token) {
            capabilities.insert(ASCII_BEARER_TOKENS);
        }
        capabilities
    }
}

fn has_non_standard_bearer_token(auth: &Auth) -> bool {
    // Agents validate only the text around a flow's placeholders.
    let auth = auth.expand_placeholders(|_| "x".to_owned());
    matches!(auth, Auth::Bearer(token) if !Auth::is_rfc6750_token(&token))
}
