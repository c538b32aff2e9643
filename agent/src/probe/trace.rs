//! An unprivileged TCP traceroute.
//!
//! Each hop is probed by a connection attempt with a different TTL. With `IP_RECVERR`, the kernel
//! places the router's ICMP response in that socket's error queue. Probes use the monitor's port,
//! so they pass through the same firewall rules as its checks.

use super::ProbeContext;
use super::connect::classify_connect_error;
use super::dial::elapsed_since;
use super::limits::HOP_PROBE_INTERVAL;
use super::os::{RecvBuffer, open_trace_socket};
use crate::clock;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hyperverge_agent_core::trace::{self, Reply};
use hyperverge_protocol::limits::{MAX_TRACE_HOPS, TRACEROUTE_TIMEOUT};
use hyperverge_protocol::wire::{TraceAnswer, TraceEnd};
use socket2::Socket;
use std::io;
use std::net::SocketAddr;
use std::time::Instant;
use tokio::io::Interest;
use tokio::io::unix::AsyncFd;

/// The "time exceeded" message types for ICMP and ICMPv6, respectively.
const TIME_EXCEEDED: (u8, u8) = (11, 3);

/// Traces the route to `target`. Returns an error message if the host forbids or can't run the
/// trace.
pub async fn run(context: &ProbeContext, target: SocketAddr) -> Result<TraceAnswer, String> {
    if context.0.rules.forbids_traceroutes {
        return Err("traceroute is disabled on this agent ([egress] trace)".to_owned());
    }
    let target = SocketAddr::new(target.ip().to_canonical(), target.port());
    context.0.egress.check_address(target.ip()).map_err(|violation| violation.to_string())?;
    context.check_port_allowed(target.port()).map_err(|failure| failure.message)?;
    if context.0.rules.checks_per_minute > 0 {
        context.check_rate_limit(&target.ip().to_string()).map_err(|failure| failure.message)?;
    }

    let replies = probe_hops(target).await.map_err(|error| match error.kind() {
        io::ErrorKind::Unsupported => error.to_string(),
        _ => classify_connect_error(target, &error).message,
    })?;
    Ok(trace::build_result(&replies, &context.0.egress))
}

/// Probes the hops in order, pausing briefly after each so that few probes reach the target.
async fn probe_hops(target: SocketAddr) -> io::Result<Vec<Option<Reply>>> {
    let start = clock::monotonic();
    let mut replies = Vec::<Option<Reply>>::new();
    let mut pending_replies = FuturesUnordered::new();
    while !trace::is_complete(&replies) && elapsed_since(start) < TRACEROUTE_TIMEOUT {
        let mut reply_timeout = TRACEROUTE_TIMEOUT.saturating_sub(elapsed_since(start));
        let reached_end = replies.iter().flatten().any(|reply| reply.end.is_some());
        let next_hop = u8::try_from(replies.len()).unwrap_or(u8::MAX);
        if !reached_end && next_hop < MAX_TRACE_HOPS {
            let sent_at = clock::monotonic();
            let socket = send_probe(target, next_hop + 1)?;
            pending_replies
                .push(async move { (next_hop, receive_reply(socket, target, sent_at).await) });
            replies.push(None);
            reply_timeout = HOP_PROBE_INTERVAL;
        }

        match tokio::time::timeout(reply_timeout, pending_replies.next()).await {
            Ok(Some((hop, reply))) => replies[usize::from(hop)] = reply,
            Ok(None) => break,
            Err(_) => {}
        }
    }
    Ok(replies)
}

#[expect(deprecated, reason = "a Socket keeps its one descriptor, as the unsafe successor asks")]
fn send_probe(target: SocketAddr, time_to_live: u8) -> io::Result<AsyncFd<Socket>> {
    let socket = open_trace_socket(target, time_to_live)?;
    match socket.connect(&target.into()) {
        Err(error) if error.raw_os_error() != Some(libc::EINPROGRESS) => Err(error),
        _ => AsyncFd::new(socket),
    }
}

async fn receive_reply(
    socket: AsyncFd<Socket>,
    target: SocketAddr,
    sent_at: Instant,
) -> Option<Reply> {
    let _ready = socket.ready(Interest::WRITABLE | Interest::ERROR).await.ok()?;
    let round_trip_us = u64::try_from(elapsed_since(sent_at).as_micros()).ok()?;
    let socket = socket.get_ref();
    if let Some((kind, _, from)) =
        RecvBuffer::new().receive(socket, true).ok().and_then(|datagram| datagram.error)
    {
        let time_exceeded = if target.is_ipv4() { TIME_EXCEEDED.0 } else { TIME_EXCEEDED.1 };
        let end = (kind != time_exceeded).then_some(TraceEnd::Unreachable);
        return Some(Reply { from: from?, round_trip_us, end });
    }

    let end = match socket.take_error().ok()?.map(|error| error.kind()) {
        None if socket.peer_addr().is_ok() => TraceEnd::Connected,
        Some(io::ErrorKind::ConnectionRefused) => TraceEnd::Refused,
        // Older kernels don't report which router sent the error.
        _ => return None,
    };
    Some(Reply { from: target.ip(), round_trip_us, end: Some(end) })
}
