//! Happy Eyeballs (RFC 8305): tries several addresses and uses the first that responds.
//!
//! The next attempt starts when the previous one fails or has been pending for 250 ms, and earlier
//! attempts keep running. An unresponsive address therefore delays a check no more than it would
//! delay a browser.

use super::connect::{ConnectFailure, weigh};
use super::failure::Failure;
use super::limits::HEAD_START;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use hyperverge_protocol::outcome::{FailedAddress, Outcome};
use std::future::Future;
use std::net::SocketAddr;

/// The error from an attempt to reach one address.
#[derive(Debug)]
pub(super) enum Lost {
    /// Try the next address.
    Next(Failure),
    /// The target responded, so no other address should be tried.
    Final(Failure),
}

/// The state of a set of connection attempts, which is preserved if the attempts are cancelled.
#[derive(Debug, Default)]
pub(super) struct Race {
    /// The address of the most recent attempt.
    newest: Option<SocketAddr>,
    worst: Option<ConnectFailure>,
    /// Addresses that refused the connection or were unreachable.
    pub(super) failed: Vec<FailedAddress>,
}

impl Race {
    /// Runs `attempt` for each address in order, and returns the first success.
    pub(super) async fn run<T, F>(
        &mut self,
        addresses: impl IntoIterator<Item = SocketAddr>,
        attempt: impl Fn(SocketAddr) -> F,
    ) -> Result<T, ConnectFailure>
    where
        F: Future<Output = Result<T, Lost>>,
    {
        let mut left = addresses.into_iter().peekable();
        let mut running = FuturesUnordered::new();
        loop {
            if let Some(address) = left.next() {
                self.newest = Some(address);
                let attempt = attempt(address);
                running.push(async move { (address, attempt.await) });
            }

            let ended = match left.peek() {
                None => running.next().await,
                Some(_) => match tokio::time::timeout(HEAD_START, running.next()).await {
                    Ok(ended) => ended,
                    Err(_) => continue,
                },
            };
            match ended {
                Some((_, Ok(reached))) => return Ok(reached),
                Some((address, Err(Lost::Final(failure)))) => {
                    return Err(ConnectFailure { failure, address: Some(address) });
                }
                Some((address, Err(Lost::Next(failure)))) => self.note(failure, Some(address)),
                None => return Err(self.lost()),
            }
        }
    }

    /// Ends the race after a timeout. Returns `timeout`, unless an earlier failure is more
    /// informative.
    pub(super) fn end(&mut self, struck: Failure) -> ConnectFailure {
        self.note(struck, self.newest);
        self.lost()
    }

    fn note(&mut self, failure: Failure, address: Option<SocketAddr>) {
        if let Some(address) = address
            && failure.outcome == Outcome::Fail
        {
            self.failed.push(FailedAddress::new(address.ip(), Some(failure.reason)));
        }
        self.worst = Some(weigh(self.worst.take(), ConnectFailure { failure, address }));
    }

    fn lost(&mut self) -> ConnectFailure {
        self.worst.take().unwrap_or_else(ConnectFailure::no_address)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_protocol::outcome::Reason;
    use std::time::Duration;

    const MS: Duration = Duration::from_millis(1);

    /// Simulates an attempt. Port 1 hangs, port 2 is refused, port 3 fails fatally, and any other
    /// port succeeds after 30 ms.
    async fn attempt(address: SocketAddr) -> Result<SocketAddr, Lost> {
        let failure = Failure::target(Reason::ConnectRefused, "no");
        match address.port() {
            1 => std::future::pending().await,
            2 => Err(Lost::Next(failure)),
            3 => Err(Lost::Final(failure)),
            _ => {
                tokio::time::sleep(30 * MS).await;
                Ok(address)
            }
        }
    }

    async fn run(ports: &[u16]) -> (Result<u16, Option<u16>>, Duration) {
        let addresses = ports.iter().map(|port| SocketAddr::from(([127, 0, 0, 1], *port)));
        let began = tokio::time::sleep(Duration::ZERO).deadline();
        let mut race = Race::default();
        let racing = tokio::time::timeout(5_000 * MS, race.run(addresses, attempt)).await;
        let silence = || Failure::target(Reason::TimeoutConnect, "silent");
        let ended = racing.unwrap_or_else(|_| Err(race.end(silence())));
        let port = |lost: ConnectFailure| lost.address.map(|address| address.port());
        (ended.map(|address| address.port()).map_err(port), began.elapsed())
    }

    #[tokio::test(start_paused = true)]
    async fn a_dead_address_costs_a_head_start() {
        for (ports, ended, took) in [
            (&[9][..], Ok(9), 30 * MS),
            (&[1, 9], Ok(9), HEAD_START + 30 * MS),
            (&[1, 1, 9], Ok(9), 2 * HEAD_START + 30 * MS),
            (&[2, 9], Ok(9), 30 * MS),
            (&[3, 9], Err(Some(3)), Duration::ZERO),
            (&[9, 1], Ok(9), 30 * MS),
            (&[2, 2], Err(Some(2)), Duration::ZERO),
            (&[1, 1], Err(Some(1)), 5_000 * MS),
            (&[], Err(None), Duration::ZERO),
        ] {
            assert_eq!(run(ports).await, (ended, took), "{ports:?}");
        }
    }
}
