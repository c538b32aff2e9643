//! DNS over UDP.
//!
//! The socket is connected, so the kernel drops datagrams from other senders and reports a closed
//! port. The source port and query ID are random, so only an on-path attacker could forge a
//! response. Queries are never retransmitted.

use super::answer::Reply;
use super::message::Mismatch;
use super::query::Question;
use crate::clock;
use crate::probe::arrival::Arrival;
use crate::probe::datagram::{DatagramSocket, refusal};
use crate::probe::deadline::{Deadline, Phase};
use crate::probe::dial::add;
use crate::probe::failure::Failure;
use crate::probe::limits;
use hyperverge_protocol::outcome::{Observation, Reason};
use std::net::SocketAddr;

/// Queries `server`. Returns `None` if the response was truncated.
pub(super) async fn ask(
    question: &Question,
    server: SocketAddr,
    deadline: &mut Deadline<'_>,
    seen: &mut Observation,
) -> Result<Option<Reply>, Failure> {
    let mut socket = DatagramSocket::connected(server).await?;
    let sent = question.with_random_id();
    let began = clock::monotonic();
    socket.socket().send(&sent).await.map_err(|error| refusal(server, &error))?;

    let mut strays = Strays::default();
    let receiving = receive(&mut socket, server, &sent, question, &mut strays);
    let received = deadline.within(Phase::Processing, receiving).await;
    let ended = match &received {
        Ok(Ok((_, arrival))) => arrival.at.max(began),
        _ => clock::monotonic(),
    };
    add(&mut seen.phases.processing, ended.saturating_duration_since(began));

    let (reply, arrival) = received.unwrap_or_else(|_| Err(strays.silence(server)))?;
    seen.body_bytes = arrival.bytes as u64;
    Ok(reply)
}

/// Tracks received datagrams that were not responses to the query.
#[derive(Debug, Default)]
struct Strays {
    count: u32,
    last: Option<Mismatch>,
}

impl Strays {
    /// Returns the failure for a timeout, mentioning any unrelated datagrams that arrived.
    fn silence(self, server: SocketAddr) -> Failure {
        match self.last {
            None => Failure::target(Reason::DnsTimeout, format!("{server} did not answer")),
            Some(last) => {
                let failure = last.failure(&server.to_string());
                let count = self.count;
                let message =
                    format!("{}; {count} such datagrams and no answer came", failure.message);
                Failure::target(failure.reason, message)
            }
        }
    }
}

/// Waits for the response, ignoring unrelated datagrams.
async fn receive(
    socket: &mut DatagramSocket,
    server: SocketAddr,
    sent: &[u8],
    question: &Question,
    strays: &mut Strays,
) -> Result<(Option<Reply>, Arrival), Failure> {
    let mut buffer = vec![0; limits::DNS_UDP_BYTES + 1];
    loop {
        let received = socket.receive(&mut buffer).await;
        let arrival = received.map_err(|error| refusal(server, &error))?;
        if arrival.bytes > limits::DNS_UDP_BYTES {
            let message = format!("{server} sent a datagram larger than was asked for");
            return Err(Failure::target(Reason::DnsMalformed, message));
        }
        match Reply::read_datagram(&buffer[..arrival.bytes], sent, question) {
            Ok(reply) => return Ok((reply, arrival)),
            Err(stray @ Mismatch::Stray(_)) if strays.count < limits::STRAYS => {
                strays.count += 1;
                strays.last = Some(stray);
            }
            Err(mismatch) => return Err(mismatch.failure(&server.to_string())),
        }
    }
}
