//! The dashboard, which lists all monitors and their states.

use crate::{OpenEnum, Timestamp};
use hyperverge_control_core::correlation::{RegionState as RegionHealth, Scope, Verdict};
use hyperverge_protocol::monitor::Kind;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use uuid::Uuid;

/// The state of all monitors, or only of those that changed after `since`.
// Generic over `I` so that the server can serialise cached items without copying them.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(bound = ""))]
pub struct Board<I = BoardItem> {
    /// The names of all regions, in order.
    pub regions: Vec<String>,
    pub counts: BoardCounts,
    /// Result ingestion lag in seconds, present if it exceeds 90. Monitors without recent results
    /// are not shown as `up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behind_seconds: Option<i64>,
    /// The value to pass as `since` in the next request.
    pub next: i64,
    /// Monitors that were deleted after `since`.
    pub gone: Vec<Uuid>,
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<BoardItem>))]
    pub items: Vec<I>,
}

/// One page of monitors, with the total number of monitors in each state.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct BoardPage {
    /// The names of all regions, in order.
    pub regions: Vec<String>,
    pub counts: BoardCounts,
    /// Result ingestion lag in seconds, present if it exceeds 90. Monitors without recent results
    /// are not shown as `up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behind_seconds: Option<i64>,
    pub items: Vec<BoardItem>,
    /// The value to pass as `cursor` to get the next page. Null on the last page.
    pub next_cursor: Option<String>,
}

/// The number of monitors in each state.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct BoardCounts {
    pub down: u32,
    pub degraded: u32,
    pub unknown: u32,
    pub up: u32,
    pub disabled: u32,
    /// The number of monitors with a failure that is not yet confirmed. These monitors are also
    /// included in the `up` count.
    pub failing_unconfirmed: u32,
}

impl BoardCounts {
    /// Increments the count for a monitor's state.
    pub fn add(&mut self, is_enabled: bool, verdict: Option<Verdict>) {
        let count = match (is_enabled, verdict) {
            (false, _) => &mut self.disabled,
            (_, Some(Verdict::Down)) => &mut self.down,
            (_, Some(Verdict::Degraded)) => &mut self.degraded,
            (_, Some(Verdict::Up)) => &mut self.up,
            _ => &mut self.unknown,
        };
        *count += 1;
    }
}

/// A monitor with its state in each region.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct BoardItem {
    pub id: Uuid,
    pub name: String,
    /// The monitor's display name, if it has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    #[cfg_attr(feature = "openapi", schema(value_type = String, example = "http"))]
    pub kind: OpenEnum<Kind>,
    pub target: String,
    pub labels: BTreeMap<String, String>,
    pub enabled: bool,
    /// The monitor's overall status: `up`, `degraded`, `down` or `unknown`.
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: OpenEnum<Verdict>,
    /// How widespread the failure is: `local` (too few regions to count as down), `regional` or
    /// `global` (all regions with data). Null if no region is failing.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Scope>))]
    pub scope: Option<OpenEnum<Scope>>,
    /// True if a region's latest check failed, but the monitor is still `up` because the failure is
    /// not yet confirmed. Omitted if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failing_unconfirmed: bool,
    /// When the status last changed.
    pub since: Timestamp,
    /// The end of the silence or maintenance window that is suppressing notifications. Null if
    /// there is none.
    pub held_until: Option<Timestamp>,
    /// The state in each region, in the same order as `regions`. Null for regions that do not run
    /// the monitor.
    pub seats: Vec<Option<BoardRegion>>,
}

/// The state of a monitor in one region.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = BoardSeat))]
pub struct BoardRegion {
    /// The monitor's state in this region: `up`, `degraded`, `down` or `unknown`.
    #[cfg_attr(feature = "openapi", schema(value_type = RegionHealth))]
    pub state: OpenEnum<RegionHealth>,
    /// True if the latest check failed, but the region is still `up` because the failure is not yet
    /// confirmed. Omitted if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub failing_unconfirmed: bool,
    /// True if this region's `up` state may be out of date, because it has not run a check since
    /// another region started failing. Omitted if false.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub awaiting_check: bool,
    /// The response time of the latest check, in milliseconds.
    pub duration: Option<f64>,
    pub reason: Option<String>,
    /// The unexpected HTTP status that caused the failure. Omitted for other failures, and for
    /// results stored by versions up to 0.4.0.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub status: Option<u16>,
}
