//! Where the control plane is, as far as this agent knows.

use crate::config::Transport;
use hyperverge_agent_core::routes::{Route, Routes};
use hyperverge_protocol::identity::AgentId;
use hyperverge_protocol::token::EnrollmentToken;
use serde::{Deserialize, Serialize};

/// The addresses of the token, or of the control plane's newest statement.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct KnownAddresses {
    /// `host:port` of each gateway.
    #[serde(rename = "addresses")]
    pub quic: Vec<String>,
    /// The control plane's `public_url`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub url: Option<String>,
    /// The address or URL of the last session. It stays until another one has worked.
    #[serde(default, rename = "last_address", skip_serializing_if = "Option::is_none")]
    pub last: Option<String>,
}

impl KnownAddresses {
    pub fn of(token: &EnrollmentToken) -> Self {
        Self { quic: token.addresses.clone(), url: token.url.clone(), last: None }
    }

    /// Gives `routes` those that `transport` allows.
    pub fn fill(&self, routes: &mut Routes, agent_id: AgentId, transport: Transport) {
        let is_allowed = |route: &Route| match transport {
            Transport::Auto => true,
            Transport::Quic => !route.is_websocket(),
            // An enrolment without a URL learns it over QUIC.
            Transport::Websocket => route.is_websocket() || self.url.is_none(),
        };
        let advertised = self.quic.iter().chain(&self.url).map(|address| Route::of(address));
        let last = self.last.as_deref().map(Route::of).filter(is_allowed);
        routes.replace(agent_id.as_bytes(), advertised.filter(is_allowed).collect(), last);
    }

    /// New routes with those that `transport` allows.
    pub fn routes(&self, agent_id: AgentId, transport: Transport) -> Routes {
        let mut routes = Routes::default();
        self.fill(&mut routes, agent_id, transport);
        routes
    }
}
