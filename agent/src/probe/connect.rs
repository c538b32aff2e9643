//! Connects to one of several addresses.
//!
//! `race.rs` decides which of them wins, and `order.rs` in which order they are tried.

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

/// The first port that the kernel may choose for a socket.
const UNPRIVILEGED_PORTS: u16 = 1_024;

/// An established connection.
#[derive(Debug)]
pub struct Connected {
    pub wire: Wire,
    pub address: SocketAddr,
    /// The time that earlier addresses had, and SYN to SYN-ACK of this one.
    pub took: Duration,
    /// The addresses that failed before this one answered.
    pub failed: Vec<FailedAddress>,
}

/// A failed connection attempt, with the last address.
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

/// Checks every address against the policy, then connects to the first that answers.
pub async fn connect(
    egress: &EgressPolicy,
    addresses: &[IpAddr],
    port: u16,
    deadline: &mut Deadline<'_>,
) -> Result<Connected, ConnectFailure> {
    if let Err(rule) = egress.judge_all(addresses) {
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

/// Connects to one address that the policy allows.
pub(super) async fn connect_judged(
    address: SocketAddr,
    deadline: &mut Deadline<'_>,
) -> Result<Connected, Failure> {
    let Dialled { stream, address, took, .. } =
        deadline.within(Phase::Connect, attempt(address)).await??;
    Ok(Connected { wire: Wire::new(stream), address, took, failed: Vec::new() })
}

/// A connection whose peer has not been checked yet.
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

/// Whether `stream` is connected to itself. If the target is this host, the kernel may choose the
/// dialled port as the local one. Then the socket receives its own SYN, and is connected
/// (simultaneous open, RFC 9293, section 3.5). That means that nobody listens on the port.
///
/// The kernel only chooses ports above the privileged ones. So checks of the usual ports skip the
/// test.
fn reached_itself(stream: &TcpStream, dialled: SocketAddr) -> bool {
    dialled.port() >= UNPRIVILEGED_PORTS
        && stream.local_addr().is_ok_and(|local| {
            let same = |peer: SocketAddr| (peer.ip(), peer.port()) == (local.ip(), local.port());
            local.port() == dialled.port() && stream.peer_addr().is_ok_and(same)
        })
}

impl Dialled {
    /// Checks that the connection reached the dialled address. Only `0.0.0.0` and `::` lead to
    /// another one. `began` is when the first of all addresses was dialled.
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
        if peer == address || egress.judge(peer.ip()).is_ok() {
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
    // A router's "administratively prohibited" over IPv6 gives the same error as a rule of this
    // host. But then this host has no route either.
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

/// Whether this host has a route to `address`. Connecting a datagram socket sends nothing and only
/// asks the routing table. So this tells a missing route here from one that a router reported.
pub(super) fn has_route(address: SocketAddr) -> bool {
    let local: SocketAddr =
        if address.is_ipv6() { ([0u16; 8], 0).into() } else { ([0u8; 4], 0).into() };
    UdpSocket::bind(local).and_then(|socket| socket.connect(address)).is_ok()
}

/// Chooses the failure that decides. One of this host counts more than one of the target, because
/// that address was never tried. A family that this host lacks counts least.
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
        // Dialled by what stands for every address of this host.
        assert!(reached_itself(&stream, ([0, 0, 0, 0], own.port()).into()));
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let open = listener.local_addr().expect("bound");
        // The same port on both sides, and yet another socket.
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
        // No socket is connected to all hosts unless it asks to be.
        let refused: SocketAddr = ([255, 255, 255, 255], 80).into();
        for (address, errno, outcome, reason) in [
            (routed, Errno::ACCESS, Outcome::Fail, Reason::ConnectUnreachable),
            (refused, Errno::ACCESS, Outcome::Unsupported, Reason::UnsupportedPermission),
            // A router cannot cause this one.
            (routed, Errno::PERM, Outcome::Unsupported, Reason::UnsupportedPermission),
        ] {
            let failure = judge_error(address, &errno.into());
            assert_eq!((failure.outcome, failure.reason), (outcome, reason), "{failure:?}");
        }
    }
}
