//! Service level objectives (SLOs) and their error budgets.

use crate::{OpenEnum, Timestamp};
use hyperverge_control_core::notification::Selector;
use hyperverge_control_core::objective::{Budget, ObjectiveStatus, Target};
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use uuid::Uuid;

/// A service level objective (SLO). Its writable fields are described under `POST /objectives`.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Objective {
    pub id: Uuid,
    pub name: String,
    pub title: Option<String>,
    pub monitors: Vec<String>,
    pub labels: BTreeMap<String, String>,
    /// The conditions that `labels` can't express, such as `env!=staging`. Omitted if there are none.
    #[serde(default, skip_serializing_if = "Selector::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = String, required = false))]
    pub selector: Selector,
    /// The SLO target, as a percentage.
    pub target: f64,
    pub latency: Option<String>,
    pub window: String,
    pub time_zone: Option<String>,
    pub count_maintenance: bool,
    pub alerts: bool,
    pub notify: Vec<String>,
    /// The SLO's current state. Null for a few seconds after an update, or if it has not been
    /// recalculated in the last 15 minutes.
    pub state: Option<ObjectiveState>,
    /// Incremented on every update.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// The name of the Git repository or other configuration source that defines this SLO. Omitted
    /// if the SLO was created manually.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// The state of an SLO in its current window.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ObjectiveState {
    /// When the state was calculated.
    pub at: Timestamp,
    pub from: Timestamp,
    /// The end of the window. For a calendar month, this is in the future.
    pub to: Timestamp,
    pub budget: ErrorBudget,
    /// The remaining error budget (`budget.left`), sampled at even intervals between `from` and
    /// `at`. Samples are null until data is available.
    pub curve: Vec<Option<f64>>,
    /// Burn rates keyed by window: `1h`, `6h`, `1d` and `3d`. A rate of 1 consumes exactly the
    /// whole budget. Null if there is no data.
    pub burn_rates: BTreeMap<String, Option<f64>>,
    /// The number of monitors that the SLO currently selects.
    pub monitors: usize,
    /// The number of selected monitors that are paused or have no data. The SLO is calculated from
    /// the remaining monitors.
    pub monitors_without_data: usize,
    /// The ID of the SLO's open incident, if any.
    pub incident: Option<Uuid>,
}

/// An SLO's compliance and error budget over a period.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ErrorBudget {
    #[cfg_attr(feature = "openapi", schema(value_type = ObjectiveStatus))]
    pub status: OpenEnum<ObjectiveStatus>,
    /// Whether `achieved` is below the target. A monthly SLO is then still `met` while the rest of
    /// the month can make up for it.
    #[serde(default)]
    pub below_target: bool,
    /// The fraction of time for which the SLO was met, from 0 to 1, rounded down. Null if there is
    /// no data.
    pub achieved: Option<f64>,
    /// The fraction of time for which the SLO was met, before manual uptime corrections.
    pub measured: Option<f64>,
    /// The fraction of the budget remaining. A negative value means that the SLO was missed. Null
    /// if there is no data.
    pub left: Option<f64>,
    /// The total error budget, in seconds.
    pub allowed_seconds: f64,
    pub bad_seconds: f64,
    pub good_seconds: f64,
    /// Time without data, which counts neither for nor against the SLO.
    pub unknown_seconds: f64,
}

impl ErrorBudget {
    pub fn new(budget: &Budget, target: Target, uncorrected_uptime: Option<f64>) -> Self {
        let time = budget.time;
        Self {
            status: budget.status().into(),
            below_target: time.down.as_millis() as f64 > target.allowed_downtime(time.known_time()),
            achieved: time.uptime(),
            measured: uncorrected_uptime,
            left: budget.remaining_fraction(),
            allowed_seconds: budget.allowed_ms.floor() / 1e3,
            bad_seconds: time.down.as_secs_f64(),
            good_seconds: (time.up + time.degraded).as_secs_f64(),
            unknown_seconds: time.unknown.as_secs_f64(),
        }
    }

    /// Returns the status as reports and the CLI show it.
    pub fn status_text(&self) -> String {
        if self.status.is(ObjectiveStatus::Met) && self.below_target {
            return "below target so far".to_owned();
        }
        if self.status.is(ObjectiveStatus::Unknown) && self.achieved.is_some() {
            return "no data now".to_owned();
        }
        self.status.to_string()
    }
}
