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
use super::tls::{self, Handshake, Secured};
use super::wire::{Stamped, Wire};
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
    seen: &mut Observation,
) -> Result<Wire, Failure> {
    let addresses = route.addresses_for(context, (destination, port), deadline, seen).await?;
    let began = clock::monotonic();
    match connect(route.policy(context), &addresses, port, deadline).await {
        Ok(connected) => {
            add(&mut seen.phases.connect, connected.took);
            seen.address = Some(connected.address);
            note_failed(seen, connected.failed);
            Ok(connected.wire)
        }
        Err(failed) => {
            if failed.address.is_some() {
                add(&mut seen.phases.connect, since(began));
                seen.address = failed.address;
            }
            Err(failed.failure)
        }
    }
}

/// Performs a TLS handshake over `stream`. `display_name` identifies the target in messages.
pub async fn secure<S: Stamped>(
    handshake: &Handshake,
    shown: &str,
    stream: S,
    deadline: &mut Deadline<'_>,
    seen: &mut Observation,
) -> Result<Secured<S>, Failure> {
    let began = clock::monotonic();
    let waited = stream.waited();
    let shaken = deadline.within(Phase::Tls, Box::pin(handshake.over(stream))).await;
    let took = since(began);
    let shaken = shaken.map(|shaken| shaken.map_err(|error| handshake.failure(shown, &error)));
    let shaken = shaken.flatten();

    // Where possible, count only the time spent waiting for the peer, excluding local read delays
    // and CPU time.
    let peers = shaken.as_ref().map_or(took, |stream| stream.waited().saturating_sub(waited));
    add(&mut seen.phases.tls, peers);
    if let Some(facts) = handshake.facts(shaken.as_ref().ok()) {
        tls::note(seen, facts);
    }
    Ok(Secured { stream: shaken?, asked: handshake.asked() })
}

/// Records the addresses that failed before a connection succeeded.
pub(super) fn note_failed(seen: &mut Observation, failed: Vec<FailedAddress>) {
    for one in failed {
        let known = &mut seen.details_mut().failed_addresses;
        if !known.contains(&one) {
            known.push(one);
        }
    }
}

/// Returns the monotonic time elapsed since `start`.
pub fn since(began: Instant) -> Duration {
    clock::monotonic().saturating_duration_since(began)
}

/// Adds to a phase's duration, so that timings are summed across connections.
pub fn add(phase: &mut Option<Duration>, took: impl Into<Option<Duration>>) {
    if let Some(took) = took.into() {
        *phase = Some(phase.unwrap_or_default() + took);
    }
}
