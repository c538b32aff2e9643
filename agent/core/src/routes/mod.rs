//! Chooses a route to the control plane, and decides when to fail over.
//!
//! Each agent ranks the QUIC addresses differently, which spreads a fleet across the gateways.
//! WebSocket is the last resort. The current session stays open during failover, and only ends once
//! another route has responded.

mod progress;
#[cfg(test)]
mod tests;

pub use progress::{Stall, StallDetector};

use crate::limits::{
    ACK_TIMEOUT_PENALTY_MS, CONNECT_STAGGER_MS, FAILBACK_INTERVAL_MS, FAILOVER_INTERVAL_MS,
    FALLBACK_DELAY_MS, ROUTE_PENALTY_RANGE_MS, ROUTE_STABLE_MS,
};
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// A transport and address for reaching the control plane.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Route {
    /// A QUIC endpoint, as `host:port`.
    Quic(String),
    /// The control plane's `public_url`.
    WebSocket(String),
}

impl Route {
    /// Creates a WebSocket route from a URL, or a QUIC route from `host:port`.
    pub fn from_address(address: &str) -> Self {
        if address.contains("://") {
            Self::WebSocket(address.to_owned())
        } else {
            Self::Quic(address.to_owned())
        }
    }

    pub fn address(&self) -> &str {
        let (Self::Quic(address) | Self::WebSocket(address)) = self;
        address
    }

    pub fn is_websocket(&self) -> bool {
        matches!(self, Self::WebSocket(_))
    }
}

/// A planned connection attempt. It starts after `delay_ms`, or as soon as all earlier attempts
/// have failed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Attempt {
    pub route: Route,
    pub delay_ms: i64,
}

/// Backoff state for a route whose sessions have stalled.
#[derive(Debug, Clone, Copy, Default)]
struct RoutePenalty {
    /// Number of consecutive short sessions that ended in a stall.
    stall_count: u32,
    avoided_until_ms: i64,
}

/// The agent's known routes to the control plane. All times are from the boot clock.
#[derive(Debug, Default)]
pub struct Routes {
    /// Routes in order of preference.
    ranked_routes: Vec<Route>,
    penalties: BTreeMap<Route, RoutePenalty>,
    connected_at_ms: i64,
    /// When this session last searched for another route, and the stall that prompted the search,
    /// if any.
    last_search: (i64, Option<Stall>),
}

/// Returns the sort key of `address` for this agent, using rendezvous hashing.
pub fn rank(agent_id: &[u8], address: &str) -> [u8; 32] {
    Sha256::new().chain_update(agent_id).chain_update(address).finalize().into()
}

impl Routes {
    /// Replaces the known routes. Within each transport, `fallbacks` are ranked last, in the given
    /// order.
    pub fn replace(&mut self, agent_id: &[u8], advertised: Vec<Route>, fallbacks: Vec<Route>) {
        let mut routes = advertised;
        routes.sort_by_key(|route| rank(agent_id, route.address()));
        routes.dedup();
        for fallback in fallbacks {
            if !routes.contains(&fallback) {
                routes.push(fallback);
            }
        }

        routes.sort_by_key(Route::is_websocket);
        self.penalties.retain(|route, _| routes.contains(route));
        self.ranked_routes = routes;
    }

    /// Returns all routes in order of preference.
    pub fn all(&self) -> &[Route] {
        &self.ranked_routes
    }

    /// Returns the connection attempts to make when there is no session.
    pub fn attempts(&self, now_ms: i64) -> Vec<Attempt> {
        self.stagger_attempts(self.ranked_routes.iter(), now_ms)
    }

    /// Records the start of a session.
    pub fn handle_connected(&mut self, now_ms: i64) {
        self.connected_at_ms = now_ms;
        self.last_search = (now_ms, None);
    }

    /// Deprioritises `route` after its session stalled. The penalty doubles with each consecutive
    /// short session.
    pub fn handle_stalled(&mut self, route: &Route, stall: Stall, now_ms: i64) {
        let penalty = self.penalties.entry(route.clone()).or_default();
        if now_ms - self.connected_at_ms >= ROUTE_STABLE_MS {
            penalty.stall_count = 0;
        }
        let base_penalty_ms =
            if stall == Stall::Silent { ROUTE_PENALTY_RANGE_MS.0 } else { ACK_TIMEOUT_PENALTY_MS };
        penalty.avoided_until_ms =
            now_ms + (base_penalty_ms << penalty.stall_count.min(16)).min(ROUTE_PENALTY_RANGE_MS.1);
        penalty.stall_count = penalty.stall_count.saturating_add(1);
    }

    /// Returns the alternative routes to try while connected through `current`, or an empty list if
    /// no search is due.
    pub fn poll_alternatives(
        &mut self,
        current: &Route,
        stall: Option<Stall>,
        now_ms: i64,
    ) -> Vec<Attempt> {
        let (last_search_ms, last_stall) = self.last_search;
        let interval_ms = if stall.is_some() { FAILOVER_INTERVAL_MS } else { FAILBACK_INTERVAL_MS };
        if now_ms - last_search_ms < interval_ms && (stall.is_none() || stall == last_stall) {
            return Vec::new();
        }

        self.last_search = (now_ms, stall);
        let candidates = self.ranked_routes.iter();
        let is_usable = |route: &&Route| !self.is_avoided(route, now_ms);
        let routes: Vec<&Route> = match stall {
            None => candidates.take_while(|route| *route != current).filter(is_usable).collect(),
            // Skip WebSocket routes, which usually lead to the same control plane.
            Some(Stall::Unacknowledged) => {
                candidates.filter(|route| !route.is_websocket()).filter(is_usable).collect()
            }
            // Also retry the current address, because it may reach a different replica.
            Some(Stall::Silent) => {
                candidates.filter(|route| *route != current).chain([current]).collect()
            }
        };
        self.stagger_attempts(routes.into_iter(), now_ms)
    }

    fn is_avoided(&self, route: &Route, now_ms: i64) -> bool {
        self.penalties.get(route).is_some_and(|penalty| now_ms < penalty.avoided_until_ms)
    }

    /// Schedules attempts in groups: QUIC, then WebSocket, then penalised routes. Each group gets a
    /// head start on the next.
    fn stagger_attempts<'a>(
        &self,
        routes: impl Iterator<Item = &'a Route>,
        now_ms: i64,
    ) -> Vec<Attempt> {
        let group = |route: &Route| (self.is_avoided(route, now_ms), route.is_websocket());
        let mut routes: Vec<&Route> = routes.collect();
        routes.sort_by_key(|route| group(route));

        let mut attempts = Vec::new();
        for (group_index, routes) in (0..).zip(routes.chunk_by(|a, b| group(a) == group(b))) {
            attempts.extend((0..).zip(routes).map(|(index, route): (i64, _)| {
                let offset_ms = (index * CONNECT_STAGGER_MS).min(FALLBACK_DELAY_MS);
                Attempt {
                    route: (*route).clone(),
                    delay_ms: group_index * FALLBACK_DELAY_MS + offset_ms,
                }
            }));
        }
        attempts
    }
}
