//! Route traces.

use crate::{Timestamp, Word};
use hyperverge_control_core::trace::PathEnd;
use serde::{Deserialize, Serialize};

/// The routes to a target, sorted by region.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Paths {
    pub items: Vec<RegionPath>,
}

/// The route from a region to an address, traced by TCP.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct RegionPath {
    pub region: String,
    pub agent_id: String,
    /// With the port. Null if the region's newest check tried no address.
    pub address: Option<String>,
    /// When the agent answered. Without an answer, when the trace was asked for.
    pub at: Timestamp,
    /// `connected`, `refused`, `unreachable`, `no_answer`, `not_traced` or `pending`.
    #[cfg_attr(feature = "openapi", schema(value_type = String))]
    pub end: Word<PathEnd>,
    /// The result in words. It names the last router that answered, or says why there is no trace.
    pub summary: String,
    /// The nearest first, up to the last one that answered.
    pub hops: Vec<Hop>,
}

/// A router on the route, or the target.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Hop {
    /// Its distance, from 1.
    pub number: u32,
    /// Null if it did not answer, or if `[egress]` of the agent's host hides it.
    pub address: Option<String>,
    /// Null if it did not answer. That is no loss: many routers forward packets and never answer.
    pub round_trip_ms: Option<f64>,
}
