//! Objectives, with the state of their error budgets.

use crate::{Timestamp, Word};
use hyperverge_control_core::objective::{Budget, ObjectiveStatus};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use uuid::Uuid;

/// An objective. `NewObjective` describes the fields that you set.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Objective {
    pub id: Uuid,
    pub name: String,
    pub title: Option<String>,
    pub monitors: Vec<String>,
    pub labels: BTreeMap<String, String>,
    /// A percentage.
    pub target: f64,
    pub latency: Option<String>,
    pub window: String,
    pub time_zone: Option<String>,
    pub count_maintenance: bool,
    pub alerts: bool,
    pub notify: Vec<String>,
    /// Null for some seconds after a change, and if no scheduler has renewed it for 15 minutes.
    pub state: Option<ObjectiveState>,
    /// Increases with each change.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// The source whose files describe it. Absent if it was made by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// An objective in its present window.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ObjectiveState {
    /// When this was calculated.
    pub at: Timestamp,
    pub from: Timestamp,
    /// The end of the window. That of a month is in the future.
    pub to: Timestamp,
    pub budget: ErrorBudget,
    /// `budget.left` at evenly spaced moments between `from` and `at`. Null before the first data.
    pub curve: Vec<Option<f64>>,
    /// By window: `1h`, `6h`, `1d` and `3d`. At 1, the budget lasts exactly. Null without data.
    pub burn_rates: BTreeMap<String, Option<f64>>,
    /// The monitors that it selects now.
    pub monitors: usize,
    /// Those of them that are paused or have no data now. The others decide without them.
    pub monitors_without_data: usize,
    /// Its open incident.
    pub incident: Option<Uuid>,
}

/// How an objective has done over some time.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ErrorBudget {
    #[cfg_attr(feature = "openapi", schema(value_type = ObjectiveStatus))]
    pub status: Word<ObjectiveStatus>,
    /// The share of good time, from 0 to 1, rounded down. Null without data.
    pub achieved: Option<f64>,
    /// The same without corrections.
    pub measured: Option<f64>,
    /// The share of the budget that is left. Below 0, the objective is missed. Null without data.
    pub left: Option<f64>,
    /// The bad time that the target allows.
    pub allowed_seconds: f64,
    pub bad_seconds: f64,
    pub good_seconds: f64,
    /// Time without data, which is neither good nor bad.
    pub unknown_seconds: f64,
}

impl ErrorBudget {
    pub fn new(budget: &Budget, measured: Option<f64>) -> Self {
        let time = budget.time;
        Self {
            status: budget.status().into(),
            achieved: time.uptime(),
            measured,
            left: budget.left(),
            allowed_seconds: budget.allowed_ms.floor() / 1e3,
            bad_seconds: time.down.as_secs_f64(),
            good_seconds: (time.up + time.degraded).as_secs_f64(),
            unknown_seconds: time.unknown.as_secs_f64(),
        }
    }
}
