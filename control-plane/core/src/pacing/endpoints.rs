//! Recognises services that currently refuse connections, drop them or enforce a rate limit.
//!
//! The evidence is specific to a port and a region. Otherwise, one closed port or one blocked region
//! would send a burst of checks to a healthy service.

use super::HeldRound;
use crate::ids::RegionId;
use crate::time::{TimeDelta, Timestamp};
use crate::trace::is_connect_failure;
use hyperverge_protocol::failure::{FailureDetails, Observed};
use hyperverge_protocol::monitor::MonitorSpec;
use sha2::{Digest, Sha256};
use std::collections::BTreeMap;

/// How long after its start a check is evidence. This covers the default timeout.
const MAX_RESULT_AGE: TimeDelta = TimeDelta::from_secs(15);
/// How long connections must have failed. A service that is only restarting would get the burst.
const MIN_OUTAGE: TimeDelta = TimeDelta::from_secs(2);
const TOO_MANY_REQUESTS: u16 = 429;

/// Returns a key that is equal for monitors that open the same connection.
pub fn endpoint_key(spec: &MonitorSpec) -> String {
    let (scheme, rest) = spec.target.split_once("://").unwrap_or(("", &spec.target));
    let authority = rest.split(['/', '?', '#']).next();
    let route = (scheme, authority, spec.kind, &spec.network, &spec.http.proxy, &spec.dns.server);
    let digest = Sha256::digest(serde_json::to_vec(&route).unwrap_or_default());
    digest[..8].iter().map(|byte| format!("{byte:02x}")).collect()
}

/// A monitor's latest result in one region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EndpointResult {
    pub endpoint: String,
    pub region_id: RegionId,
    /// `None` for a success.
    pub reason: Option<String>,
    pub failure: Option<Box<FailureDetails>>,
    /// When the consecutive failures started.
    pub since: Timestamp,
    pub at: Timestamp,
}

#[derive(Debug, Clone, Default)]
struct Endpoint {
    /// When a check last ended in anything but a connection failure.
    reached_at: Option<Timestamp>,
    failing_since: Option<Timestamp>,
    /// When each region last failed to connect.
    failed_at: BTreeMap<RegionId, Timestamp>,
    is_rate_limited: bool,
}

/// What recent results show about each endpoint.
#[derive(Debug, Clone, Default)]
pub struct Endpoints(BTreeMap<String, Endpoint>);

impl Endpoints {
    pub fn new(results: impl IntoIterator<Item = EndpointResult>, now: Timestamp) -> Self {
        let mut endpoints = Self::default();
        for result in results.into_iter().filter(|result| now - result.at <= MAX_RESULT_AGE) {
            let endpoint = endpoints.0.entry(result.endpoint).or_default();
            if is_connect_failure(result.reason.as_deref()) {
                let since = endpoint.failing_since.get_or_insert(result.since);
                *since = result.since.min(*since);
                let failed_at = endpoint.failed_at.entry(result.region_id).or_insert(result.at);
                *failed_at = result.at.max(*failed_at);
            } else {
                let observed = result.failure.and_then(|failure| failure.observed);
                endpoint.is_rate_limited |=
                    observed == Some(Observed::HttpStatus(TOO_MANY_REQUESTS));
                endpoint.reached_at = endpoint.reached_at.max(Some(result.at));
            }
        }
        endpoints
    }

    /// Returns `true` if all of the round's regions have failed to connect since any check last
    /// reached the endpoint.
    pub(super) fn is_unreachable(&self, round: &HeldRound) -> bool {
        let Some(endpoint) = self.0.get(&round.endpoint) else { return false };
        let Some(since) = endpoint.failing_since.max(endpoint.reached_at) else { return false };
        let has_failed = |region_id| endpoint.failed_at.get(region_id) >= Some(&since);
        round.regions.iter().all(has_failed)
            && endpoint.failed_at.values().any(|at| *at - since >= MIN_OUTAGE)
    }

    /// Returns `true` if the round's endpoint has recently returned HTTP 429.
    pub(super) fn is_rate_limited(&self, round: &HeldRound) -> bool {
        self.0.get(&round.endpoint).is_some_and(|endpoint| endpoint.is_rate_limited)
    }
}
