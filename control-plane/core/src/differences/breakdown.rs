//! Splits an HTTP check's response time by cause.
//!
//! Distance slows down every phase, so the phases alone don't tell a distant region from a slow
//! server. The TCP handshake takes one round trip, which gives the unit to subtract from the others.

use crate::time::Micros;
use crate::words::string_enum;
use hyperverge_protocol::monitor::{Auth, HttpVersion, Kind, MonitorSpec};

/// Round trips that a TLS handshake may need: two for TLS 1.2, and one for a long certificate chain.
const TLS_ROUND_TRIPS: i64 = 3;
/// Round trips in which TCP slow start delivers a body of the default maximum size.
const TRANSFER_ROUND_TRIPS: i64 = 8;
/// A larger request body needs additional round trips, which would look like waiting.
const MAX_REQUEST_BODY_BYTES: usize = 8 * 1024;
/// The longest round trip that is expected between a CDN's edge and its origin.
pub(super) const MAX_ORIGIN_ROUND_TRIP: Micros = Micros::from_millis(300);

/// The reason that a region takes longer than another.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum GapCause {
    Network,
    Dns,
    Tls,
    Redirects,
    Wait,
    Transfer,
}
string_enum!(
    GapCause,
    "gap cause",
    Network = "network",
    Dns = "dns",
    Tls = "tls",
    Redirects = "redirects",
    Wait = "wait",
    Transfer = "transfer"
);

/// The part of a gap that has one cause.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Excess {
    pub cause: GapCause,
    pub extra: Micros,
}

/// Returns the number of requests in a check without redirects, or `None` if the monitor's timings
/// can't be attributed to causes.
pub fn attributable_requests(spec: &MonitorSpec) -> Option<i64> {
    let http = &spec.http;
    let body_bytes = match &http.graphql {
        Some(graphql) => graphql.body().len(),
        None => http.body.as_ref().map_or(0, String::len),
    };
    let is_attributable = spec.kind == Kind::Http
        && http.version != HttpVersion::Http3
        && http.proxy.is_none()
        && body_bytes <= MAX_REQUEST_BODY_BYTES;
    is_attributable.then_some(if matches!(http.auth, Some(Auth::Digest(_))) { 2 } else { 1 })
}

/// A response time, as non-negative parts that add up to the sum of its phases.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Breakdown {
    network: Micros,
    dns: Micros,
    tls: Micros,
    wait: Micros,
    transfer: Micros,
}

impl Breakdown {
    /// `phases` is indexed by [`crate::latency::Phase`].
    pub fn from_phases(phases: [Option<Micros>; 5]) -> Self {
        let phases = phases.map(Option::unwrap_or_default);
        let [dns, connect, tls, processing, transfer] = phases;
        // Connecting includes failed attempts, but no response can arrive within a round trip.
        let round_trip = connect.min(processing);
        let tls = excess(tls, TLS_ROUND_TRIPS * round_trip);
        let wait = processing - round_trip;
        let transfer = excess(transfer, TRANSFER_ROUND_TRIPS * round_trip);
        let network = phases.into_iter().sum::<Micros>() - dns - tls - wait - transfer;
        Self { network, dns, tls, wait, transfer }
    }

    pub(super) fn total(self) -> Micros {
        self.network + self.dns + self.tls + self.wait + self.transfer
    }

    /// Returns the time that the distance to the server doesn't explain.
    ///
    /// If the server is a CDN's edge, waiting hides the round trip to the origin. That round trip
    /// also slows the download, so it is allowed for.
    pub(super) fn delay(self) -> Micros {
        let origin_transfer = TRANSFER_ROUND_TRIPS * self.wait.min(MAX_ORIGIN_ROUND_TRIP);
        self.dns + self.tls + self.wait + excess(self.transfer, origin_transfer)
    }

    /// Estimates the time of `wanted` requests, if this is the time of `actual` requests. The
    /// transfer time stays the same, because only the final response is downloaded.
    pub(super) fn scale_requests(self, actual: i64, wanted: i64) -> Self {
        let [network, dns, tls, wait] =
            [self.network, self.dns, self.tls, self.wait].map(|part| part * wanted / actual);
        Self { network, dns, tls, wait, ..self }
    }

    /// Returns how much longer each part takes than in `other`, except for the network.
    pub(super) fn excess_over(self, other: Self) -> [Excess; 4] {
        [
            Excess { cause: GapCause::Dns, extra: excess(self.dns, other.dns) },
            Excess { cause: GapCause::Tls, extra: excess(self.tls, other.tls) },
            Excess { cause: GapCause::Wait, extra: excess(self.wait, other.wait) },
            Excess { cause: GapCause::Transfer, extra: excess(self.transfer, other.transfer) },
        ]
    }
}

fn excess(time: Micros, allowance: Micros) -> Micros {
    (time - allowance).max(Micros::ZERO)
}
