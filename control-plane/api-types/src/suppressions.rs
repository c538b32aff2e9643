//! Silences and maintenance windows, which suppress notifications.

#[cfg(feature = "openapi")]
use crate::inputs;
use crate::{Embedded, Timestamp, Word};
use hyperverge_control_core::notification::month_day::MonthDay;
use hyperverge_control_core::notification::repeat::{self, Day, NEVER};
use hyperverge_control_core::notification::{Labels, suppression};
use hyperverge_protocol::names::slugs;
use serde::{Deserialize, Serialize};
use uuid::Uuid;

/// A silence. It suppresses notifications that a matching incident begins or gets worse. When it
/// ends, you are notified of what still fails. Checks continue. If you were notified of a beginning
/// before, you are also notified of the end.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Silence {
    /// The reason.
    pub comment: String,
    /// The incident that it covers, with the group that this leads, besides what `matchers` names.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub incident_id: Option<Uuid>,
    #[serde(flatten)]
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub shared: Suppression,
}

/// A new silence.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewSilence {
    /// The reason.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Line))]
    pub comment: String,
    /// Required without `incident_id`.
    #[serde(default)]
    pub matchers: Matchers,
    /// Covers this incident of any subject, and the group that it leads. Without `matchers`, the
    /// silence also covers later incidents of the same monitor.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(example = json!(null)))]
    pub incident_id: Option<Uuid>,
    /// The start. The default is now, which also replaces a time in the past.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<Timestamp>,
    /// The end.
    pub ends_at: Timestamp,
}

/// A maintenance window. It suppresses notifications in the same way as a silence.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct MaintenanceWindow {
    /// A name for the work.
    pub name: String,
    #[serde(flatten)]
    #[cfg_attr(feature = "openapi", schema(inline))]
    pub shared: Suppression,
    /// How the window repeats. Absent if it does not. `starts_at` and `ends_at` are those of the
    /// first time.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(value_type = Option<Repeats>, required = false))]
    pub repeats: Option<Embedded<Repeats>>,
    /// For a repeating window: the start of the present time, or of the next one.
    #[serde(skip_serializing_if = "Option::is_none")]
    #[cfg_attr(feature = "openapi", schema(required = false))]
    pub next_starts_at: Option<Timestamp>,
}

/// A new maintenance window.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct NewMaintenanceWindow {
    /// A name for the work.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Line))]
    pub name: String,
    pub matchers: Matchers,
    /// The start. The default is now, which also replaces a time in the past.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub starts_at: Option<Timestamp>,
    /// The end.
    pub ends_at: Timestamp,
    /// Repeats the window at the same local time. The first time is the next one that is not over. If
    /// it is under way, it is active from now on.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub repeats: Option<Repeats>,
}

/// The fields of an answer, without the text.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Suppression {
    pub id: Uuid,
    #[cfg_attr(feature = "openapi", schema(value_type = Matchers))]
    pub matchers: Embedded<suppression::Matchers>,
    /// Names in `matchers.monitors` for which there is no monitor now.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(required = true))]
    pub unknown_monitors: Vec<String>,
    /// `pending`, `active` or `expired`.
    #[cfg_attr(feature = "openapi", schema(value_type = SuppressionState))]
    pub state: Word<SuppressionState>,
    pub starts_at: Timestamp,
    /// The end.
    pub ends_at: Timestamp,
    pub created_by: Uuid,
    pub created_at: Timestamp,
    /// Increases with each change.
    pub revision: i64,
    /// The source whose files describe it. Absent if it was made by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// The monitors whose notifications are suppressed. Set `labels`, `monitors` or both. Both must
/// match.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields, default)]
pub struct Matchers {
    /// The monitor must have all of these labels. The value `*` matches any value.
    #[cfg_attr(feature = "openapi", schema(value_type = inputs::Labels, example = json!({ "team": "payments" })))]
    pub labels: Labels,
    /// The monitor must have one of these names. `*` matches every monitor.
    #[serde(deserialize_with = "slugs")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<inputs::MonitorPattern>, max_items = 200, example = json!(["checkout-api"])))]
    pub monitors: Vec<String>,
}

/// How a maintenance window repeats. It always starts at the same local time.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(deny_unknown_fields)]
pub struct Repeats {
    /// The days on which it starts, such as `sunday`. Empty means every day.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(example = json!(["sunday"])))]
    pub on: Vec<Day>,
    /// The days of each month on which it starts, instead of `on`: `first sunday` to `fourth sunday`,
    /// `last friday`, `15` or `last day`. A month that is too short uses its last day.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    #[cfg_attr(feature = "openapi", schema(value_type = Vec<inputs::MonthDay>, required = false, max_items = 31, example = json!([])))]
    pub monthly: Vec<MonthDay>,
    /// The time zone of the local time. Changes to daylight saving time are followed.
    #[cfg_attr(feature = "openapi", schema(example = "Europe/Berlin"))]
    pub time_zone: String,
    /// When the window stops repeating. Null means never.
    #[serde(default)]
    pub until: Option<Timestamp>,
}

impl From<Repeats> for repeat::Repeats {
    fn from(Repeats { on, monthly, time_zone, until }: Repeats) -> Self {
        let time_zone = time_zone.trim().to_owned();
        Self { on, monthly, time_zone, until: until.map_or(NEVER, Into::into) }
    }
}

/// Whether a silence or maintenance window suppresses notifications now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[serde(rename_all = "lowercase")]
pub enum SuppressionState {
    Pending,
    Active,
    Expired,
}
