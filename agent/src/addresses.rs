//! The control plane addresses known to this agent.

use crate::config::Transport;
use hyperverge_agent_core::routes::{Route, Routes};
use hyperverge_protocol::identity::AgentId;
use hyperverge_protocol::token::EnrollmentToken;
use serde::{Deserialize, Serialize};

/// The control plane's addresses, taken from the enrolment token or from the latest list that the
/// control plane sent.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownAddresses {
    /// `host:port` of each gateway.
    #[serde(rename = "addresses")]
    pub quic: Vec<String>,
    /// The control plane's `public_url`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// The address or URL of the last successful session. Kept until a different address succeeds.
    #[serde(default, rename = "last_address", skip_serializing_if = "Option::is_none")]
    pub last_connected: Option<String>,
    /// The gateway addresses from the enrolment token, saved here when the control plane sends a
    /// new list for `quic`. They remain as fallbacks, because a gateway may list only its own
    /// address.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub token_addresses: Vec<String>,
    /// The first `url`, saved here when the control plane sends another. It remains as a fallback,
    /// because a restore or rollback can bring it back.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub token_url: Option<String>,
}

impl KnownAddresses {
    pub fn from_token(token: &EnrollmentToken) -> Self {
        let quic = token.addresses.clone();
        let url = token.url.clone();
        Self { quic, url, last_connected: None, token_addresses: Vec::new(), token_url: None }
    }

    /// Applies addresses announced by the control plane, ignoring empty values. Returns `true` if
    /// anything changed.
    pub fn update(&mut self, quic: Vec<String>, url: Option<String>) -> bool {
        let previous_state = self.clone();
        if !quic.is_empty() && quic != self.quic {
            let old_addresses = std::mem::replace(&mut self.quic, quic);
            if self.token_addresses.is_empty() {
                self.token_addresses = old_addresses;
            }
        }
        if url.is_some() && url != self.url {
            let old_url = std::mem::replace(&mut self.url, url);
            if self.token_url.is_none() {
                self.token_url = old_url;
            }
        }
        *self != previous_state
    }

    /// Replaces `routes` with the known addresses that `transport` allows.
    pub fn update_routes(&self, routes: &mut Routes, agent_id: AgentId, transport: Transport) {
        let is_allowed = |route: &Route| match transport {
            Transport::Auto => true,
            Transport::Quic => !route.is_websocket(),
            // An agent that enrolled without a URL needs QUIC to discover it.
            Transport::Websocket => route.is_websocket() || self.url.is_none(),
        };
        let advertised =
            self.quic.iter().chain(&self.url).map(|address| Route::from_address(address));
        let fallbacks =
            self.last_connected.iter().chain(&self.token_addresses).chain(&self.token_url);
        let fallbacks =
            fallbacks.map(|address| Route::from_address(address)).filter(is_allowed).collect();
        routes.replace(agent_id.as_bytes(), advertised.filter(is_allowed).collect(), fallbacks);
    }

    /// Builds a route list from the known addresses that `transport` allows.
    pub fn routes(&self, agent_id: AgentId, transport: Transport) -> Routes {
        let mut routes = Routes::default();
        self.update_routes(&mut routes, agent_id, transport);
        routes
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use ed25519_dalek::SigningKey;

    #[test]
    fn enrolment_addresses_remain_as_fallbacks_after_update() {
        let agent_id = AgentId::from_key(&SigningKey::from_bytes(&[1; 32]).verifying_key());
        let enrolment_json = r#"{ "addresses": ["a:1", "b:1", "c:1"] }"#;
        let mut known_addresses: KnownAddresses = serde_json::from_str(enrolment_json).unwrap();
        for (gateway, expected) in [("b:1", ["b:1", "a:1", "c:1"]), ("c:1", ["c:1", "a:1", "b:1"])]
        {
            assert!(known_addresses.update(vec![gateway.to_owned()], None));
            assert!(!known_addresses.update(vec![gateway.to_owned()], None));
            known_addresses =
                serde_json::from_str(&serde_json::to_string(&known_addresses).unwrap()).unwrap();
            assert_eq!(
                known_addresses.routes(agent_id, Transport::Auto).all(),
                expected.map(Route::from_address)
            );
        }
    }
}
