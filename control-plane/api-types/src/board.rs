//! The board: all monitors with their states.

use crate::{Timestamp, Word};
use hyperverge_control_core::correlation::{RegionState as RegionHealth, Scope, Verdict};
use hyperverge_protocol::monitor::Kind;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use uuid::Uuid;

/// All monitors, or those that changed.
// The server writes the items from its cache, without a copy.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(bound = ""))]
pub struct Board<I = BoardItem> {
    /// The names of all regions, in order.
    pub regions: Vec<String>,
    pub counts: BoardCounts,
    /// How far results are behind, if that is more than 90 seconds. A monitor without newer ones is not `up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behind_seconds: Option<i64>,
    /// Send it as `since` in the next request.
    pub next: i64,
    /// Monitors that were deleted after `since`.
    pub gone: Vec<Uuid>,
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<BoardItem>))]
    pub items: Vec<I>,
}

/// Some monitors, and the counts of all.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct BoardPage {
    /// The names of all regions, in order.
    pub regions: Vec<String>,
    pub counts: BoardCounts,
    /// How far results are behind, if that is more than 90 seconds. A monitor without newer ones is not `up`.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub behind_seconds: Option<i64>,
    pub items: Vec<BoardItem>,
    /// Send it as `cursor` to get the next page. Null on the last page.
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
}

impl BoardCounts {
    /// Counts a monitor.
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
    /// What people see in place of the name. Absent without one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub title: Option<String>,
    #[cfg_attr(feature = "openapi", schema(value_type = String, example = "http"))]
    pub kind: Word<Kind>,
    pub target: String,
    pub labels: BTreeMap<String, String>,
    pub enabled: bool,
    /// `up`, `degraded`, `down`, or `unknown`.
    #[cfg_attr(feature = "openapi", schema(value_type = Verdict))]
    pub verdict: Word<Verdict>,
    /// `local`, `regional` or `global`. Null if no region fails.
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Scope>))]
    pub scope: Option<Word<Scope>>,
    /// When the monitor got its present verdict.
    pub since: Timestamp,
    /// Until when a silence or maintenance window suppresses its notifications. Null without one.
    pub held_until: Option<Timestamp>,
    /// The state in each region, in the order of `regions`. Null for a region that does not check
    /// it.
    pub seats: Vec<Option<BoardRegion>>,
}

/// The state of a monitor in one region.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = BoardSeat))]
pub struct BoardRegion {
    /// `up`, `degraded`, `down`, or `unknown`.
    #[cfg_attr(feature = "openapi", schema(value_type = RegionHealth))]
    pub state: Word<RegionHealth>,
    /// The duration of the newest check, in milliseconds.
    pub duration: Option<f64>,
    pub reason: Option<String>,
}
