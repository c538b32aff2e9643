//! Generates availability reports, either on demand through the API or on a schedule.
//!
//! `load` reads monitors in batches, and `builder` aggregates them into report rows. `model`
//! defines the finished report, from which every output format is rendered.

mod builder;
mod csv;
mod figures;
mod html;
mod load;
mod mail;
mod model;
mod public;
mod text;
mod untitled;

pub use csv::{CsvTable, render_csv};
pub use figures::{CheckCounts, TimeByVerdict};
pub use html::{STYLE, render_html};
pub use mail::{render_email_html, render_email_text};
pub use model::Report;
pub use untitled::schedule_warning;

use crate::limits::{
    COMPACTION_INTERVAL, CONNECTIONS_PER_REPORT, HISTORY_BATCH_SIZE, MAX_CONCURRENT_REPORTS,
    MAX_REPORT_MONITORS, MIN_COMPACTION_AGE,
};
use crate::objectives;
use builder::ReportBuilder;
use futures_util::future::BoxFuture;
use futures_util::{StreamExt, TryStreamExt, stream};
use hyperverge_api_types::{ErrorBudget, Timestamp as ApiTimestamp};
use hyperverge_control_core::calendar::{Calendar, CalendarUnit};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::notification::Labels;
use hyperverge_control_core::notification::Selector;
use hyperverge_control_core::objective::Budget;
use hyperverge_control_core::report::ScheduleSpec;
use hyperverge_control_core::selection::{KnownMonitor, SelectedMonitor, Selection};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::charts::MIN_SUMMARY_STEP;
use hyperverge_control_store::objectives::StoredObjective;
use hyperverge_control_store::{Store, StoreError, Tx, definitions, organisations, uptime_history};
use hyperverge_protocol::problem::FieldProblem;
use model::ReportObjective;
use std::collections::BTreeMap;
use std::ops::Range;
use tokio::sync::Semaphore;

static REPORT_PERMITS: Semaphore = Semaphore::const_new(MAX_CONCURRENT_REPORTS);

/// The period, monitors and options for a report.
#[derive(Debug)]
pub struct ReportRequest {
    /// The reporting period, which must be in the past.
    pub period: Range<Timestamp>,
    /// Whether the period ends at the time of the request.
    pub is_ongoing: bool,
    pub calendar: Calendar,
    pub monitors: Vec<String>,
    pub labels: Labels,
    pub selector: Selector,
    pub group_by: Option<String>,
    pub title: Option<String>,
    pub is_public: bool,
    /// If the report has more monitors than this, its check statistics omit the last few hours.
    pub max_monitors_for_recent_checks: usize,
}

impl ReportRequest {
    pub fn from_schedule(schedule: ScheduleSpec, period: Range<Timestamp>) -> Self {
        let calendar = schedule.calendar();
        let ScheduleSpec { monitors, labels, selector, group_by, title, public: is_public, .. } =
            schedule;
        Self {
            period,
            is_ongoing: false,
            calendar,
            monitors,
            labels,
            selector,
            group_by,
            title,
            is_public,
            max_monitors_for_recent_checks: MAX_REPORT_MONITORS,
        }
    }

    /// Returns the time after which checks are omitted, or `None` if all checks are included.
    fn checks_cutoff(&self, monitor_count: usize, now: Timestamp) -> Option<Timestamp> {
        let compacted_until = now - TimeDelta::from_std(MIN_COMPACTION_AGE + COMPACTION_INTERVAL);
        let summarised_until = compacted_until - compacted_until % MIN_SUMMARY_STEP.to_millis();
        (monitor_count > self.max_monitors_for_recent_checks && compacted_until < self.period.end)
            .then_some(summarised_until)
    }

    /// Returns the time that error budgets cover. A report on the current month so far allows the
    /// whole month's downtime, as a monthly SLO does.
    fn budget_window(&self) -> Range<Timestamp> {
        let month = self.calendar.period(CalendarUnit::Month, self.period.start);
        let is_month_so_far =
            self.is_ongoing && month.start == self.period.start && month.contains(&self.period.end);
        if is_month_so_far { month } else { self.period.clone() }
    }

    pub fn selection(&self) -> Selection<'_> {
        Selection { monitors: &self.monitors, labels: &self.labels, selector: &self.selector }
    }
}

/// An error generating a report.
#[derive(Debug, thiserror::Error)]
pub enum ReportError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error("{0}")]
    TooLarge(FieldProblem),
}

/// Returns the reason not to email a schedule's report for `period`, if it would be empty.
pub async fn describe_empty_selection(
    tx: &mut Tx,
    organisation: OrganisationId,
    schedule: &ScheduleSpec,
    period: &Range<Timestamp>,
) -> Result<Option<&'static str>, StoreError> {
    const NO_MATCH: &str = "the report was not sent, because the schedule selects no monitors in \
        that period; check its monitors and labels";
    const TOO_NEW: &str = "the report was not sent, because all of its monitors were created after \
        its period ended; they will be in the next scheduled report";

    let monitors = uptime_history::load_known_monitors(tx, organisation, period.start).await?;
    let members = schedule.selection().select(&monitors, period);
    if members.iter().any(|member| member.monitor.existed_before(period.end)) {
        return Ok(None);
    }

    for batch in members.chunks(HISTORY_BATCH_SIZE) {
        let ids = Vec::from_iter(batch.iter().map(|member| member.monitor.id));
        let mut histories = uptime_history::load(tx, organisation, &ids, period).await?;
        for member in batch {
            let history = histories.remove(&member.monitor.id).unwrap_or_default();
            if builder::has_row(member, &history, period) {
                return Ok(None);
            }
        }
    }
    Ok(Some(if members.is_empty() { NO_MATCH } else { TOO_NEW }))
}

/// Generates a report.
///
/// Each batch of monitors uses a separate transaction, to keep transactions short for large
/// reports.
pub fn build<'a>(
    store: &'a Store,
    organisation: OrganisationId,
    request: &'a ReportRequest,
) -> BoxFuture<'a, Result<Report, ReportError>> {
    Box::pin(async move {
        let _permit = REPORT_PERMITS.acquire().await;
        let period = &request.period;
        let mut tx = store.read().await?;
        let known_monitors =
            uptime_history::load_known_monitors(&mut tx, organisation, period.start).await?;
        let name = organisations::display_name(&mut tx, organisation).await?.unwrap_or_default();
        let now = tx.now().await?;
        drop(tx);

        let mut members = request.selection().select(&known_monitors, period);
        if members.len() > MAX_REPORT_MONITORS {
            let message = format!("must select at most {MAX_REPORT_MONITORS} monitors");
            return Err(ReportError::TooLarge(FieldProblem::new("label", message)));
        }
        members.sort_by_key(|member| (member.latest_identity().name.clone(), member.monitor.id));

        let mut builder = ReportBuilder::new(request, &members).map_err(ReportError::TooLarge)?;
        let checks_until = request.checks_cutoff(members.len(), now);
        let load_batch =
            |batch| load::load_monitors(store, organisation, batch, period, checks_until);
        let batches = Vec::from_iter(members.chunks(HISTORY_BATCH_SIZE).map(load_batch));
        let mut batches = stream::iter(batches).buffered(CONNECTIONS_PER_REPORT);
        while let Some(batch) = batches.try_next().await? {
            batch.iter().for_each(|monitor| builder.add(monitor));
        }

        let mut report = builder.finish(name, now);
        report.checks_until = checks_until.map(ApiTimestamp::from);
        report.objectives =
            evaluate_objectives(store, organisation, &known_monitors, &members, request).await?;
        if request.is_public {
            public::redact(&mut report);
        }
        Ok(report)
    })
}

/// Evaluates the SLOs whose monitors and time ranges are fully covered by the report.
///
/// Other SLOs are omitted because they may belong to a different customer.
async fn evaluate_objectives(
    store: &Store,
    organisation: OrganisationId,
    known_monitors: &[KnownMonitor],
    report_members: &[SelectedMonitor<'_>],
    request: &ReportRequest,
) -> Result<Vec<ReportObjective>, StoreError> {
    let period = &request.period;
    let window = request.budget_window();
    let members_by_id =
        BTreeMap::from_iter(report_members.iter().map(|member| (member.monitor.id, member)));
    let is_reported = |member: &SelectedMonitor<'_>| {
        members_by_id.get(&member.monitor.id).is_some_and(|included| included.covers(member))
    };
    let stored_objectives: Vec<StoredObjective> =
        definitions::find(&mut store.read().await?, organisation, None).await?;

    let mut rows = Vec::new();
    for StoredObjective { spec, .. } in stored_objectives {
        let mut members = spec.selection().select(known_monitors, period);
        members.retain(|member| is_reported(member) || member.monitor.existed_before(period.end));
        if members.is_empty() || !members.iter().all(is_reported) {
            continue;
        }

        let history =
            objectives::load_history(store, organisation, &spec, &members, period, None).await?;
        let budget =
            Budget::from_timeline(&history.corrected_timeline, spec.target, &window, period.end);
        if budget.time.known_time() == TimeDelta::ZERO
            && !members.iter().any(|member| member.monitor.existed_before(period.end))
        {
            continue;
        }

        rows.push(ReportObjective {
            name: spec.name,
            title: spec.title,
            target: spec.target.percent(),
            latency: spec.latency.map(|latency| latency.to_string()),
            count_maintenance: spec.count_maintenance,
            budget: ErrorBudget::new(
                &budget,
                spec.target,
                history.measured_timeline.time_spent(period.clone()).uptime(),
            ),
            curve: budget.burn_down_curve(&history.corrected_timeline, period),
        });
    }

    rows.sort_by(|a, b| a.name.cmp(&b.name));
    Ok(rows)
}
