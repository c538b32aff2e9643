//! Schedules that mail reports.

use crate::{Timestamp, Word};
use hyperverge_control_core::calendar::CalendarUnit;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;
use uuid::Uuid;

/// A schedule that mails a report. `NewReportSchedule` describes the fields that you set.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReportSchedule {
    pub id: Uuid,
    pub name: String,
    pub title: Option<String>,
    pub to: Vec<String>,
    #[cfg_attr(feature = "openapi", schema(value_type = CalendarUnit))]
    pub every: Word<CalendarUnit>,
    pub time_zone: Option<String>,
    pub monitors: Vec<String>,
    pub labels: BTreeMap<String, String>,
    pub group_by: Option<String>,
    pub public: bool,
    pub state: ReportScheduleState,
    /// Increases with each change.
    pub revision: i64,
    pub created_at: Timestamp,
    pub updated_at: Timestamp,
    /// The source whose files describe it. Absent if it was made by hand.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
}

/// What a schedule has sent, and when it sends again.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReportScheduleState {
    pub next_at: Timestamp,
    /// The newest mail to each recipient.
    pub mails: Vec<ReportMail>,
}

/// A report to one recipient.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct ReportMail {
    pub recipient: String,
    /// The start of the report's period.
    pub from: Timestamp,
    /// Its end.
    pub to: Timestamp,
    /// When the mail server accepted it.
    pub sent_at: Option<Timestamp>,
    /// The next attempt. Null if it is sent, or was given up.
    pub next_at: Option<Timestamp>,
    /// Why the last attempt failed.
    pub failure: Option<String>,
}
