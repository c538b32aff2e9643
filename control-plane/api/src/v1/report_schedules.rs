//! Endpoints for scheduled email reports. A background task sends the emails.

use super::definitions;
use crate::caller::TeamEditor;
use crate::idempotency::PostRequest;
use crate::input::Id;
use crate::resource::table::TableResource;
use crate::resource::{
    self, Access, Context, Endpoints, Identity, Input, Kind, Loaded, Resource, Schemas,
    SourceFilter, Stored, Writable,
};
use crate::{Api, Problem, Timestamp as ApiTimestamp, limits};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types::{ReportSchedule, ReportScheduleState};
use hyperverge_control_core::audit::Diff;
use hyperverge_control_core::ids::ReportScheduleId;
use hyperverge_control_core::report::ScheduleSpec;
use hyperverge_control_core::selection::Selection;
use hyperverge_control_services::reports;
use hyperverge_control_store as store;
use hyperverge_control_store::definitions::Spec;
use hyperverge_control_store::report_mails::{self, StoredSchedule};
use hyperverge_control_store::{StoreError, Table, names};
use hyperverge_protocol::json::merge_problems;
use hyperverge_protocol::problem::FieldProblem;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) const KIND: Kind = Kind {
    audit_kind: "report-schedule",
    schemas: Some(Schemas {
        response: "ReportSchedule",
        request: "NewReportSchedule",
        patch: "ReportScheduleChange",
    }),
    file_kind: "ReportSchedule",
    names: Some(&names::REPORT_SCHEDULES),
    read_only_fields: &["matched_monitors", "source", "state"],
    after_commit: |api| api.shared.wake_signals.report_emails.notify_one(),
    ..Kind::new("/report-schedules", "report schedule", "reports")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    Endpoints::<ReportSchedule>::new()
        .list("list_report_schedules", "Lists report schedules, oldest first.")
        .create(
            "create_report_schedule",
            "Creates a report schedule. The first report is emailed when the current period \
             ends.",
        )
        .get("get_report_schedule", "Returns a report schedule and its most recent emails.")
        .put(
            "replace_report_schedule",
            "Replaces a report schedule. Omitted fields are reset to their defaults, but omitting \
             `monitors`, `labels` and `selector` keeps the selection.",
        )
        .patch("change_report_schedule", "Updates a report schedule.")
        .delete(
            "delete_report_schedule",
            "Deletes a report schedule and cancels its pending emails.",
        )
        .into_router()
        .routes(routes!(send))
}

/// Queues the previous period's report for all recipients. Use `state.mails` to track delivery.
#[utoipa::path(post, path = "/report-schedules/{id}/send", tag = "reports", operation_id = "send_report",
    params(("id" = Uuid, Path, description = "The report schedule ID")),
    responses((status = 200, body = ReportSchedule), (status = 409, description = "The report would contain no monitors")))]
async fn send(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Id(id): Id<ReportScheduleId>,
    request: PostRequest,
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let mut ctx = Context::new(&api, &mut tx, caller).await?;
    let schedule =
        resource::require::<ReportSchedule>(&mut ctx, id.as_uuid(), Access::LOCK).await?.row;
    let period = schedule.spec.calendar().previous_period(schedule.spec.every, ctx.now);
    if let Some(reason) =
        reports::describe_empty_selection(ctx.tx, ctx.organisation, &schedule.spec, &period).await?
    {
        return Err(Problem::conflict(reason));
    }
    report_mails::enqueue(ctx.tx, ctx.organisation, &schedule, &period, ctx.now).await?;

    let view = Loaded::<ReportSchedule>::new(&mut ctx, schedule).await?.view;
    ctx.audit(&KIND, "sent", view.identity(), Diff::default()).await?;
    let response = request.commit(&api, tx, StatusCode::OK, &view).await?;
    (KIND.after_commit)(&api);
    Ok(response)
}

impl Resource for ReportSchedule {
    type Row = StoredSchedule;

    const KIND: &'static Kind = &KIND;

    fn identity(&self) -> Identity<'_> {
        Identity { id: self.id, name: &self.name, revision: self.revision }
    }

    async fn from_rows(ctx: &mut Context<'_>, rows: Vec<Self::Row>) -> Result<Vec<Self>, Problem> {
        let mut owners = ctx.load_sources(Self::KIND, &rows).await?;
        let mut responses = Vec::new();
        for row in rows {
            let emails = report_mails::latest_per_recipient(ctx.tx, ctx.organisation, &row).await?;
            let warning = reports::schedule_warning(ctx.tx, ctx.organisation, &row.spec).await?;
            responses.push(Self {
                id: row.id.as_uuid(),
                state: ReportScheduleState {
                    next_at: ApiTimestamp::from(row.spec.next_report(ctx.now).1),
                    mails: emails,
                    warning,
                },
                name: row.spec.name,
                title: row.spec.title,
                to: row.spec.to,
                every: row.spec.every.into(),
                time_zone: row.spec.time_zone,
                monitors: row.spec.monitors,
                labels: row.spec.labels,
                selector: row.spec.selector,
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

    fn selection(row: &Self::Row) -> Option<(&'static str, Selection<'_>)> {
        Some(("", row.spec.selection()))
    }

    async fn delete(ctx: &mut Context<'_>, row: Self::Row) -> Result<bool, Problem> {
        store::definitions::delete::<ScheduleSpec>(ctx.tx, ctx.organisation, row.id).await?;
        Ok(true)
    }
}

impl Writable for ReportSchedule {
    type Request = ScheduleSpec;
    type Prepared = ();

    fn kept_by_put(&self, body: &serde_json::Value) -> &'static [&'static str] {
        // Without a selection, the recipients would get a report of every monitor.
        const KEPT: &[&str] = &["public", "monitors", "labels", "selector"];
        if KEPT[1..].iter().all(|field| body[field].is_null()) { KEPT } else { &KEPT[..1] }
    }

    async fn store(
        ctx: &mut Context<'_>,
        old_row: Option<Self::Row>,
        mut input: Input<'_, Self>,
    ) -> Result<Stored<Self::Row>, Problem> {
        let spec = &mut input.draft.value;
        spec.selector.move_plain_to(&mut spec.labels);
        definitions::store::<_, Self>(ctx, old_row, input.draft).await
    }
}

impl TableResource for ReportSchedule {
    type Filter = SourceFilter;

    const TABLE: &'static Table<Self::Row> = ScheduleSpec::TABLE;
    const LIMIT: i64 = limits::MAX_REPORT_SCHEDULES;

    async fn validate(
        ctx: &mut Context<'_>,
        old_row: Option<&Self::Row>,
        row: &Self::Row,
    ) -> Result<Vec<FieldProblem>, Problem> {
        let stored_names = old_row.map_or(&[][..], |old_row| &old_row.spec.monitors);
        let reference_errors =
            definitions::validate_added_monitors(ctx, stored_names, &row.spec.monitors).await?;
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
        report_mails::schedule_next(ctx.tx, ctx.organisation, row, ctx.now).await
    }
}
