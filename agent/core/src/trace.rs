//! Turns the replies to the packets of a route trace into its answer.

use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::wire::{Hop, TraceAnswer, TraceEnd};
use std::net::IpAddr;

/// The reply to one connection attempt with a limited time to live.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Reply {
    pub from: IpAddr,
    pub round_trip_us: u64,
    /// `None` if the time to live ran out there, so that the path continues.
    pub end: Option<TraceEnd>,
}

/// Whether further replies cannot change the answer.
pub fn is_complete(replies: &[Option<Reply>]) -> bool {
    replies.iter().map_while(Option::as_ref).any(|reply| reply.end.is_some())
}

/// The answer without its id. `replies` has an entry for each time to live, from 1. Addresses that
/// `egress` does not allow are left out, because they describe the host's own network.
pub fn answer(replies: &[Option<Reply>], egress: &EgressPolicy) -> TraceAnswer {
    let (mut hops, mut known, mut end) = (Vec::new(), 0, TraceEnd::NoAnswer);
    let mut previous = None;
    for reply in replies {
        let Some(reply) = reply else {
            hops.push(Hop::default());
            continue;
        };
        // A router can report the expired packet first, and reject the next one.
        if reply.end.is_none() || previous != Some(reply.from) {
            let is_shown = egress.judge(reply.from).is_ok();
            let address = if is_shown { reply.from.to_string() } else { String::new() };
            hops.push(Hop { address, round_trip_us: Some(reply.round_trip_us) });
            known = hops.len();
        }
        previous = Some(reply.from);
        if let Some(reached) = reply.end {
            end = reached;
            break;
        }
    }
    hops.truncate(known);
    TraceAnswer { hops, end: end.into(), ..TraceAnswer::default() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use TraceEnd::{Connected, NoAnswer, Unreachable};

    fn reply(from: &str, end: Option<TraceEnd>) -> Option<Reply> {
        Some(Reply { from: from.parse().ok()?, round_trip_us: 7, end })
    }

    fn shown(replies: &[Option<Reply>]) -> (String, TraceEnd) {
        let answer = answer(replies, &EgressPolicy::default());
        let hops = answer.hops.iter().map(|hop| match (hop.address.as_str(), hop.round_trip_us) {
            (_, None) => "*",
            ("", _) => "hidden",
            (address, _) => address,
        });
        (hops.collect::<Vec<_>>().join(" "), answer.end())
    }

    #[test]
    fn path_ends_at_the_first_final_reply_or_the_last_router() {
        let (router, target) = (reply("1.1.1.1", None), reply("9.9.9.9", Some(Connected)));
        let rejection = reply("1.1.1.1", Some(Unreachable));
        for (replies, hops, end) in [
            (vec![router, None, target, target], "1.1.1.1 * 9.9.9.9", Connected),
            (vec![None, router, None, None], "* 1.1.1.1", NoAnswer),
            (vec![None, None], "", NoAnswer),
            (vec![router, None, rejection], "1.1.1.1", Unreachable),
            (vec![reply("10.0.0.1", None), target], "hidden 9.9.9.9", Connected),
        ] {
            assert_eq!(shown(&replies), (hops.to_owned(), end));
        }
    }

    #[test]
    fn trace_waits_for_routers_that_answer_later_than_the_target() {
        let (router, target) = (reply("1.1.1.1", None), reply("9.9.9.9", Some(Connected)));
        assert!(is_complete(&[router, target, None]));
        assert!(!is_complete(&[None, target]));
        assert!(!is_complete(&[router, router]));
    }
}
