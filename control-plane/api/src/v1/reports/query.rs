//! Parses and validates the query parameters for `GET /reports`.

use crate::Problem;
use crate::limits::{MAX_REPORT_UNCOMPACTED_MONITORS, MAX_UPTIME_DAYS};
use crate::v1::monitors::filter::parse_selector;
use crate::v1::named;
use hyperverge_api_types::timestamp;
use hyperverge_control_core::calendar::{Calendar, CalendarUnit};
use hyperverge_control_core::notification::suppression::validate_single_line;
use hyperverge_control_core::notification::validate_time_zone;
use hyperverge_control_core::status_page::MAX_TITLE_CHARS;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::reports::{CsvTable, ReportRequest};
use hyperverge_protocol::names::to_slug;
use serde::Deserialize;
use std::ops::Range;

const DAY: TimeDelta = TimeDelta::from_days(1);

/// The time range, monitors and output format of a report.
#[derive(Debug, Deserialize, utoipa::IntoParams)]
#[serde(deny_unknown_fields)]
#[into_params(parameter_in = Query)]
pub(super) struct ReportQuery {
    /// A calendar month, such as `2026-03`. Use instead of `from` and `to`.
    month: Option<String>,
    /// Start of the period, such as `2026-03-01`. Times without a UTC offset are interpreted in
    /// `time_zone`.
    from: Option<String>,
    /// End of the period (exclusive), such as `2026-04-01`. Defaults to the current time.
    to: Option<String>,
    /// The report's time zone, such as `Europe/Berlin`. Defaults to UTC.
    time_zone: Option<String>,
    /// A comma-separated list of monitor names.
    monitor: Option<String>,
    /// A label selector, such as `team=payments,env!=staging`. A monitor is included for the
    /// periods in which its labels matched.
    label: Option<String>,
    /// The label to group monitors by. By default, monitors are grouped by labels that have few
    /// distinct values.
    group_by: Option<String>,
    /// The report's title.
    title: Option<String>,
    /// If `true`, omits targets and internal names so that the report can be shared with customers.
    /// Monitors without a title appear as "Service 1", "Service 2" and so on, and the
    /// `hyperverge-warning` response header then says which monitors need a title.
    public: Option<bool>,
    /// The output format: `json` (default), `html` or `csv`.
    format: Option<String>,
    /// The table to export as CSV: `monitors` (default), `labels`, `regions`, `objectives`,
    /// `outages` or `corrections`.
    table: Option<String>,
}

#[derive(Debug, Clone, Copy)]
pub(super) enum Format {
    Json,
    Html,
    Csv(CsvTable),
}

impl ReportQuery {
    pub(super) fn output_format(&self) -> Result<Format, Problem> {
        let table = named::parse_choice("table", self.table.as_deref(), &CsvTable::ALL)?;
        let csv = Format::Csv(table.unwrap_or(CsvTable::Monitors));
        let formats = [("json", Format::Json), ("html", Format::Html), ("csv", csv)];
        match named::parse_choice("format", self.format.as_deref(), &formats)?
            .unwrap_or(Format::Json)
        {
            Format::Json | Format::Html if table.is_some() => {
                Err(Problem::invalid_field("table", "can only be used with the `csv` format"))
            }
            format => Ok(format),
        }
    }

    pub(super) fn to_request(&self, now: Timestamp) -> Result<ReportRequest, Problem> {
        let non_empty = |param: &Option<String>| {
            param.as_deref().map(str::trim).filter(|value| !value.is_empty()).map(str::to_owned)
        };
        let (labels, selector) = parse_selector(self.label.as_deref())?.split();
        let calendar = Calendar::new(self.time_zone.as_deref());
        let names = self.monitor.iter().flat_map(|names| names.split(','));
        let period = self.resolve_period(&calendar, now)?;
        let request = ReportRequest {
            is_ongoing: period.end == now,
            period,
            calendar,
            monitors: names.map(|name| to_slug(name.to_owned())).collect(),
            labels,
            selector,
            group_by: non_empty(&self.group_by),
            title: non_empty(&self.title),
            is_public: self.public.unwrap_or(false),
            max_monitors_for_recent_checks: MAX_REPORT_UNCOMPACTED_MONITORS,
        };

        let mut problems = request.selection().validate();
        problems.extend(self.time_zone.as_deref().and_then(validate_time_zone));
        problems.extend(
            request
                .title
                .iter()
                .filter_map(|title| validate_single_line("title", title, MAX_TITLE_CHARS)),
        );
        if problems.is_empty() { Ok(request) } else { Err(Problem::invalid(problems)) }
    }

    /// Resolves the reporting period, clamping its end to `now`.
    fn resolve_period(
        &self,
        calendar: &Calendar,
        now: Timestamp,
    ) -> Result<Range<Timestamp>, Problem> {
        let parse_time = |field: &str, text: &str| {
            let message = "must be a date or a time, such as 2026-03-01 or 2026-03-01 12:00";
            let literal_now = text.trim().eq_ignore_ascii_case("now").then_some(now);
            timestamp::parse_in(text, calendar)
                .map(Timestamp::from_millis)
                .or(literal_now)
                .ok_or_else(|| Problem::invalid_field(field, message))
        };

        let (field, period) = match (&self.month, &self.from, &self.to) {
            (None, None, None) => ("month", calendar.previous_period(CalendarUnit::Month, now)),
            (Some(month), None, None) => {
                let first_day = timestamp::parse_in(&format!("{}-01", month.trim()), calendar);
                let first_day = first_day.ok_or_else(|| {
                    Problem::invalid_field("month", "must be a month such as 2026-03")
                })?;
                ("month", calendar.period(CalendarUnit::Month, Timestamp::from_millis(first_day)))
            }
            (Some(_), ..) => {
                return Err(Problem::invalid_field("month", "cannot be used with `from` or `to`"));
            }
            (None, None, Some(_)) => {
                return Err(Problem::invalid_field("from", "is required when `to` is set"));
            }
            (None, Some(from), None) => ("from", parse_time("from", from)?..now),
            (None, Some(from), Some(to)) => {
                ("from", parse_time("from", from)?..parse_time("to", to)?)
            }
        };

        match period.start..period.end.min(now) {
            _ if period.start >= now => {
                Err(Problem::invalid_field(field, "must not be in the future"))
            }
            clamped_period if clamped_period.is_empty() => Err(Problem::invalid_field(
                "to",
                "must be after `from` (the end of the period is exclusive)",
            )),
            clamped_period if clamped_period.end - clamped_period.start > MAX_UPTIME_DAYS * DAY => {
                Err(Problem::invalid_field(
                    "from",
                    format!("must be within {MAX_UPTIME_DAYS} days of `to`"),
                ))
            }
            clamped_period => Ok(clamped_period),
        }
    }
}
