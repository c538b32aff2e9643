//! Connects to a target.
//!
//! [`dial`] resolves the addresses, checks them against the egress policy and connects.
//! [`handshake_tls`] then performs a TLS handshake. Both record their timings immediately, so that
//! the timings survive a later failure.

use super::ProbeContext;
use super::connect::connect;
use super::deadline::{Deadline, Phase};
use super::failure::Failure;
use super::route::Route;
use super::tls::{self, Handshake, VerifiedStream};
use super::wire::{TimedStream, TimedTcpStream};
use crate::clock;
use hyperverge_protocol::egress::Destination;
use hyperverge_protocol::outcome::{FailedAddress, Observation};
use std::time::{Duration, Instant};

/// Resolves `destination` using `route`, and connects to one of its addresses.
pub async fn dial(
    context: &ProbeContext,
    route: &Route,
    destination: &Destination,
    port: u16,
    deadline: &mut Deadline<'_>,
    observation: &mut Observation,
) -> Result<TimedTcpStream, Failure> {
    let addresses =
        route.resolve_endpoint(context, destination, port, deadline, observation).await?;
    let start = clock::monotonic();
    match connect(route.policy(context), &addresses, port, deadline).await {
        Ok(connection) => {
            add_duration(&mut observation.phases.connect, connection.duration);
            observation.address = Some(connection.address);
            record_failed_addresses(observation, connection.failed_addresses);
            Ok(connection.stream)
        }
        Err(error) => {
            if error.address.is_some() {
                add_duration(&mut observation.phases.connect, elapsed_since(start));
                observation.address = error.address;
            }
            Err(error.failure)
        }
    }
}

/// Performs a TLS handshake over `stream`. `display_name` identifies the target in messages.
pub async fn handshake_tls<S: TimedStream>(
    handshake: &Handshake,
    display_name: &str,
    stream: S,
    deadline: &mut Deadline<'_>,
    observation: &mut Observation,
) -> Result<VerifiedStream<S>, Failure> {
    let start = clock::monotonic();
    let initial_wait_time = stream.total_wait();
    let result = deadline.run_phase(Phase::Tls, Box::pin(handshake.connect(stream))).await;
    let elapsed = elapsed_since(start);
    let result =
        result.map(|result| result.map_err(|error| handshake.classify_error(display_name, &error)));
    let result = result.flatten();

    // Where possible, count only the time spent waiting for the peer, excluding local read delays
    // and CPU time.
    let peer_time = result
        .as_ref()
        .map_or(elapsed, |stream| stream.total_wait().saturating_sub(initial_wait_time));
    add_duration(&mut observation.phases.tls, peer_time);
    if let Some(facts) = handshake.take_facts(result.as_ref().ok()) {
        tls::record_facts(observation, display_name, facts);
    }
    Ok(VerifiedStream { stream: result?, client_cert_requested: handshake.client_cert_requested() })
}

/// Records the addresses that failed before a connection succeeded.
pub(super) fn record_failed_addresses(
    observation: &mut Observation,
    failed_addresses: Vec<FailedAddress>,
) {
    for address in failed_addresses {
        let recorded_addresses = &mut observation.details_mut().failed_addresses;
        if !recorded_addresses.contains(&address) {
            recorded_addresses.push(address);
        }
    }
}

/// Returns the monotonic time elapsed since `start`.
pub fn elapsed_since(start: Instant) -> Duration {
    clock::monotonic().saturating_duration_since(start)
}

/// Adds to a phase's duration, so that timings are summed across connections.
pub fn add_duration(phase: &mut Option<Duration>, elapsed: impl Into<Option<Duration>>) {
    if let Some(elapsed) = elapsed.into() {
        *phase = Some(phase.unwrap_or_default() + elapsed);
    }
}
