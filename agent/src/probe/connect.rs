//! Opens a TCP connection to one of a target's addresses.
//!
//! `order.rs` determines the order of the attempts, and `race.rs` runs them.

use super::arrival::ask_for_stamps;
use super::deadline::{Deadline, Phase};
use super::failure::Failure;
use super::handshake;
use super::limits::CONNECT_ADDRESSES;
use super::order::in_order;
use super::race::{Lost, Race};
use super::wire::Wire;
use crate::clock;
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::outcome::{FailedAddress, Outcome, Reason};
use rustix::io::Errno;
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant};
use tokio::net::{TcpSocket, TcpStream};

/// The lowest port that the kernel may pick as an ephemeral port.
const UNPRIVILEGED_PORTS: u16 = 1_024;

/// An established connection.
#[derive(Debug)]
pub struct Connected {
    pub wire: Wire,
    pub address: SocketAddr,
    /// Time spent on earlier addresses, plus the SYN to SYN-ACK time of this connection.
    pub took: Duration,
    /// The addresses that failed before this connection succeeded.
    pub failed: Vec<FailedAddress>,
}

/// A connection failure, and the last address that was tried.
#[derive(Debug)]
pub struct ConnectFailure {
    pub failure: Failure,
    pub address: Option<SocketAddr>,
}

impl ConnectFailure {
    pub(super) fn no_address() -> Self {
        let failure = Failure::target(Reason::DnsNoAddress, "the name has no address");
        Self { failure, address: None }
    }
}

/// Checks every address against the egress policy, then connects to the first that responds.
pub async fn connect(
    egress: &EgressPolicy,
    addresses: &[IpAddr],
    port: u16,
    deadline: &mut Deadline<'_>,
) -> Result<Connected, ConnectFailure> {
    if let Err(rule) = egress.check_addresses(addresses) {
        let failure = Failure::policy(Reason::PolicyAddress, &rule);
        return Err(ConnectFailure { failure, address: None });
    }

    let began = clock::monotonic();
    if let [only] = addresses {
        let address = SocketAddr::new(*only, port);
        return match deadline.within(Phase::Connect, attempt(address)).await {
            Ok(Ok(dialled)) => dialled.judge_peer(egress, began),
            Ok(Err(failure)) | Err(failure) => {
                Err(ConnectFailure { failure, address: Some(address) })
            }
        };
    }

    let order = in_order(addresses).take(CONNECT_ADDRESSES);
    let order = order.map(|address| SocketAddr::new(address, port));
    let dial = async |address| attempt(address).await.map_err(Lost::Next);
    let mut race = Race::default();
    match deadline.within(Phase::Connect, race.run(order, dial)).await {
        Ok(dialled) => Ok(Connected { failed: race.failed, ..dialled?.judge_peer(egress, began)? }),
        Err(struck) => Err(race.end(struck)),
    }
}

/// Connects to a single address that has already passed the egress policy.
pub(super) async fn connect_judged(
    address: SocketAddr,
    deadline: &mut Deadline<'_>,
) -> Result<Connected, Failure> {
    let Dialled { stream, address, took, .. } =
        deadline.within(Phase::Connect, attempt(address)).await??;
    Ok(Connected { wire: Wire::new(stream), address, took, failed: Vec::new() })
}

/// A connection whose peer address has not been checked against the egress policy yet.
struct Dialled {
    stream: TcpStream,
    /// The address that was dialled.
    address: SocketAddr,
    began: Instant,
    /// The time from SYN to SYN-ACK.
    took: Duration,
}

async fn attempt(address: SocketAddr) -> Result<Dialled, Failure> {
    let ours = |error: io::Error| judge_error(address, &error);
    let socket = match address {
        SocketAddr::V4(_) => TcpSocket::new_v4(),
        SocketAddr::V6(_) => TcpSocket::new_v6(),
    };
    let socket = socket.map_err(ours)?;
    ask_for_stamps(&socket);

    let began = clock::monotonic();
    let dialled = socket.connect(address).await;
    let noticed = clock::monotonic().saturating_duration_since(began);
    let stream = dialled.map_err(ours)?;
    if reached_itself(&stream, address) {
        return Err(ours(Errno::CONNREFUSED.into()));
    }
    let took = handshake::round_trip(&stream).map_or(noticed, |took| took.min(noticed));
    Ok(Dialled { stream, address, began, took })
}

/// Returns `true` if `stream` is connected to itself, which means that nothing is listening on the
/// port.
///
/// When the target is this host, the kernel may pick the target port as the source port. The socket
/// then receives its own SYN and connects (simultaneous open, RFC 9293, section 3.5). Privileged
/// ports are never picked, so the test is skipped for them.
fn reached_itself(stream: &TcpStream, dialled: SocketAddr) -> bool {
    dialled.port() >= UNPRIVILEGED_PORTS
        && stream.local_addr().is_ok_and(|local| {
            let same = |peer: SocketAddr| (peer.ip(), peer.port()) == (local.ip(), local.port());
            local.port() == dialled.port() && stream.peer_addr().is_ok_and(same)
        })
}

impl Dialled {
    /// Checks the actual peer against the egress policy. It only differs from the dialled address
    /// for `0.0.0.0` and `::`.
    ///
    /// `start` is when the first of the target's addresses was dialled.
    fn judge_peer(
        self,
        egress: &EgressPolicy,
        began: Instant,
    ) -> Result<Connected, ConnectFailure> {
        let address = self.address;
        let wrong = |failure| ConnectFailure { failure, address: Some(address) };
        let peer = if address.ip().to_canonical().is_unspecified() {
            self.stream.peer_addr().map_err(|error| wrong(judge_error(address, &error)))?
        } else {
            address
        };
        if peer == address || egress.check_address(peer.ip()).is_ok() {
            let took = self.began.saturating_duration_since(began) + self.took;
            return Ok(Connected {
                wire: Wire::new(self.stream),
                address: peer,
                took,
                failed: Vec::new(),
            });
        }
        let message = format!("dialled {address}, but reached {peer}, which was not judged");
        Err(wrong(Failure::policy(Reason::PolicyAddress, message)))
    }
}

pub(super) fn judge_error(address: SocketAddr, error: &io::Error) -> Failure {
    let errno = Errno::from_io_error(error);
    // On IPv6, a router's "administratively prohibited" causes the same errno as a local rule. They
    // can be told apart because a local rule also fails the route lookup.
    let prohibited = errno == Some(Errno::ACCESS) && has_route(address);
    if !prohibited && let Some(failure) = Failure::of_this_host(error) {
        return failure;
    }

    let (reason, what) = match errno {
        _ if prohibited => (Reason::ConnectUnreachable, "may not be reached, says a router"),
        Some(Errno::CONNREFUSED) => (Reason::ConnectRefused, "refused the connection"),
        Some(Errno::CONNRESET) => (Reason::ConnectReset, "reset the connection"),
        Some(Errno::NETUNREACH | Errno::HOSTUNREACH) if !has_route(address) => {
            let message = format!("the agent's host has no route to {address}");
            return Failure::unsupported(Reason::UnsupportedFamily, message);
        }
        Some(Errno::NETUNREACH | Errno::HOSTUNREACH) => {
            (Reason::ConnectUnreachable, "could not be reached")
        }
        Some(Errno::TIMEDOUT) => (Reason::TimeoutConnect, "did not answer"),
        _ => (Reason::ConnectError, "could not be connected to"),
    };
    Failure::target(reason, format!("{address} {what}"))
}

/// Returns `true` if this host has a route to `address`, which distinguishes a local routing
/// problem from an error reported by a router.
///
/// Connecting a UDP socket only consults the routing table, and sends no packets.
pub(super) fn has_route(address: SocketAddr) -> bool {
    let local: SocketAddr =
        if address.is_ipv6() { ([0u16; 8], 0).into() } else { ([0u8; 4], 0).into() };
    UdpSocket::bind(local).and_then(|socket| socket.connect(address)).is_ok()
}

/// Picks the failure to report.
///
/// A local error outranks a target failure, because it means that an address was never tried. An
/// unsupported address family ranks lowest.
pub(super) fn weigh(before: Option<ConnectFailure>, now: ConnectFailure) -> ConnectFailure {
    let weight = |failed: &ConnectFailure| match (failed.failure.outcome, failed.failure.reason) {
        (_, Reason::UnsupportedFamily) => 0,
        (Outcome::Fail, Reason::ConnectUnreachable) => 1,
        (Outcome::Fail, _) => 2,
        _ => 3,
    };
    match before {
        Some(before) if weight(&before) > weight(&now) => before,
        _ => now,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_socket_that_met_itself_reached_nobody() {
        let socket = TcpSocket::new_v4().expect("a socket");
        socket.bind(([127, 0, 0, 1], 0).into()).expect("a free port");
        let own = socket.local_addr().expect("bound");
        let stream = socket.connect(own).await.expect("a simultaneous open");
        assert!(reached_itself(&stream, own));
        // A self-connection is also detected when dialling the unspecified address.
        assert!(reached_itself(&stream, ([0, 0, 0, 0], own.port()).into()));

        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let open = listener.local_addr().expect("bound");
        // Equal ports on different IP addresses are not a self-connection.
        let elsewhere = TcpSocket::new_v4().expect("a socket");
        elsewhere.bind(([127, 0, 0, 2], open.port()).into()).expect("a port free there");
        let stream = elsewhere.connect(open).await.expect("connected");
        assert!(!reached_itself(&stream, open));
        let stream = TcpStream::connect(open).await.expect("connected");
        assert!(!reached_itself(&stream, open));
    }

    #[test]
    fn a_routers_prohibition_is_told_from_this_hosts_own() {
        let routed: SocketAddr = ([127, 0, 0, 1], 80).into();
        // Connecting to the broadcast address is denied locally unless `SO_BROADCAST` is set.
        let refused: SocketAddr = ([255, 255, 255, 255], 80).into();
        for (address, errno, outcome, reason) in [
            (routed, Errno::ACCESS, Outcome::Fail, Reason::ConnectUnreachable),
            (refused, Errno::ACCESS, Outcome::Unsupported, Reason::UnsupportedPermission),
            // `EPERM` always has a local cause.
            (routed, Errno::PERM, Outcome::Unsupported, Reason::UnsupportedPermission),
        ] {
            let failure = judge_error(address, &errno.into());
            assert_eq!((failure.outcome, failure.reason), (outcome, reason), "{failure:?}");
        }
    }
}
