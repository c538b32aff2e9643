//! Endpoints for service level objectives (SLOs). SLO states are calculated by the `objectives`
//! background task.

use super::definition_routes::definition_routes;
use super::definitions::{self, SpecChange};
use crate::limits;
use crate::resource::{Context, CrudResource};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use http::HeaderValue;
use hyperverge_api_types::Objective;
use hyperverge_control_core::objective::ObjectiveSpec;
use hyperverge_control_core::subject::SubjectKind;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::definitions::Spec;
use hyperverge_control_store::objectives::{self, StoredObjective};
use hyperverge_control_store::references;
use hyperverge_control_store::{StoreError, Table, channels};
use hyperverge_protocol::json::merge_problems;
use hyperverge_protocol::problem::FieldProblem;
use utoipa_axum::router::OpenApiRouter;

definition_routes! {
    ObjectiveSpec => Objective at "/objectives", "/objectives/{id}";
    /// Lists SLOs and their error budgets, oldest first.
    list_objectives,
    /// Creates an SLO, which applies retroactively to stored history.
    create_objective,
    /// Returns an SLO and its error budget.
    get_objective,
    /// Replaces an SLO. Omitted fields are reset to their defaults.
    replace_objective,
    /// Updates the given fields of an SLO. `null` restores a field's default.
    change_objective,
    /// Deletes an SLO, resolving any open incident with a notification.
    delete_objective,
}

pub(super) fn router() -> OpenApiRouter<Api> {
    operations::router()
}

impl CrudResource for Objective {
    type Row = StoredObjective;
    type New = ObjectiveSpec;
    type Update = SpecChange<ObjectiveSpec>;

    const TABLE: &'static Table<Self::Row> = ObjectiveSpec::TABLE;
    const NAME: &'static str = "objective";
    const LIMIT: (i64, &'static str) = (limits::MAX_OBJECTIVES, "objectives");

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
        let mut reference_errors =
            definitions::validate_added_monitors::<ObjectiveSpec>(ctx, row.id, &row.spec.monitors)
                .await?;
        for index in
            channels::lock_by_names(ctx.tx, ctx.caller.organisation, &row.spec.notify).await?
        {
            reference_errors.push(FieldProblem::new(
                format!("notify[{index}]"),
                "names a channel that does not exist",
            ));
        }
        Ok(merge_problems(row.spec.validate(), reference_errors))
    }

    async fn after_write(
        ctx: &mut Context<'_>,
        _: Option<&Self::Row>,
        row: &Self::Row,
    ) -> Result<(), StoreError> {
        references::rename_subject(
            ctx.tx,
            ctx.caller.organisation,
            SubjectKind::Objective,
            row.id,
            &row.spec.name,
        )
        .await
    }

    fn after_commit(api: &Api) {
        api.shared.wake_signals.objectives.notify_one();
    }

    async fn from_rows(
        ctx: &mut Context<'_>,
        rows: Vec<Self::Row>,
    ) -> Result<Vec<Self>, StoreError> {
        let mut owners = ctx.load_sources("Objective", &rows).await?;
        let mut states =
            objectives::load_states(ctx.tx, ctx.caller.organisation, &rows, ctx.now).await?;
        let to_response = |StoredObjective { id, spec, revision, created_at, updated_at }| Self {
            id: id.as_uuid(),
            name: spec.name,
            title: spec.title,
            monitors: spec.monitors,
            labels: spec.labels,
            target: spec.target.percent(),
            latency: spec.latency.map(|latency| latency.to_string()),
            window: spec.window.into(),
            time_zone: spec.time_zone,
            count_maintenance: spec.count_maintenance,
            alerts: spec.alerts,
            notify: spec.notify,
            state: states.remove(&id),
            revision,
            created_at: ApiTimestamp::from(created_at),
            updated_at: ApiTimestamp::from(updated_at),
            source: owners.remove(&id),
        };
        Ok(rows.into_iter().map(to_response).collect())
    }

    fn etag(&self) -> HeaderValue {
        definitions::etag(self.revision, self)
    }
}
