//! The demo shop's services and their response times.
//!
//! The live target and the generated history use the same response times, so that the control plane
//! doesn't report the first real checks as a slowdown.

/// The demo's regions, each of which has one agent.
pub(super) const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
/// Simulated network latency for each region, in milliseconds.
const REGION_LATENCIES_MS: [f64; 3] = [12.0, 55.0, 110.0];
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
    service("recommendations", "shop", 210.0),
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
        let region_index = REGIONS.iter().position(|name| Some(*name) == region);
        self.processing_ms + region_index.map_or(0.0, |index| REGION_LATENCIES_MS[index])
    }
}
