//! The ICMP probe (`kind: icmp`), which measures packet loss and round-trip time to one address.
//!
//! Echo requests are sent `spacing` apart. The check ends when every request has a response, or
//! when it times out. An ICMP error counts as a response, but not as an echo reply. If a name has
//! several addresses and one doesn't reply at all, the next is tried.
//!
//! The `processing` phase is the mean round-trip time, so `latency` covers the DNS lookup and one
//! round trip, as an ordinary client would experience.
//!
//! `packet.rs` and `fault.rs` encode and decode messages, `socket.rs` opens sockets, and
//! `timestamps.rs` reads kernel timestamps. `shared.rs` contains the socket shared by all checks,
//! and `round.rs` tracks the requests of one check.

pub mod fault;
pub mod packet;
mod round;
mod shared;
pub(super) mod socket;
mod stamps;

use super::deadline::{Deadline, Phase, timed};
use super::dial::add;
use super::failure::Failure;
use super::limits::{CONNECT_ADDRESSES, PING_PATIENCE};
use super::order::in_order;
use super::route::Route;
use super::{CheckId, Ended, Probe, ProbeContext};
use crate::clock;
use hyperverge_agent_core::judge::{ResponseData, Evaluator};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::{EgressViolation, Destination, parse_endpoint};
use hyperverge_protocol::monitor::{IcmpOptions, MonitorSpec};
use hyperverge_protocol::outcome::{Observation, Reason};
use packet::Version;
use round::{Round, Summary};
pub(super) use shared::Sockets;
use socket::Flavour;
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
    judge: Evaluator,
    timeout: Span,
}

impl Probe for IcmpProbe {
    fn is_able() -> bool {
        right_to_ping().is_ok()
    }

    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let refuse = |rule: String| Failure::unsupported(Reason::UnsupportedSpec, rule);
        let endpoint =
            parse_endpoint(&spec.target).map_err(|rule| refuse(format!("target {rule}")))?;
        let policy = |rule: EgressViolation| Failure::policy(Reason::PolicyAddress, &rule);
        Ok(Self {
            destination: context.0.egress.check_url_host(&endpoint.url).map_err(policy)?,
            route: Route::new(&spec.network),
            options: spec.icmp.clone(),
            judge: Evaluator::new(spec).map_err(|problem| refuse(problem.to_string()))?,
            timeout: spec.timeout(),
        })
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> Ended {
        timed!(self.timeout, |deadline, seen| match self
            .ping(context, &mut deadline, &mut seen)
            .await
        {
            Ok(()) => self
                .judge
                .evaluate(&seen, &ResponseData::default(), context.0.time.unix_ms())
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
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let addresses = self.addresses(context, deadline, seen).await?;
        let (round, all_sent) = match &*addresses {
            [only] => {
                let mut round =
                    self.first(context, std::iter::once(*only), deadline.end(), seen)?;
                let all_sent = self.others(&mut round, deadline).await?;
                hear_out(&round, deadline).await;
                (round, all_sent)
            }
            // Box the future, because few targets have more than one address.
            several => Box::pin(self.any(context, several, deadline, seen)).await?,
        };

        seen.address = Some(SocketAddr::new(round.to, 0));
        let summary = round.summary();
        add(&mut seen.phases.processing, summary.mean);
        let judged = if all_sent { self.loss(&round, &summary) } else { Err(self.unsent(seen)) };
        seen.details_mut().icmp = Some(summary.facts);
        judged
    }

    /// Pings each address in turn until one replies. Late replies from earlier addresses still
    /// count.
    async fn any(
        &self,
        context: &ProbeContext,
        addresses: &[IpAddr],
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(Round, bool), Failure> {
        let mut left = addresses.iter().copied().take(CONNECT_ADDRESSES).peekable();
        let mut silent: Vec<Round> = Vec::new();
        let (round, all_sent) = loop {
            let mut round =
                match (self.first(context, &mut left, deadline.end(), seen), silent.pop()) {
                    (Ok(round), earlier) => {
                        silent.extend(earlier);
                        round
                    }
                    // No other address is reachable, so spend the remaining time waiting for the
                    // previous one.
                    (Err(_), Some(earlier)) => {
                        hear_out(&earlier, deadline).await;
                        break (earlier, true);
                    }
                    (Err(failure), None) => return Err(failure),
                };

            let all_sent = self.others(&mut round, deadline).await?;
            let another = left.peek().is_some() && self.has_time(deadline);
            if another {
                // Ignore a timeout, because the reply count is checked below.
                let _over = tokio::time::timeout(PING_PATIENCE, round.complete()).await;
            }
            if !another || round.summary().facts.received > 0 {
                hear_out(&round, deadline).await;
                break (round, all_sent);
            }
            silent.push(round);
        };

        let replied = |round: &Round| round.summary().facts.received > 0;
        let late = silent.into_iter().find(replied).filter(|_| !replied(&round));
        Ok(late.map_or((round, all_sent), |late| (late, true)))
    }

    /// Returns `true` if there is time to wait for the current address and then send all requests
    /// to the next.
    fn has_time(&self, deadline: &Deadline<'_>) -> bool {
        let needed = self.options.spacing.0 * u32::from(self.options.packets);
        deadline.remaining(clock::monotonic()) >= needed + PING_PATIENCE
    }

    /// Returns the addresses allowed by the egress policy, in the order to try them.
    async fn addresses(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<Cow<'_, [IpAddr]>, Failure> {
        let found = self.route.addresses(context, &self.destination, deadline, seen).await?;
        // Most targets are a single IPv4 address, which needs no conversion.
        if let [IpAddr::V4(_)] = *found {
            return Ok(found);
        }
        let addresses: Vec<IpAddr> = found.iter().map(IpAddr::to_canonical).collect();
        Ok(in_order(&addresses).collect::<Vec<_>>().into())
    }

    /// Starts a round with the first address that is reachable from this host.
    fn first(
        &self,
        context: &ProbeContext,
        addresses: impl Iterator<Item = IpAddr>,
        end: std::time::Instant,
        seen: &mut Observation,
    ) -> Result<Round, Failure> {
        let mut refused = None;
        for to in addresses {
            seen.address = Some(SocketAddr::new(to, 0));
            match self.begin(context, to, end) {
                Ok(round) => return Ok(round),
                Err(failure) if failure.reason == Reason::UnsupportedFamily => {
                    refused.get_or_insert(failure);
                }
                Err(failure) => return Err(failure),
            }
        }

        let none = || Failure::target(Reason::DnsNoAddress, "the target has no address");
        Err(refused.unwrap_or_else(none))
    }

    fn begin(
        &self,
        context: &ProbeContext,
        to: IpAddr,
        end: std::time::Instant,
    ) -> Result<Round, Failure> {
        let flavour = Flavour {
            version: Version::of(to),
            ttl: self.options.ttl,
            dont_fragment: self.options.dont_fragment,
        };
        let socket = context.0.pings.get(flavour).map_err(|error| no_socket(&error))?;
        let mut round = Round::new(socket, to, self.options.packets, self.options.size, end);
        round.send().map_err(|error| not_sent(to, &error))?;
        Ok(round)
    }

    /// Sends the remaining requests, `spacing` apart. Returns `false` if the deadline passes first.
    async fn others(
        &self,
        round: &mut Round,
        deadline: &mut Deadline<'_>,
    ) -> Result<bool, Failure> {
        let first = clock::monotonic();
        for number in 1..u32::from(self.options.packets) {
            let due = Instant::from_std(first + self.options.spacing.0 * number);
            if deadline.within(Phase::Processing, tokio::time::sleep_until(due)).await.is_err() {
                return Ok(false);
            }
            round.send().map_err(|error| not_sent(round.to, &error))?;
        }
        Ok(true)
    }

    /// Returns an error if there were no replies, or if the agent's host may have caused packet
    /// loss.
    fn loss(&self, round: &Round, summary: &Summary) -> Result<(), Failure> {
        let facts = &summary.facts;
        if facts.received < facts.sent && round.overflowed() {
            let message = "the agent's host had no room for all replies";
            return Err(Failure::unsupported(Reason::AgentFault, message));
        }
        if facts.received < facts.sent && round.is_broken() {
            let message = "the agent's host stopped handing over replies";
            return Err(Failure::unsupported(Reason::AgentFault, message));
        }
        if facts.received > 0 {
            return Ok(());
        }

        let to = round.to;
        if let Some((fault, by)) = summary.fault {
            let by = by.map_or_else(|| "a router".to_owned(), |by| by.to_string());
            let message = format!("{to} was not reached: {by} says that {fault}");
            return Err(Failure::target(Reason::IcmpUnreachable, message));
        }
        let message = match facts.sent {
            1 => format!("{to} did not answer an echo request within {}", self.timeout),
            sent => format!("{to} answered none of {sent} echo requests within {}", self.timeout),
        };
        Err(Failure::target(Reason::IcmpNoReply, message))
    }

    /// Returns the failure for a check that timed out before sending all its requests. Monitor
    /// validation guarantees enough time unless the DNS lookup is slow.
    fn unsent(&self, seen: &Observation) -> Failure {
        let needed = self.options.spacing.0 * u32::from(self.options.packets);
        let looking_up = seen.phases.resolve.unwrap_or_default();
        if looking_up + needed > self.timeout.0 {
            let message = format!(
                "resolving the name took {} ms, which left too little of {} for all echo requests",
                looking_up.as_millis(),
                self.timeout
            );
            return Failure::target(Reason::TimeoutResolve, message).before_target();
        }
        let message = "the agent's host was too busy to send all echo requests in time";
        Failure::unsupported(Reason::AgentFault, message)
    }
}

/// Waits until the deadline for a round's outstanding responses.
async fn hear_out(round: &Round, deadline: &mut Deadline<'_>) {
    if deadline.within(Phase::Processing, round.complete()).await.is_err() {
        round.look();
    }
}

/// The privilege that allows this process to ping.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Right {
    /// The process's group is in `net.ipv4.ping_group_range`.
    PingSockets,
    /// The process has `CAP_NET_RAW`.
    RawSockets,
}

/// Checks whether this process can ping over IPv4 or IPv6. If it can't, returns the failure that
/// every ICMP check would report.
pub fn right_to_ping() -> Result<Right, Failure> {
    let open = |version| {
        let flavour = Flavour { version, ttl: None, dont_fragment: false };
        socket::open(flavour, 0)
            .map(|(_, raw)| if raw { Right::RawSockets } else { Right::PingSockets })
    };
    open(Version::V4)
        .or_else(|error| open(Version::V6).map_err(|_| error))
        .map_err(|error| no_socket(&error))
}

fn no_socket(error: &io::Error) -> Failure {
    if error.kind() == ErrorKind::PermissionDenied {
        let message = "the agent may not ping: its group is not within net.ipv4.ping_group_range, and it has no CAP_NET_RAW";
        return Failure::unsupported(Reason::UnsupportedPermission, message);
    }
    Failure::of_this_host(error).unwrap_or_else(|| {
        let message = format!("the agent's host opens no socket for pings: {error}");
        Failure::unsupported(Reason::AgentFault, message)
    })
}

/// Returns the failure for a request that couldn't be sent, attributed to the agent rather than the
/// target.
fn not_sent(to: IpAddr, error: &io::Error) -> Failure {
    let unsupported =
        |reason, what: &str| Failure::unsupported(reason, format!("the agent's host {what} {to}"));
    match error.kind() {
        ErrorKind::NetworkUnreachable | ErrorKind::HostUnreachable => {
            unsupported(Reason::UnsupportedFamily, "has no route to")
        }
        // The host has no local address in the target's address family.
        ErrorKind::AddrNotAvailable => {
            unsupported(Reason::UnsupportedFamily, "has no address to reach")
        }
        ErrorKind::WouldBlock => unsupported(Reason::AgentFault, "is too busy to send to"),
        _ if error.raw_os_error() == Some(libc::EMSGSIZE) => {
            unsupported(Reason::UnsupportedSpec, "cannot send packets of this size to")
        }
        _ => Failure::of_this_host(error)
            .unwrap_or_else(|| unsupported(Reason::AgentFault, "could not send to")),
    }
}
