//! Interprets traceroute results from agents, and decides which traceroutes an incident needs.
//!
//! Routers rate-limit their replies and many never reply, so a silent hop is never reported as
//! packet loss.

mod plan;

pub use plan::{CONNECT_FAILURES, KnownTrace, is_by_tcp, is_connect_failure, is_needed, serves};

use hyperverge_protocol::limits::{MAX_MESSAGE_BYTES, MAX_TRACE_HOPS};
use hyperverge_protocol::wire::{self, TraceAnswer, TraceEnd};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// The outcome of a traceroute.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PathEnd {
    /// The agent hasn't responded yet.
    Pending,
    Connected,
    Refused,
    Unreachable,
    NoAnswer,
    NotTraced,
}

/// One hop in a traceroute.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Hop {
    /// The hop's address, or `None` if it didn't reply or the agent's host hides it.
    pub address: Option<IpAddr>,
    /// The round-trip time in microseconds, or `None` if the hop didn't reply.
    pub round_trip_us: Option<u64>,
}

/// The network route from an agent to an address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Path {
    /// The hops, starting with the one nearest to the agent.
    pub hops: Vec<Hop>,
    pub end: PathEnd,
    /// The reason that no traceroute was run, if the outcome is `NotTraced`.
    message: String,
}

impl Path {
    pub fn pending() -> Self {
        Self { hops: Vec::new(), end: PathEnd::Pending, message: String::new() }
    }

    pub fn not_traced(why: &str) -> Self {
        Self { hops: Vec::new(), end: PathEnd::NotTraced, message: why.to_owned() }
    }

    /// Converts an agent's response, truncating it to the size limits and dropping invalid
    /// addresses.
    pub fn from_wire(answer: &TraceAnswer) -> Self {
        let end = match answer.end() {
            TraceEnd::Connected => PathEnd::Connected,
            TraceEnd::Refused => PathEnd::Refused,
            TraceEnd::Unreachable => PathEnd::Unreachable,
            TraceEnd::NoAnswer => PathEnd::NoAnswer,
            TraceEnd::Unspecified => return Self::not_traced("the agent's answer cannot be read"),
            TraceEnd::NotTraced => {
                let message = &answer.message;
                return Self::not_traced(&message[..message.floor_char_boundary(MAX_MESSAGE_BYTES)]);
            }
        };

        let hop = |hop: &wire::Hop| Hop {
            address: hop.address.parse().ok(),
            round_trip_us: hop.round_trip_us,
        };
        let hops = answer.hops.iter().take(MAX_TRACE_HOPS.into()).map(hop).collect();
        Self { hops, end, message: String::new() }
    }

    /// Converts the path to the protobuf message that is used for storage.
    pub fn to_wire(&self) -> TraceAnswer {
        let end = match self.end {
            PathEnd::Connected => TraceEnd::Connected,
            PathEnd::Refused => TraceEnd::Refused,
            PathEnd::Unreachable => TraceEnd::Unreachable,
            PathEnd::NoAnswer => TraceEnd::NoAnswer,
            PathEnd::Pending | PathEnd::NotTraced => TraceEnd::NotTraced,
        };

        let hop = |hop: &Hop| wire::Hop {
            address: hop.address.map(|address| address.to_string()).unwrap_or_default(),
            round_trip_us: hop.round_trip_us,
        };
        let (hops, message) = (self.hops.iter().map(hop).collect(), self.message.clone());
        TraceAnswer { hops, end: end.into(), message, ..TraceAnswer::default() }
    }

    /// Returns the last router that replied, excluding the target, with its 1-based hop number.
    /// Returns `None` if the traceroute connected.
    pub fn last_router(&self) -> Option<(usize, Hop)> {
        let routers = match self.end {
            PathEnd::NoAnswer | PathEnd::Unreachable => &self.hops[..],
            PathEnd::Refused => self.hops.split_last()?.1,
            PathEnd::Pending | PathEnd::Connected | PathEnd::NotTraced => return None,
        };
        let index = routers.iter().rposition(|hop| hop.round_trip_us.is_some())?;
        Some((index + 1, routers[index]))
    }

    /// Describes the result for users, without a trailing full stop.
    pub fn summary(&self) -> String {
        let router = self.last_router().map(|(number, hop)| match hop.address {
            Some(address) => format!("{address} (hop {number})"),
            None => format!("hop {number} (address hidden)"),
        });
        let hops = self.hops.len();

        match (self.end, router) {
            (PathEnd::Pending, _) => "The agent has not answered yet".to_owned(),
            (PathEnd::NotTraced, _) => format!("Not traced: {}", self.message),
            (PathEnd::Connected, _) => format!("Connected at hop {hops}"),
            (PathEnd::Refused, None) => format!("Refused at hop {hops}"),
            (PathEnd::Refused, Some(router)) => {
                format!("Refused at hop {hops}. The last router that answered is {router}")
            }
            (PathEnd::Unreachable, Some(router)) => format!(
                "The last router that answered is {router}. It reports the target as unreachable"
            ),
            (PathEnd::NoAnswer, Some(router)) => {
                format!("The last router that answered is {router}")
            }
            (PathEnd::NoAnswer | PathEnd::Unreachable, None) => {
                "Neither the target nor a router answered".to_owned()
            }
        }
    }
}

#[cfg(test)]
mod tests;
