//! The demo shop's services and their response times.
//!
//! The live target and the generated history use the same response times, so that the control plane
//! doesn't report the first real checks as a slowdown. Only the history can put a round trip in the
//! connect phase, because delaying a TCP handshake requires root. The target delays its response by
//! the same amount instead.

/// The demo's regions, each of which has one agent.
pub(super) const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
/// Simulated network round trip for each region, in milliseconds. `ap-south` is the distant region.
const ROUND_TRIPS_MS: [f64; 3] = [6.0, 28.0, 80.0];
/// The service whose backend is always slow in [`SLOW_BACKEND_REGION`].
const SLOW_BACKEND_SERVICE: &str = "recommendations";
const SLOW_BACKEND_REGION: &str = REGIONS[1];
/// The slow backend's extra time, in milliseconds, which is enough to be listed as an outlier.
const SLOW_BACKEND_DELAY_MS: f64 = 1_800.0;
/// Extra latency in a slow region, in milliseconds. A slowdown is only detected at twice the
/// baseline response time.
pub(super) const SLOWDOWN_DELAY_MS: f64 = 480.0;

/// A service in the demo shop, checked by a monitor of the same name.
#[derive(Debug, Clone, Copy)]
pub(super) struct Service {
    pub(super) name: &'static str,
    pub(super) team: &'static str,
    processing_ms: f64,
}

const fn service(name: &'static str, team: &'static str, processing_ms: f64) -> Service {
    Service { name, team, processing_ms }
}

/// The service that the user can break.
pub(super) const CHECKOUT: &str = "checkout";

pub(super) const SERVICES: [Service; 12] = [
    service(CHECKOUT, "shop", 95.0),
    service("basket", "shop", 60.0),
    service("product-pages", "shop", 80.0),
    service(SLOW_BACKEND_SERVICE, "shop", 210.0),
    service("search", "shop", 130.0),
    service("card-tokens", "payments", 70.0),
    service("invoices", "payments", 170.0),
    service("payments-api", "payments", 115.0),
    service("login", "accounts", 150.0),
    service("profile", "accounts", 65.0),
    service("image-cache", "platform", 45.0),
    service("static-files", "platform", 40.0),
];

impl Service {
    pub(super) fn by_name(name: &str) -> Option<Self> {
        SERVICES.into_iter().find(|service| service.name == name)
    }

    /// Returns the service's normal response time from `region`, in milliseconds.
    pub(super) fn baseline_ms(self, region: Option<&str>) -> f64 {
        round_trip_ms(region) + self.first_byte_ms(region)
    }

    /// Returns the normal time from sending a request to receiving a response, in milliseconds.
    pub(super) fn first_byte_ms(self, region: Option<&str>) -> f64 {
        let is_slow = self.name == SLOW_BACKEND_SERVICE && region == Some(SLOW_BACKEND_REGION);
        let delay_ms = if is_slow { SLOW_BACKEND_DELAY_MS } else { 0.0 };
        round_trip_ms(region) + self.processing_ms + delay_ms
    }
}

/// Returns the simulated network round trip from `region`, in milliseconds.
pub(super) fn round_trip_ms(region: Option<&str>) -> f64 {
    let region_index = REGIONS.iter().position(|name| Some(*name) == region);
    region_index.map_or(0.0, |index| ROUND_TRIPS_MS[index])
}
