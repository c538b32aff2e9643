//! Generates availability reports, either on demand through the API or on a schedule.
//!
//! `load` reads monitors in batches, and `builder` aggregates them into report rows. `model`
//! defines the finished report, from which every output format is rendered.

mod csv;
mod figures;
mod html;
mod load;
mod mail;
mod model;
mod public;
mod sums;
mod text;

pub use csv::{CsvTable, csv};
pub use figures::{CheckCounts, TimeByVerdict};
pub use html::{STYLE, html};
pub use mail::{mail_html, mail_text};
pub use model::Report;

use crate::limits::{
    MIN_COMPACTION_AGE, COMPACTION_INTERVAL, PASTS_READ, REPORT_MONITORS, REPORT_READERS,
    REPORTS_AT_ONCE,
};
use crate::objectives;
use futures_util::future::BoxFuture;
use futures_util::{StreamExt, TryStreamExt, stream};
use hyperverge_api_types::{ErrorBudget, Timestamp as ApiTimestamp};
use hyperverge_control_core::calendar::Calendar;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::notification::Labels;
use hyperverge_control_core::objective::Budget;
use hyperverge_control_core::report::ScheduleSpec;
use hyperverge_control_core::selection::{KnownMonitor, SelectedMonitor, Selection};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::charts::MIN_SUMMARY_STEP;
use hyperverge_control_store::objectives::StoredObjective;
use hyperverge_control_store::{Store, StoreError, definitions, organisations, pasts};
use hyperverge_protocol::problem::FieldProblem;
use model::ReportObjective;
use std::collections::BTreeMap;
use std::ops::Range;
use sums::Sums;
use tokio::sync::Semaphore;

static PLACES: Semaphore = Semaphore::const_new(REPORTS_AT_ONCE);

/// The period, monitors and options for a report.
#[derive(Debug)]
pub struct ReportRequest {
    /// The reporting period, which must be in the past.
    pub period: Range<Timestamp>,
    pub calendar: Calendar,
    pub monitors: Vec<String>,
    pub labels: Labels,
    pub group_by: Option<String>,
    pub title: Option<String>,
    pub is_public: bool,
    /// If the report has more monitors than this, its check statistics omit the last few hours.
    pub recent_monitors: usize,
}

impl ReportRequest {
    pub fn of_schedule(schedule: ScheduleSpec, period: Range<Timestamp>) -> Self {
        let calendar = schedule.calendar();
        let ScheduleSpec { monitors, labels, group_by, title, public: is_public, .. } = schedule;
        Self {
            period,
            calendar,
            monitors,
            labels,
            group_by,
            title,
            is_public,
            recent_monitors: REPORT_MONITORS,
        }
    }

    /// Returns the time after which checks are omitted, or `None` if all checks are included.
    fn checks_until(&self, monitors: usize, now: Timestamp) -> Option<Timestamp> {
        let packed_until = now - TimeDelta::from_std(MIN_COMPACTION_AGE + COMPACTION_INTERVAL);
        let summarised_until = packed_until - packed_until % MIN_SUMMARY_STEP.to_millis();
        (monitors > self.recent_monitors && packed_until < self.period.end)
            .then_some(summarised_until)
    }

    pub fn selection(&self) -> Selection<'_> {
        Selection { monitors: &self.monitors, labels: &self.labels }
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
        let (_place, period) = (PLACES.acquire().await, &request.period);
        let mut tx = store.read().await?;
        let known = pasts::load_known_monitors(&mut tx, organisation, period.start).await?;
        let name = organisations::name(&mut tx, organisation).await?;
        let name = name.filter(|name| name != organisations::DEFAULT_NAME).unwrap_or_default();
        let now = tx.now().await?;
        drop(tx);

        let mut members = request.selection().select(&known, period);
        if members.len() > REPORT_MONITORS {
            let rule = format!("must select at most {REPORT_MONITORS} monitors");
            return Err(ReportError::TooLarge(FieldProblem::new("label", rule)));
        }
        members.sort_by_key(|it| (it.latest_identity().name.clone(), it.monitor.id));

        let mut sums = Sums::new(request, &members).map_err(ReportError::TooLarge)?;
        let checks_until = request.checks_until(members.len(), now);
        let read = |some| load::monitors(store, organisation, some, period, checks_until);
        let batches = Vec::from_iter(members.chunks(PASTS_READ).map(read));
        let mut batches = stream::iter(batches).buffered(REPORT_READERS);
        while let Some(batch) = batches.try_next().await? {
            batch.iter().for_each(|monitor| sums.add(monitor));
        }

        let mut report = sums.finish(name, now);
        report.checks_until = checks_until.map(ApiTimestamp::from);
        report.objectives = judge(store, organisation, (&known, &members), period).await?;
        if request.is_public {
            public::remove_internals(&mut report);
        }
        Ok(report)
    })
}

/// Evaluates the SLOs whose monitors and time ranges are fully covered by the report.
///
/// Other SLOs are omitted because they may belong to a different customer.
async fn judge(
    store: &Store,
    organisation: OrganisationId,
    (known, reported): (&[KnownMonitor], &[SelectedMonitor<'_>]),
    period: &Range<Timestamp>,
) -> Result<Vec<ReportObjective>, StoreError> {
    let reported = BTreeMap::from_iter(reported.iter().map(|it| (it.monitor.id, it)));
    let is_reported =
        |member: &SelectedMonitor<'_>| reported.get(&member.monitor.id).is_some_and(|it| it.covers(member));
    let all: Vec<StoredObjective> =
        definitions::find(&mut store.read().await?, organisation, None).await?;

    let mut judged = Vec::new();
    for StoredObjective { spec, .. } in all {
        let mut members = spec.selection().select(known, period);
        members.retain(|it| is_reported(it) || it.monitor.existed_before(period.end));
        if members.is_empty() || !members.iter().all(is_reported) {
            continue;
        }

        let past = objectives::past(store, organisation, (&spec, &members), period, None).await?;
        let budget = Budget::from_timeline(&past.corrected, spec.target, period, period.end);
        if budget.time.known_time() == TimeDelta::ZERO
            && !members.iter().any(|it| it.monitor.existed_before(period.end))
        {
            continue;
        }

        judged.push(ReportObjective {
            name: spec.name,
            title: spec.title,
            target: spec.target.percent(),
            latency: spec.latency.map(|it| it.to_string()),
            count_maintenance: spec.count_maintenance,
            budget: ErrorBudget::new(&budget, past.measured.time_spent(period.clone()).uptime()),
            curve: budget.burn_down_curve(&past.corrected, period),
        });
    }

    judged.sort_by(|one, other| one.name.cmp(&other.name));
    Ok(judged)
}
