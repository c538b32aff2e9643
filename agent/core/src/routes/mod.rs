//! Chooses a route to the control plane, and decides when to fail over.
//!
//! Each agent ranks the QUIC addresses differently, which spreads a fleet across the gateways.
//! WebSocket is the last resort. The current session stays open during failover, and only ends once
//! another route has responded.

mod progress;
#[cfg(test)]
mod tests;

pub use progress::{Progress, Stall};

use crate::limits::{
    ATTEMPTS_APART_MS, AVOID_MS, AVOID_UNACKNOWLEDGED_MS, FALL_BACK_AFTER_MS, RETURN_EVERY_MS,
    ROUTE_STABLE_MS, SEARCH_EVERY_MS,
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
    pub fn of(address: &str) -> Self {
        match address.contains("://") {
            true => Self::WebSocket(address.to_owned()),
            false => Self::Quic(address.to_owned()),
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
    pub after_ms: i64,
}

/// Backoff state for a route whose sessions have stalled.
#[derive(Debug, Clone, Copy, Default)]
struct Trouble {
    /// Number of consecutive short sessions that ended in a stall.
    strikes: u32,
    avoided_until_ms: i64,
}

/// The agent's known routes to the control plane. All times are from the boot clock.
#[derive(Debug, Default)]
pub struct Routes {
    /// Routes in order of preference.
    preferred: Vec<Route>,
    troubles: BTreeMap<Route, Trouble>,
    connected_ms: i64,
    /// When this session last searched for another route, and the stall that prompted the search,
    /// if any.
    searched: (i64, Option<Stall>),
}

/// Returns the sort key of `address` for this agent, using rendezvous hashing.
pub fn rank(agent_id: &[u8], address: &str) -> [u8; 32] {
    Sha256::new().chain_update(agent_id).chain_update(address).finalize().into()
}

impl Routes {
    /// Replaces the known routes. Within each transport, `fallbacks` are ranked last, in the given
    /// order.
    pub fn replace(&mut self, agent_id: &[u8], advertised: Vec<Route>, fallbacks: Vec<Route>) {
        let mut all = advertised;
        all.sort_by_key(|route| rank(agent_id, route.address()));
        all.dedup();
        for fallback in fallbacks {
            if !all.contains(&fallback) {
                all.push(fallback);
            }
        }

        all.sort_by_key(Route::is_websocket);
        self.troubles.retain(|route, _| all.contains(route));
        self.preferred = all;
    }

    /// Returns all routes in order of preference.
    pub fn all(&self) -> &[Route] {
        &self.preferred
    }

    /// Returns the connection attempts to make when there is no session.
    pub fn attempts(&self, now_ms: i64) -> Vec<Attempt> {
        self.staggered(self.preferred.iter(), now_ms)
    }

    /// Records the start of a session.
    pub fn handle_connected(&mut self, now_ms: i64) {
        self.connected_ms = now_ms;
        self.searched = (now_ms, None);
    }

    /// Deprioritises `route` after its session stalled. The penalty doubles with each consecutive
    /// short session.
    pub fn handle_stalled(&mut self, route: &Route, stall: Stall, now_ms: i64) {
        let trouble = self.troubles.entry(route.clone()).or_default();
        if now_ms - self.connected_ms >= ROUTE_STABLE_MS {
            trouble.strikes = 0;
        }
        let first = if stall == Stall::Silent { AVOID_MS.0 } else { AVOID_UNACKNOWLEDGED_MS };
        trouble.avoided_until_ms = now_ms + (first << trouble.strikes.min(16)).min(AVOID_MS.1);
        trouble.strikes = trouble.strikes.saturating_add(1);
    }

    /// Returns the alternative routes to try while connected through `current`, or an empty list if
    /// no search is due.
    pub fn search(&mut self, current: &Route, stall: Option<Stall>, now_ms: i64) -> Vec<Attempt> {
        let (last_ms, last_stall) = self.searched;
        let every = if stall.is_some() { SEARCH_EVERY_MS } else { RETURN_EVERY_MS };
        if now_ms - last_ms < every && (stall.is_none() || stall == last_stall) {
            return Vec::new();
        }

        self.searched = (now_ms, stall);
        let all = self.preferred.iter();
        let is_usable = |route: &&Route| !self.is_avoided(route, now_ms);
        let routes: Vec<&Route> = match stall {
            None => all.take_while(|route| *route != current).filter(is_usable).collect(),
            // Skip WebSocket routes, which usually lead to the same control plane.
            Some(Stall::Unacknowledged) => {
                all.filter(|route| !route.is_websocket()).filter(is_usable).collect()
            }
            // Also retry the current address, because it may reach a different replica.
            Some(Stall::Silent) => all.filter(|route| *route != current).chain([current]).collect(),
        };
        self.staggered(routes.into_iter(), now_ms)
    }

    fn is_avoided(&self, route: &Route, now_ms: i64) -> bool {
        self.troubles.get(route).is_some_and(|trouble| now_ms < trouble.avoided_until_ms)
    }

    /// Schedules attempts in groups: QUIC, then WebSocket, then penalised routes. Each group gets a
    /// head start on the next.
    fn staggered<'a>(&self, routes: impl Iterator<Item = &'a Route>, now_ms: i64) -> Vec<Attempt> {
        let group = |route: &Route| (self.is_avoided(route, now_ms), route.is_websocket());
        let mut routes: Vec<&Route> = routes.collect();
        routes.sort_by_key(|route| group(route));

        let mut attempts = Vec::new();
        for (number, routes) in (0..).zip(routes.chunk_by(|a, b| group(a) == group(b))) {
            attempts.extend((0..).zip(routes).map(|(place, route): (i64, _)| {
                let within = (place * ATTEMPTS_APART_MS).min(FALL_BACK_AFTER_MS);
                Attempt { route: (*route).clone(), after_ms: number * FALL_BACK_AFTER_MS + within }
            }));
        }
        attempts
    }
}
