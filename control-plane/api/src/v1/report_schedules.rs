//! Endpoints for scheduled email reports. A background task sends the emails.

use super::definition_routes::definition_routes;
use super::definitions::{self, SpecChange};
use crate::caller::Editor;
use crate::input::Id;
use crate::limits;
use crate::resource::{Context, CrudResource};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::extract::State;
use axum::response::Response;
use http::HeaderValue;
use hyperverge_api_types::{ReportSchedule, ReportScheduleState};
use hyperverge_control_core::ids::ReportScheduleId;
use hyperverge_control_core::report::ScheduleSpec;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::definitions::Spec;
use hyperverge_control_store::report_mails::{self, StoredSchedule};
use hyperverge_control_store::{StoreError, Table, audit};
use hyperverge_protocol::json::merge_problems;
use hyperverge_protocol::problem::FieldProblem;
use utoipa_axum::{router::OpenApiRouter, routes};

definition_routes! {
    ScheduleSpec => ReportSchedule at "/report-schedules", "/report-schedules/{id}";
    /// Lists report schedules, oldest first.
    list_report_schedules,
    /// Creates a report schedule. The first report is emailed when the current period ends.
    create_report_schedule,
    /// Returns a report schedule and its most recent emails.
    get_report_schedule,
    /// Replaces a report schedule. Omitted fields are reset to their defaults.
    replace_report_schedule,
    /// Updates the given fields of a report schedule. `null` restores a field's default.
    change_report_schedule,
    /// Deletes a report schedule and cancels its pending emails.
    delete_report_schedule,
}

pub(super) fn router() -> OpenApiRouter<Api> {
    operations::router().routes(routes!(send))
}

/// Queues the previous period's report for all recipients. Use `state.mails` to track delivery.
#[utoipa::path(post, path = "/report-schedules/{id}/send", tag = "reports", operation_id = "send_report",
    params(("id" = Uuid, Path, description = "The schedule")), responses((status = 200, body = ReportSchedule)))]
async fn send(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id<ReportScheduleId>,
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let schedule = ScheduleSpec::TABLE.lock(&mut tx, caller.organisation, id).await?;
    let schedule = schedule.ok_or_else(|| Problem::not_found(ReportSchedule::NAME))?;
    let now = tx.now().await?;
    let period = schedule.spec.calendar().previous_period(schedule.spec.every, now);
    report_mails::enqueue(&mut tx, caller.organisation, &schedule, &period, now).await?;
    audit::record_action(&mut tx, &caller, "sent", ("report-schedule", id, &schedule.spec.name))
        .await?;
    tx.commit().await?;
    ReportSchedule::after_commit(&api);
    crate::resource::get::<ReportSchedule>(&api, caller, id).await
}

impl CrudResource for ReportSchedule {
    type Row = StoredSchedule;
    type New = ScheduleSpec;
    type Update = SpecChange<ScheduleSpec>;

    const TABLE: &'static Table<Self::Row> = ScheduleSpec::TABLE;
    const NAME: &'static str = "report schedule";
    const LIMIT: (i64, &'static str) = (limits::MAX_REPORT_SCHEDULES, "report schedules");

    async fn build_row(ctx: &mut Context<'_>, spec: Self::New) -> Result<Self::Row, Problem> {
        Ok(definitions::new_row(spec, ctx.now))
    }

    fn apply_update(
        row: &mut Self::Row,
        change: Self::Update,
        _: Timestamp,
    ) -> Result<Vec<FieldProblem>, Problem> {
        change.apply(row)
    }

    async fn validate(
        ctx: &mut Context<'_>,
        row: &Self::Row,
    ) -> Result<Vec<FieldProblem>, StoreError> {
        let reference_errors =
            definitions::validate_added_monitors::<ScheduleSpec>(ctx, row.id, &row.spec.monitors)
                .await?;
        Ok(merge_problems(row.spec.validate(), reference_errors))
    }

    /// Reschedules the next report, but only if its period has changed, so that unrelated edits
    /// don't skip an overdue report.
    async fn after_write(
        ctx: &mut Context<'_>,
        old_row: Option<&Self::Row>,
        row: &Self::Row,
    ) -> Result<(), StoreError> {
        if old_row.is_some_and(|old_row| {
            old_row.spec.next_report(ctx.now) == row.spec.next_report(ctx.now)
        }) {
            return Ok(());
        }
        report_mails::schedule_next(ctx.tx, ctx.caller.organisation, row, ctx.now).await
    }

    fn after_commit(api: &Api) {
        api.shared.wake_signals.report_emails.notify_one();
    }

    async fn from_rows(
        ctx: &mut Context<'_>,
        rows: Vec<Self::Row>,
    ) -> Result<Vec<Self>, StoreError> {
        let mut owners = ctx.load_sources("ReportSchedule", &rows).await?;
        let mut responses = Vec::new();
        for row in rows {
            let emails =
                report_mails::latest_per_recipient(ctx.tx, ctx.caller.organisation, &row).await?;
            responses.push(Self {
                id: row.id.as_uuid(),
                state: ReportScheduleState {
                    next_at: ApiTimestamp::from(row.spec.next_report(ctx.now).1),
                    mails: emails,
                },
                name: row.spec.name,
                title: row.spec.title,
                to: row.spec.to,
                every: row.spec.every.into(),
                time_zone: row.spec.time_zone,
                monitors: row.spec.monitors,
                labels: row.spec.labels,
                group_by: row.spec.group_by,
                public: row.spec.public,
                revision: row.revision,
                created_at: ApiTimestamp::from(row.created_at),
                updated_at: ApiTimestamp::from(row.updated_at),
                source: owners.remove(&row.id),
            });
        }
        Ok(responses)
    }

    fn etag(&self) -> HeaderValue {
        definitions::etag(self.revision, self)
    }
}
