//! Silences and maintenance windows, which suppress notifications.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{Embedded, OpenEnum, Timestamp};
use hyperverge_control_core::notification::Selector;
use hyperverge_control_core::notification::month_day::MonthDay;
use hyperverge_control_core::notification::repeat::{self, Day, NEVER};
use hyperverge_control_core::notification::{Labels, suppression};
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A silence, which suppresses notifications about matching incidents that open or get worse.
/// Checks keep running, and when the silence ends you are notified of anything that is still
/// failing. Recovery notifications are still sent for incidents that you were already notified of.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Silence {
    /// The reason for the silence.
    pub comment: String,
    /// An incident to silence in addition to those selected by `matchers`. If it is the primary
    /// incident of a group, the whole group is silenced.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incident_id: Option<Uuid>,
    #[serde(flatten)]
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub shared: Suppression,
}

/// A request to create a silence.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewSilence {
    /// The reason for the silence.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Line))]
    pub comment: String,
    /// The monitors to silence. Required unless `incident_id` is set.
    #[serde(default)]
    pub matchers: Matchers,
    /// The ID of the incident to silence, which does not have to be about a monitor. If it is the
    /// primary incident of a group, the whole group is silenced. If `matchers` is omitted, later
    /// incidents of the same monitors are silenced too, unless the group has more than 200.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(example = json!(null)))]
    pub incident_id: Option<Uuid>,
    /// When the silence starts. If omitted or in the past, it starts now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<Timestamp>,
    /// When the silence ends.
    pub ends_at: Timestamp,
}

/// A maintenance window. It suppresses notifications in the same way as a silence.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MaintenanceWindow {
    /// A name that describes the maintenance.
    pub name: String,
    #[serde(flatten)]
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub shared: Suppression,
    /// The recurrence rule, if any. For a recurring window, `starts_at` and `ends_at` describe the
    /// first occurrence.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Repeats>, required = false))]
    pub repeats: Option<Embedded<Repeats>>,
    /// For a recurring window, the start of the current or next occurrence.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub next_starts_at: Option<Timestamp>,
    /// For a recurring window, the end of the current or next occurrence.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub next_ends_at: Option<Timestamp>,
}

/// A request to create a maintenance window.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewMaintenanceWindow {
    /// A name that describes the maintenance.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Line))]
    pub name: String,
    pub matchers: Matchers,
    /// When the window starts. If omitted or in the past, it starts now.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<Timestamp>,
    /// When the window ends.
    pub ends_at: Timestamp,
    /// Makes the window recur at the same local time. It starts with the earliest occurrence that
    /// has not ended, which takes effect immediately if it is already in progress.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats: Option<Repeats>,
}

/// The fields shared by silences and maintenance windows.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Suppression {
    pub id: Uuid,
    #[cfg_attr(feature = "openapi", schema(value_type = Matchers))]
    pub matchers: Embedded<suppression::Matchers>,
    /// Names in `matchers.monitors` that do not match an existing monitor.
    pub unknown_monitors: Vec<String>,
    /// The current state: `pending` (not yet in effect), `active` or `expired`.
    #[cfg_attr(feature = "openapi", schema(value_type = SuppressionState))]
    pub state: OpenEnum<SuppressionState>,
    pub starts_at: Timestamp,
    /// When notifications stop being suppressed.
    pub ends_at: Timestamp,
    pub created_by: Uuid,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// Incremented on every update.
    pub revision: i64,
    /// The name of the Git repository or other configuration source that defines this resource.
    /// Omitted if the resource was created manually.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// Selects the monitors whose notifications are suppressed. Set at least one field. A monitor must
/// match all that are set.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Matchers {
    /// The monitor must have all of these labels. The value `*` matches any value.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Labels, example = json!({ "team": "payments" })))]
    pub labels: Labels,
    /// A label selector that must also match, such as `env!=staging,tier in (1,2)`. Its plain
    /// conditions, such as `team=shop`, are stored in `labels`.
    #[serde(default, skip_serializing_if = "Selector::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<String>, example = "env!=staging"))]
    pub selector: Selector,
    /// The monitor must have one of these names. `*` matches every monitor.
    #[serde(deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<inputs::MonitorPattern>, max_items = 200, example = json!(["checkout-api"])))]
    pub monitors: Vec<String>,
}

impl Matchers {
    /// Returns the matchers as they are stored.
    pub fn normalised(mut self) -> Self {
        self.selector.move_plain_to(&mut self.labels);
        self
    }
}

/// A maintenance window's recurrence rule. Every occurrence starts at the same local time.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Repeats {
    /// The days of the week on which the window starts, such as `sunday`. If empty, it starts every
    /// day.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(example = json!(["sunday"])))]
    pub on: Vec<Day>,
    /// The days of the month on which the window starts, as an alternative to `on`. For example,
    /// `first sunday` to `fourth sunday`, `last friday`, `15` or `last day`. If a month is too
    /// short, its last day is used.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<inputs::MonthDay>, required = false, max_items = 31, example = json!([])))]
    pub monthly: Vec<MonthDay>,
    /// The time zone of the start time. Daylight saving time is taken into account.
    #[cfg_attr(feature = "openapi", schema(example = "Europe/Berlin"))]
    #[serde(deserialize_with = "trimmed")]
    pub time_zone: String,
    /// When the window stops recurring. If null, it recurs indefinitely.
    #[serde(default)]
    pub until: Option<Timestamp>,
}

impl From<Repeats> for repeat::Recurrence {
    fn from(Repeats { on: weekdays, monthly, time_zone, until }: Repeats) -> Self {
        let time_zone = time_zone.trim().to_owned();
        let until = until.map_or(NEVER, Into::into);
        Self { weekdays, monthly, time_zone, until, early_ends: Vec::new() }
    }
}

/// Whether a silence or maintenance window is currently in effect.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum SuppressionState {
    Pending,
    Active,
    Expired,
}
