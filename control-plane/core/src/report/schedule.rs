//! A schedule that mails a report after each day, week or month.

use crate::calendar::{Calendar, CalendarUnit};
use crate::notification::suppression::line_problem;
use crate::notification::{Labels, check_recipients, check_time_zone, list};
use crate::selection::Selection;
use crate::status_page::TITLE_CHARS;
use crate::time::{TimeDelta, Timestamp};
use hyperverge_protocol::json::trimmed;
use hyperverge_protocol::limits::NAME_BYTES;
use hyperverge_protocol::names::{NAME_RULE, is_slug, slugs};
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Deserializer, Serialize, de};
use std::ops::Range;

const MINUTE_MS: TimeDelta = TimeDelta::from_mins(1);
/// A report waits this long after its period, so that late results are in it, ms.
const DELAY_MS: TimeDelta = TimeDelta::from_mins(60);
/// They take about three days.
const ATTEMPTS: i64 = 75;

/// A schedule that mails a report, an hour after each period has ended.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema), schema(as = NewReportSchedule))]
#[serde(deny_unknown_fields)]
pub struct ScheduleSpec {
    /// Letters, digits and hyphens, at most 63 characters. Unique in the organisation.
    #[serde(deserialize_with = "slugs")]
    pub name: String,
    /// The heading of the report, and the subject of the mail.
    #[serde(default, deserialize_with = "trimmed")]
    pub title: Option<String>,
    /// E-mail addresses. Each gets its own mail.
    #[serde(deserialize_with = "list")]
    pub to: Vec<String>,
    /// The period of a report. The default is `month`.
    #[serde(default, deserialize_with = "unit")]
    pub every: CalendarUnit,
    /// The time zone of the periods. The default is UTC.
    #[serde(default, deserialize_with = "trimmed")]
    pub time_zone: Option<String>,
    /// The names of the monitors. Without this and `labels`, the report has all monitors.
    #[serde(default, deserialize_with = "slugs")]
    pub monitors: Vec<String>,
    /// A monitor counts while it has all of these labels.
    #[serde(default)]
    #[cfg_attr(feature = "openapi", schema(value_type = std::collections::BTreeMap<String, String>))]
    pub labels: Labels,
    /// The label by whose values the report groups monitors.
    #[serde(default, deserialize_with = "trimmed")]
    pub group_by: Option<String>,
    /// `true` leaves out targets and internal names.
    #[serde(default)]
    pub public: bool,
}

fn unit<'de, D: Deserializer<'de>>(deserializer: D) -> Result<CalendarUnit, D::Error> {
    CalendarUnit::written(&String::deserialize(deserializer)?).map_err(de::Error::custom)
}

impl ScheduleSpec {
    pub fn selection(&self) -> Selection<'_> {
        Selection { monitors: &self.monitors, labels: &self.labels }
    }

    pub fn calendar(&self) -> Calendar {
        Calendar::new(self.time_zone.as_deref())
    }

    /// The first period whose report is due later than `after`, and when it is due.
    pub fn next(&self, after: Timestamp) -> (Range<Timestamp>, Timestamp) {
        let period = self.calendar().period(self.every, after - DELAY_MS);
        let due_at = period.end + DELAY_MS;
        (period, due_at)
    }

    /// Every rule that it breaks. Whether its monitors exist is not checked here.
    pub fn check(&self) -> Vec<FieldProblem> {
        let mut problems = [self.selection().check(), check_recipients(&self.to, "to")].concat();
        problems.extend(self.time_zone.as_deref().and_then(check_time_zone));
        problems.extend((!is_slug(&self.name)).then(|| FieldProblem::new("name", NAME_RULE)));
        problems.extend(self.title.iter().filter_map(|it| line_problem("title", it, TITLE_CHARS)));
        problems
            .extend(self.group_by.iter().filter_map(|it| line_problem("group_by", it, NAME_BYTES)));
        problems
    }
}

/// When a mail is tried again after `attempts` failures. The pause doubles up to about an hour.
pub fn retry_at(attempts: i64, now: Timestamp) -> Option<Timestamp> {
    (attempts < ATTEMPTS).then(|| now + MINUTE_MS * (1 << (attempts - 1).clamp(0, 6)))
}
