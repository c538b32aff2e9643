//! Opens a TCP connection to one of a target's addresses.
//!
//! `order.rs` determines the order of the attempts, and `race.rs` runs them.

use super::arrival::enable_timestamps;
use super::deadline::{Deadline, Phase};
use super::failure::Failure;
use super::limits::MAX_CONNECT_ADDRESSES;
use super::order::interleave_families;
use super::os;
use super::race::{AddressRace, AttemptError};
use super::wire::TimedTcpStream;
use crate::clock;
use hyperverge_protocol::egress::EgressPolicy;
use hyperverge_protocol::outcome::{FailedAddress, Outcome, Reason};
use rustix::io::Errno;
use std::io;
use std::net::{IpAddr, SocketAddr, UdpSocket};
use std::time::{Duration, Instant};
use tokio::net::{TcpSocket, TcpStream};

/// The lowest port that the kernel may pick as an ephemeral port.
const MIN_UNPRIVILEGED_PORT: u16 = 1_024;

/// An established connection.
#[derive(Debug)]
pub struct EstablishedConnection {
    pub stream: TimedTcpStream,
    pub address: SocketAddr,
    /// Time spent on earlier addresses, plus the SYN to SYN-ACK time of this connection.
    pub duration: Duration,
    /// The addresses that failed before this connection succeeded.
    pub failed_addresses: Vec<FailedAddress>,
}

/// A connection failure, and the last address that was tried.
#[derive(Debug)]
pub struct ConnectFailure {
    pub failure: Failure,
    pub address: Option<SocketAddr>,
}

impl ConnectFailure {
    pub(super) fn no_address() -> Self {
        let failure = Failure::target(Reason::DnsNoAddress, "the host name has no IP address");
        Self { failure, address: None }
    }
}

/// Checks every address against the egress policy, then connects to the first that responds.
pub async fn connect(
    egress: &EgressPolicy,
    addresses: &[IpAddr],
    port: u16,
    deadline: &mut Deadline<'_>,
) -> Result<EstablishedConnection, ConnectFailure> {
    if let Err(error) = egress.check_addresses(addresses) {
        let failure = Failure::policy(Reason::PolicyAddress, &error);
        return Err(ConnectFailure { failure, address: None });
    }

    let start = clock::monotonic();
    if let [single_address] = addresses {
        let address = SocketAddr::new(*single_address, port);
        return match deadline.run_phase(Phase::Connect, connect_to(address)).await {
            Ok(Ok(connection)) => connection.check_peer(egress, start),
            Ok(Err(failure)) | Err(failure) => {
                Err(ConnectFailure { failure, address: Some(address) })
            }
        };
    }

    let ordered_addresses = interleave_families(addresses).take(MAX_CONNECT_ADDRESSES);
    let ordered_addresses = ordered_addresses.map(|address| SocketAddr::new(address, port));
    let dial = async |address| connect_to(address).await.map_err(AttemptError::Retryable);
    let mut race = AddressRace::default();
    match deadline.run_phase(Phase::Connect, race.run(ordered_addresses, dial)).await {
        Ok(connection) => Ok(EstablishedConnection {
            failed_addresses: race.failed_addresses,
            ..connection?.check_peer(egress, start)?
        }),
        Err(timeout) => Err(race.handle_timeout(timeout)),
    }
}

/// Connects to a single address that has already passed the egress policy.
pub(super) async fn connect_to_allowed_address(
    address: SocketAddr,
    deadline: &mut Deadline<'_>,
) -> Result<EstablishedConnection, Failure> {
    let UncheckedConnection { stream, address, handshake_time, .. } =
        deadline.run_phase(Phase::Connect, connect_to(address)).await??;
    Ok(EstablishedConnection {
        stream: TimedTcpStream::new(stream),
        address,
        duration: handshake_time,
        failed_addresses: Vec::new(),
    })
}

/// A connection whose peer address has not been checked against the egress policy yet.
struct UncheckedConnection {
    stream: TcpStream,
    /// The address that was dialled.
    address: SocketAddr,
    started_at: Instant,
    /// The time from SYN to SYN-ACK.
    handshake_time: Duration,
}

async fn connect_to(address: SocketAddr) -> Result<UncheckedConnection, Failure> {
    let to_failure = |error: io::Error| classify_connect_error(address, &error);
    let socket = match address {
        SocketAddr::V4(_) => TcpSocket::new_v4(),
        SocketAddr::V6(_) => TcpSocket::new_v6(),
    };
    let socket = socket.map_err(to_failure)?;
    enable_timestamps(&socket);

    let start = clock::monotonic();
    let connect_result = socket.connect(address).await;
    let elapsed = clock::monotonic().saturating_duration_since(start);
    let stream = connect_result.map_err(to_failure)?;
    if is_self_connected(&stream, address) {
        return Err(to_failure(Errno::CONNREFUSED.into()));
    }
    let handshake_time =
        os::round_trip_time(&stream).map_or(elapsed, |handshake_time| handshake_time.min(elapsed));
    Ok(UncheckedConnection { stream, address, started_at: start, handshake_time })
}

/// Returns `true` if `stream` is connected to itself, which means that nothing is listening on the
/// port.
///
/// When the target is this host, the kernel may pick the target port as the source port. The socket
/// then receives its own SYN and connects (simultaneous open, RFC 9293, section 3.5). Privileged
/// ports are never picked, so the test is skipped for them.
fn is_self_connected(stream: &TcpStream, remote_addr: SocketAddr) -> bool {
    remote_addr.port() >= MIN_UNPRIVILEGED_PORT
        && stream.local_addr().is_ok_and(|local| {
            let equals_local =
                |peer: SocketAddr| (peer.ip(), peer.port()) == (local.ip(), local.port());
            local.port() == remote_addr.port() && stream.peer_addr().is_ok_and(equals_local)
        })
}

impl UncheckedConnection {
    /// Checks the actual peer against the egress policy. It only differs from the dialled address
    /// for `0.0.0.0` and `::`.
    ///
    /// `start` is when the first of the target's addresses was dialled.
    fn check_peer(
        self,
        egress: &EgressPolicy,
        start: Instant,
    ) -> Result<EstablishedConnection, ConnectFailure> {
        let address = self.address;
        let with_address = |failure| ConnectFailure { failure, address: Some(address) };
        let peer = if address.ip().to_canonical().is_unspecified() {
            self.stream
                .peer_addr()
                .map_err(|error| with_address(classify_connect_error(address, &error)))?
        } else {
            address
        };
        if peer == address || egress.check_address(peer.ip()).is_ok() {
            let elapsed = self.started_at.saturating_duration_since(start) + self.handshake_time;
            return Ok(EstablishedConnection {
                stream: TimedTcpStream::new(self.stream),
                address: peer,
                duration: elapsed,
                failed_addresses: Vec::new(),
            });
        }
        let message = format!(
            "connection to {address} was diverted to {peer}, which the egress policy has not \
             approved"
        );
        Err(with_address(Failure::policy(Reason::PolicyAddress, message)))
    }
}

pub(super) fn classify_connect_error(address: SocketAddr, error: &io::Error) -> Failure {
    let errno = Errno::from_io_error(error);
    // On IPv6, a router's "administratively prohibited" causes the same errno as a local rule. They
    // can be told apart because a local rule also fails the route lookup.
    let is_blocked_by_router = errno == Some(Errno::ACCESS) && has_route(address);
    if !is_blocked_by_router && let Some(failure) = Failure::from_local_error(error) {
        return failure;
    }

    let (reason, description) = match errno {
        _ if is_blocked_by_router => {
            (Reason::ConnectUnreachable, "is unreachable (administratively prohibited)")
        }
        Some(Errno::CONNREFUSED) => (Reason::ConnectRefused, "refused the connection"),
        Some(Errno::CONNRESET) => (Reason::ConnectReset, "reset the connection"),
        Some(Errno::NETUNREACH | Errno::HOSTUNREACH) if !has_route(address) => {
            let message = format!("the agent's host has no route to {address}");
            return Failure::unsupported(Reason::UnsupportedFamily, message);
        }
        Some(Errno::NETUNREACH | Errno::HOSTUNREACH) => {
            (Reason::ConnectUnreachable, "is unreachable")
        }
        Some(Errno::TIMEDOUT) => (Reason::TimeoutConnect, "did not respond"),
        _ => (Reason::ConnectError, "did not accept the connection"),
    };
    Failure::target(reason, format!("{address} {description}"))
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
pub(super) fn most_significant_failure(
    previous: Option<ConnectFailure>,
    current: ConnectFailure,
) -> ConnectFailure {
    let priority =
        |candidate: &ConnectFailure| match (candidate.failure.outcome, candidate.failure.reason) {
            (_, Reason::UnsupportedFamily) => 0,
            (Outcome::Fail, Reason::ConnectUnreachable) => 1,
            (Outcome::Fail, _) => 2,
            _ => 3,
        };
    match previous {
        Some(previous) if priority(&previous) > priority(&current) => previous,
        _ => current,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn socket_connected_to_itself_is_detected() {
        let socket = TcpSocket::new_v4().expect("a socket");
        socket.bind(([127, 0, 0, 1], 0).into()).expect("a free port");
        let local_addr = socket.local_addr().expect("bound");
        let stream = socket.connect(local_addr).await.expect("a simultaneous open");
        assert!(is_self_connected(&stream, local_addr));
        // A self-connection is also detected when dialling the unspecified address.
        assert!(is_self_connected(&stream, ([0, 0, 0, 0], local_addr.port()).into()));

        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let listen_addr = listener.local_addr().expect("bound");
        // Equal ports on different IP addresses are not a self-connection.
        let other_socket = TcpSocket::new_v4().expect("a socket");
        other_socket.bind(([127, 0, 0, 2], listen_addr.port()).into()).expect("a port free there");
        let stream = other_socket.connect(listen_addr).await.expect("connected");
        assert!(!is_self_connected(&stream, listen_addr));
        let stream = TcpStream::connect(listen_addr).await.expect("connected");
        assert!(!is_self_connected(&stream, listen_addr));
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn connect_error_distinguishes_router_block_from_local_firewall() {
        let routable_addr: SocketAddr = ([127, 0, 0, 1], 80).into();
        // Connecting to the broadcast address is denied locally unless `SO_BROADCAST` is set.
        let broadcast: SocketAddr = ([255, 255, 255, 255], 80).into();
        for (address, errno, outcome, reason) in [
            (routable_addr, Errno::ACCESS, Outcome::Fail, Reason::ConnectUnreachable),
            (broadcast, Errno::ACCESS, Outcome::Unsupported, Reason::UnsupportedPermission),
            // `EPERM` always has a local cause.
            (routable_addr, Errno::PERM, Outcome::Unsupported, Reason::UnsupportedPermission),
        ] {
            let failure = classify_connect_error(address, &errno.into());
            assert_eq!((failure.outcome, failure.reason), (outcome, reason), "{failure:?}");
        }
    }
}
