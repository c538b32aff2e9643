//! Builds a traceroute result from the replies to its probe packets.

use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::wire::{Hop, TraceAnswer, TraceEnd};
use std::net::IpAddr;

/// The reply to one TTL-limited connection attempt.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reply {
    pub from: IpAddr,
    pub round_trip_us: u64,
    /// How the route ended, or `None` if the TTL expired at an intermediate hop.
    pub end: Option<TraceEnd>,
}

/// Returns `true` if further replies cannot change the result.
pub fn is_complete(replies: &[Option<Reply>]) -> bool {
    replies.iter().map_while(Option::as_ref).any(|reply| reply.end.is_some())
}

/// Builds the traceroute result, leaving its ID unset. `replies` has one entry per TTL, starting at
/// 1.
///
/// Addresses that `egress` doesn't allow are hidden, because they would reveal the host's internal
/// network.
pub fn build_result(replies: &[Option<Reply>], egress: &EgressPolicy) -> TraceAnswer {
    let mut hops = Vec::new();
    let mut last_responding_hop = 0;
    let mut end = TraceEnd::NoAnswer;
    let mut previous_address = None;
    for reply in replies {
        let Some(reply) = reply else {
            hops.push(Hop::default());
            continue;
        };
        // Avoid listing a router twice if it reports TTL expiry for one packet and rejects the
        // next.
        if reply.end.is_none() || previous_address != Some(reply.from) {
            let is_allowed = egress.check_address(reply.from).is_ok();
            let address = if is_allowed { reply.from.to_string() } else { String::new() };
            hops.push(Hop { address, round_trip_us: Some(reply.round_trip_us) });
            last_responding_hop = hops.len();
        }
        previous_address = Some(reply.from);
        if let Some(trace_end) = reply.end {
            end = trace_end;
            break;
        }
    }
    hops.truncate(last_responding_hop);
    TraceAnswer { hops, end: end.into(), ..TraceAnswer::default() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use TraceEnd::{Connected, NoAnswer, Unreachable};

    fn reply(from: &str, end: Option<TraceEnd>) -> Option<Reply> {
        Some(Reply { from: from.parse().ok()?, round_trip_us: 7, end })
    }

    fn format_trace(replies: &[Option<Reply>]) -> (String, TraceEnd) {
        let result = build_result(replies, &EgressPolicy::default());
        let hops = result.hops.iter().map(|hop| match (hop.address.as_str(), hop.round_trip_us) {
            (_, None) => "*",
            ("", _) => "hidden",
            (address, _) => address,
        });
        (hops.collect::<Vec<_>>().join(" "), result.end())
    }

    #[test]
    fn traceroute_ends_at_destination_or_last_responding_router() {
        let router = reply("1.1.1.1", None);
        let target = reply("9.9.9.9", Some(Connected));
        let rejection = reply("1.1.1.1", Some(Unreachable));
        for (replies, hops, end) in [
            (vec![router, None, target, target], "1.1.1.1 * 9.9.9.9", Connected),
            (vec![None, router, None, None], "* 1.1.1.1", NoAnswer),
            (vec![None, None], "", NoAnswer),
            (vec![router, None, rejection], "1.1.1.1", Unreachable),
            (vec![reply("10.0.0.1", None), target], "hidden 9.9.9.9", Connected),
        ] {
            assert_eq!(format_trace(&replies), (hops.to_owned(), end));
        }
    }

    #[test]
    fn traceroute_is_incomplete_until_earlier_hops_reply() {
        let router = reply("1.1.1.1", None);
        let target = reply("9.9.9.9", Some(Connected));
        assert!(is_complete(&[router, target, None]));
        assert!(!is_complete(&[None, target]));
        assert!(!is_complete(&[router, router]));
    }
}
