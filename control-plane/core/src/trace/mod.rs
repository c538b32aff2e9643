//! Route traces: what an agent's answer means, and which traces an incident needs.
//!
//! Routers limit their answers, and many give none. So a hop without an answer is never called loss.

mod plan;

pub use plan::{CONNECT_FAILURES, KnownTrace, is_by_tcp, is_connect_failure, is_needed, serves};

use hyperverge_protocol::limits::{MESSAGE_BYTES, TRACE_HOPS};
use hyperverge_protocol::wire::{self, TraceAnswer, TraceEnd};
use serde::{Deserialize, Serialize};
use std::net::IpAddr;

/// How a trace ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PathEnd {
    /// The agent has not answered yet.
    Pending,
    Connected,
    Refused,
    Unreachable,
    NoAnswer,
    NotTraced,
}

/// A step on the route.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Hop {
    /// `None` if it did not answer, or if the agent's host hides it.
    pub address: Option<IpAddr>,
    /// `None` if it did not answer.
    pub round_trip_us: Option<u64>,
}

/// The route from an agent to an address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Path {
    /// The nearest first.
    pub hops: Vec<Hop>,
    pub end: PathEnd,
    /// Why it was not traced.
    message: String,
}

impl Path {
    pub fn pending() -> Self {
        Self { hops: Vec::new(), end: PathEnd::Pending, message: String::new() }
    }

    pub fn not_traced(why: &str) -> Self {
        Self { hops: Vec::new(), end: PathEnd::NotTraced, message: why.to_owned() }
    }

    /// Reads an agent's answer, and leaves out what exceeds the limits or is no address.
    pub fn from_wire(answer: &TraceAnswer) -> Self {
        let end = match answer.end() {
            TraceEnd::Connected => PathEnd::Connected,
            TraceEnd::Refused => PathEnd::Refused,
            TraceEnd::Unreachable => PathEnd::Unreachable,
            TraceEnd::NoAnswer => PathEnd::NoAnswer,
            TraceEnd::Unspecified => return Self::not_traced("the agent's answer cannot be read"),
            TraceEnd::NotTraced => {
                let message = &answer.message;
                return Self::not_traced(&message[..message.floor_char_boundary(MESSAGE_BYTES)]);
            }
        };
        let hop = |hop: &wire::Hop| Hop {
            address: hop.address.parse().ok(),
            round_trip_us: hop.round_trip_us,
        };
        let hops = answer.hops.iter().take(TRACE_HOPS.into()).map(hop).collect();
        Self { hops, end, message: String::new() }
    }

    /// The form in which it is stored.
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

    /// The last hop that answered and is not the target, with its number from 1. `None` if the
    /// trace connected.
    pub fn last_router(&self) -> Option<(usize, Hop)> {
        let routers = match self.end {
            PathEnd::NoAnswer | PathEnd::Unreachable => &self.hops[..],
            PathEnd::Refused => self.hops.split_last()?.1,
            PathEnd::Pending | PathEnd::Connected | PathEnd::NotTraced => return None,
        };
        let index = routers.iter().rposition(|hop| hop.round_trip_us.is_some())?;
        Some((index + 1, routers[index]))
    }

    /// The result in words, without a full stop.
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
