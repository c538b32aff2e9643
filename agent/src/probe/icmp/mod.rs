//! The ICMP probe (`kind: icmp`), which measures packet loss and round-trip time to one address.
//!
//! Echo requests are sent `spacing` apart. The check ends when every request has a response, or
//! when it times out. An ICMP error counts as a response, but not as an echo reply. If a name has
//! several addresses and one doesn't reply at all, the next is tried.
//!
//! The `processing` phase is the mean round-trip time, so `latency` covers the DNS lookup and one
//! round trip, as an ordinary client would experience.
//!
//! `packet.rs` and `fault.rs` encode and decode messages, `../os/` opens sockets, and
//! `timestamps.rs` reads kernel timestamps. `shared.rs` contains the socket shared by all checks,
//! and `round.rs` tracks the requests of one check.

pub mod fault;
pub mod packet;
mod round;
mod shared;
pub(super) mod socket;
mod timestamps;

use super::deadline::{Deadline, Phase, with_deadline};
use super::dial::add_duration;
use super::failure::Failure;
use super::limits::{MAX_CONNECT_ADDRESSES, PING_FALLBACK_DELAY};
use super::order::interleave_families;
use super::os::open_ping_socket;
use super::route::Route;
use super::{CheckId, Probe, ProbeContext, ProbeOutput};
use crate::clock;
use hyperverge_agent_core::evaluator::{Evaluator, ResponseData};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::{Destination, EgressViolation, parse_endpoint};
use hyperverge_protocol::monitor::{IcmpOptions, MonitorSpec};
use hyperverge_protocol::outcome::{Observation, Reason};
use packet::Version;
use round::{PingRound, PingSummary};
pub(super) use shared::PingSocketPool;
use socket::SocketConfig;
use std::borrow::Cow;
use std::io::{self, ErrorKind};
use std::net::{IpAddr, SocketAddr};
use tokio::time::Instant;

/// A probe that pings a host.
#[derive(Debug)]
pub struct IcmpProbe {
    destination: Destination,
    route: Route,
    options: IcmpOptions,
    evaluator: Evaluator,
    timeout: Span,
}

impl Probe for IcmpProbe {
    fn is_supported() -> bool {
        check_ping_permission().is_ok()
    }

    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let invalid_spec = |message: String| Failure::unsupported(Reason::UnsupportedSpec, message);
        let endpoint = parse_endpoint(&spec.target)
            .map_err(|error| invalid_spec(format!("target {error}")))?;
        let policy_failure =
            |violation: EgressViolation| Failure::policy(Reason::PolicyAddress, &violation);
        Ok(Self {
            destination: context.0.egress.check_url_host(&endpoint.url).map_err(policy_failure)?,
            route: Route::new(&spec.network),
            options: spec.icmp.clone(),
            evaluator: Evaluator::new(spec).map_err(|error| invalid_spec(error.to_string()))?,
            timeout: spec.timeout(),
        })
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> ProbeOutput {
        with_deadline!(self.timeout, |deadline, observation| match self
            .ping(context, &mut deadline, &mut observation)
            .await
        {
            Ok(()) => self
                .evaluator
                .evaluate(&observation, &ResponseData::default(), context.0.time.unix_ms())
                .map_err(Failure::from),
            Err(failure) => Err(failure),
        })
    }
}

impl IcmpProbe {
    /// Sends all echo requests, waits for the responses and records the results.
    async fn ping(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        let addresses = self.resolve_addresses(context, deadline, observation).await?;
        let (round, all_sent) = match &*addresses {
            [address] => {
                let mut round = self.start_first_reachable(
                    context,
                    std::iter::once(*address),
                    deadline.expires_at(),
                    observation,
                )?;
                let all_sent = self.send_remaining(&mut round, deadline).await?;
                wait_for_responses(&round, deadline).await;
                (round, all_sent)
            }
            // Box the future, because few targets have more than one address.
            candidates => {
                Box::pin(self.ping_each_address(context, candidates, deadline, observation)).await?
            }
        };

        observation.address = Some(SocketAddr::new(round.address, 0));
        let summary = round.summary();
        add_duration(&mut observation.phases.processing, summary.mean_rtt);
        let result = if all_sent {
            self.evaluate_loss(&round, &summary)
        } else {
            Err(self.send_timeout_failure(observation))
        };
        observation.details_mut().icmp = Some(summary.stats);
        result
    }

    /// Pings each address in turn until one replies. Late replies from earlier addresses still
    /// count.
    async fn ping_each_address(
        &self,
        context: &ProbeContext,
        addresses: &[IpAddr],
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<(PingRound, bool), Failure> {
        let mut remaining_addresses =
            addresses.iter().copied().take(MAX_CONNECT_ADDRESSES).peekable();
        let mut unanswered_rounds: Vec<PingRound> = Vec::new();
        let (round, all_sent) = loop {
            let mut round = match (
                self.start_first_reachable(
                    context,
                    &mut remaining_addresses,
                    deadline.expires_at(),
                    observation,
                ),
                unanswered_rounds.pop(),
            ) {
                (Ok(round), previous_round) => {
                    unanswered_rounds.extend(previous_round);
                    round
                }
                // No other address is reachable, so spend the remaining time waiting for the
                // previous one.
                (Err(_), Some(previous_round)) => {
                    wait_for_responses(&previous_round, deadline).await;
                    break (previous_round, true);
                }
                (Err(failure), None) => return Err(failure),
            };

            let all_sent = self.send_remaining(&mut round, deadline).await?;
            let can_try_next =
                remaining_addresses.peek().is_some() && self.has_time_for_next_address(deadline);
            if can_try_next {
                // Ignore a timeout, because the reply count is checked below.
                let _result =
                    tokio::time::timeout(PING_FALLBACK_DELAY, round.wait_until_complete()).await;
            }
            if !can_try_next || round.summary().stats.received > 0 {
                wait_for_responses(&round, deadline).await;
                break (round, all_sent);
            }
            unanswered_rounds.push(round);
        };

        let has_reply = |round: &PingRound| round.summary().stats.received > 0;
        let late_responder =
            unanswered_rounds.into_iter().find(has_reply).filter(|_| !has_reply(&round));
        Ok(late_responder.map_or((round, all_sent), |late_round| (late_round, true)))
    }

    /// Returns `true` if there is time to wait for the current address and then send all requests
    /// to the next.
    fn has_time_for_next_address(&self, deadline: &Deadline<'_>) -> bool {
        let send_duration = self.options.spacing.0 * u32::from(self.options.packets);
        deadline.remaining(clock::monotonic()) >= send_duration + PING_FALLBACK_DELAY
    }

    /// Returns the addresses allowed by the egress policy, in the order to try them.
    async fn resolve_addresses(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<Cow<'_, [IpAddr]>, Failure> {
        let resolved =
            self.route.resolve(context, &self.destination, deadline, observation).await?;
        // Most targets are a single IPv4 address, which needs no conversion.
        if let [IpAddr::V4(_)] = *resolved {
            return Ok(resolved);
        }
        let addresses: Vec<IpAddr> = resolved.iter().map(IpAddr::to_canonical).collect();
        Ok(interleave_families(&addresses).collect::<Vec<_>>().into())
    }

    /// Starts pinging the first address that is reachable from this host.
    fn start_first_reachable(
        &self,
        context: &ProbeContext,
        addresses: impl Iterator<Item = IpAddr>,
        deadline: std::time::Instant,
        observation: &mut Observation,
    ) -> Result<PingRound, Failure> {
        let mut first_failure = None;
        for address in addresses {
            observation.address = Some(SocketAddr::new(address, 0));
            match self.start_round(context, address, deadline) {
                Ok(round) => return Ok(round),
                Err(failure) if failure.reason == Reason::UnsupportedFamily => {
                    first_failure.get_or_insert(failure);
                }
                Err(failure) => return Err(failure),
            }
        }

        let no_address = || Failure::target(Reason::DnsNoAddress, "the target has no IP address");
        Err(first_failure.unwrap_or_else(no_address))
    }

    fn start_round(
        &self,
        context: &ProbeContext,
        address: IpAddr,
        deadline: std::time::Instant,
    ) -> Result<PingRound, Failure> {
        let config = SocketConfig {
            version: Version::for_address(address),
            ttl: self.options.ttl,
            dont_fragment: self.options.dont_fragment,
        };
        let socket = context.0.icmp_sockets.get(config).map_err(|error| socket_failure(&error))?;
        let mut round =
            PingRound::new(socket, address, self.options.packets, self.options.size, deadline);
        round.send().map_err(|error| send_failure(address, &error))?;
        Ok(round)
    }

    /// Sends the remaining requests, `spacing` apart. Returns `false` if the deadline passes first.
    async fn send_remaining(
        &self,
        round: &mut PingRound,
        deadline: &mut Deadline<'_>,
    ) -> Result<bool, Failure> {
        let start = clock::monotonic();
        for index in 1..u32::from(self.options.packets) {
            let send_at = Instant::from_std(start + self.options.spacing.0 * index);
            if deadline
                .run_phase(Phase::Processing, tokio::time::sleep_until(send_at))
                .await
                .is_err()
            {
                return Ok(false);
            }
            round.send().map_err(|error| send_failure(round.address, &error))?;
        }
        Ok(true)
    }

    /// Returns an error if there were no replies, or if the agent's host may have caused packet
    /// loss.
    fn evaluate_loss(&self, round: &PingRound, summary: &PingSummary) -> Result<(), Failure> {
        let stats = &summary.stats;
        if stats.received < stats.sent && round.has_overflowed() {
            let message = "the agent dropped ping replies because its receive buffer was full";
            return Err(Failure::unsupported(Reason::AgentFault, message));
        }
        if stats.received < stats.sent && round.is_broken() {
            let message = "the agent's ICMP socket stopped receiving replies";
            return Err(Failure::unsupported(Reason::AgentFault, message));
        }
        if stats.received > 0 {
            return Ok(());
        }

        let address = round.address;
        if let Some((error, sender)) = summary.last_error {
            let sender = sender.map_or_else(|| "a router".to_owned(), |sender| sender.to_string());
            let message = format!("{address} is unreachable: {sender} reported that {error}");
            return Err(Failure::target(Reason::IcmpUnreachable, message));
        }
        let message = match stats.sent {
            1 => format!("{address} did not reply to ping within {}", self.timeout),
            sent => {
                format!("{address} did not reply to any of {sent} pings within {}", self.timeout)
            }
        };
        Err(Failure::target(Reason::IcmpNoReply, message))
    }

    /// Returns the failure for a check that timed out before sending all its requests. Monitor
    /// validation guarantees enough time unless the DNS lookup is slow.
    fn send_timeout_failure(&self, observation: &Observation) -> Failure {
        let send_duration = self.options.spacing.0 * u32::from(self.options.packets);
        let resolve_time = observation.phases.resolve.unwrap_or_default();
        if resolve_time + send_duration > self.timeout.0 {
            let message = format!(
                "DNS lookup took {} ms, leaving too little of the {} timeout to send all pings",
                resolve_time.as_millis(),
                self.timeout
            );
            return Failure::target(Reason::TimeoutResolve, message).before_target();
        }
        let message = "the agent's host was too busy to send all pings in time";
        Failure::unsupported(Reason::AgentFault, message)
    }
}

/// Waits for responses to the outstanding echo requests, up to the deadline.
async fn wait_for_responses(round: &PingRound, deadline: &mut Deadline<'_>) {
    if deadline.run_phase(Phase::Processing, round.wait_until_complete()).await.is_err() {
        round.drain_socket();
    }
}

/// The privilege that allows this process to ping.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PingPermission {
    /// The process's group is in `net.ipv4.ping_group_range`.
    PingSockets,
    /// The process has `CAP_NET_RAW`.
    RawSockets,
}

/// Checks whether this process can ping over IPv4 or IPv6. If it can't, returns the failure that
/// every ICMP check would report.
pub fn check_ping_permission() -> Result<PingPermission, Failure> {
    let try_open_socket = |version| {
        let config = SocketConfig { version, ttl: None, dont_fragment: false };
        open_ping_socket(config, 0).map(|(_, is_raw)| {
            if is_raw { PingPermission::RawSockets } else { PingPermission::PingSockets }
        })
    };
    try_open_socket(Version::V4)
        .or_else(|error| try_open_socket(Version::V6).map_err(|_| error))
        .map_err(|error| socket_failure(&error))
}

fn socket_failure(error: &io::Error) -> Failure {
    if error.kind() == ErrorKind::Unsupported {
        return Failure::unsupported(Reason::UnsupportedSpec, error.to_string());
    }
    if error.kind() == ErrorKind::PermissionDenied {
        let message = "the agent lacks permission to send pings; add its group to \
             net.ipv4.ping_group_range or grant it CAP_NET_RAW";
        return Failure::unsupported(Reason::UnsupportedPermission, message);
    }
    Failure::from_local_error(error).unwrap_or_else(|| {
        let message = format!("the agent cannot open an ICMP socket: {error}");
        Failure::unsupported(Reason::AgentFault, message)
    })
}

/// Returns the failure for a request that couldn't be sent, attributed to the agent rather than the
/// target.
fn send_failure(address: IpAddr, error: &io::Error) -> Failure {
    let unsupported = |reason, description: &str| {
        Failure::unsupported(reason, format!("the agent's host {description} {address}"))
    };
    match error.kind() {
        ErrorKind::NetworkUnreachable | ErrorKind::HostUnreachable => {
            unsupported(Reason::UnsupportedFamily, "has no route to")
        }
        // The host has no local address in the target's address family.
        ErrorKind::AddrNotAvailable => {
            unsupported(Reason::UnsupportedFamily, "has no source address for reaching")
        }
        ErrorKind::WouldBlock => unsupported(Reason::AgentFault, "is too busy to send to"),
        _ if error.raw_os_error() == Some(libc::EMSGSIZE) => {
            unsupported(Reason::UnsupportedSpec, "cannot send packets of this size to")
        }
        _ => Failure::from_local_error(error)
            .unwrap_or_else(|| unsupported(Reason::AgentFault, "could not send to")),
    }
}
