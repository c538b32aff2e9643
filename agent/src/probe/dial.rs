//! Connects to a target.
//!
//! [`dial`] finds the addresses, checks them against the policy, and connects. [`secure`] makes a
//! TLS handshake on the connection. Both write their measurements into the observation at once, so
//! that a check that fails later still has them.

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

/// Finds the addresses of `destination` with `route`, and connects to one of them.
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

/// Makes a TLS handshake with `name` over `stream`. `shown` names the target in messages.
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
    // Only the time of the peer counts, if it is known: not the delay of reading, and not the
    // computing time of this host.
    let peers = shaken.as_ref().map_or(took, |stream| stream.waited().saturating_sub(waited));
    add(&mut seen.phases.tls, peers);
    if let Some(facts) = handshake.facts(shaken.as_ref().ok()) {
        tls::note(seen, facts);
    }
    Ok(Secured { stream: shaken?, asked: handshake.asked() })
}

/// Records the addresses that failed before one answered.
pub(super) fn note_failed(seen: &mut Observation, failed: Vec<FailedAddress>) {
    for one in failed {
        let known = &mut seen.details_mut().failed_addresses;
        if !known.contains(&one) {
            known.push(one);
        }
    }
}

/// The time since `began`.
pub fn since(began: Instant) -> Duration {
    clock::monotonic().saturating_duration_since(began)
}

/// Adds `took` to a phase. The phases of several connections are summed.
pub fn add(phase: &mut Option<Duration>, took: impl Into<Option<Duration>>) {
    if let Some(took) = took.into() {
        *phase = Some(phase.unwrap_or_default() + took);
    }
}
