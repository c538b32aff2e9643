//! The services of the demo's shop, and how long they take to answer.
//!
//! The target and the generated past use the same durations. Otherwise the control plane would
//! report the first real checks as a slowdown.

/// The regions, each with one agent.
pub(super) const REGIONS: [&str; 3] = ["eu-west", "us-east", "ap-south"];
/// What each region's distance adds to an answer, ms.
const DISTANCES_MS: [f64; 3] = [12.0, 55.0, 110.0];
/// What a slow region adds, ms. A slowdown needs twice the usual duration.
pub(super) const SLOW_MS: f64 = 480.0;

/// A service of the shop. It has a monitor of its name.
#[derive(Debug, Clone, Copy)]
pub(super) struct Service {
    pub(super) name: &'static str,
    pub(super) team: &'static str,
    own_ms: f64,
}

const fn service(name: &'static str, team: &'static str, own_ms: f64) -> Service {
    Service { name, team, own_ms }
}

/// The service that people break.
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
    pub(super) fn named(name: &str) -> Option<Self> {
        SERVICES.into_iter().find(|service| service.name == name)
    }

    /// How long it usually takes to answer `region`, ms.
    pub(super) fn usual_ms(self, region: Option<&str>) -> f64 {
        let place = REGIONS.iter().position(|known| Some(*known) == region);
        self.own_ms + place.map_or(0.0, |place| DISTANCES_MS[place])
    }
}
