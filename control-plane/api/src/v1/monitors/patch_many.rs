//! `PATCH /monitors`: applies the same update to multiple monitors.

use crate::caller::TeamEditor;
use crate::input::{JsonBody, Params};
use crate::limits::{BULK_UPDATE_BATCH_SIZE, MAX_BULK_UPDATE_MONITORS};
use crate::problem::ErrorBudget;
use crate::resource::{self, Access, Context, Input, Loaded, PatchQuery, Saved};
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types::Monitor;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::monitor_search::{self, Filter};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use utoipa::ToSchema;
use uuid::Uuid;

/// A request to update monitors in bulk.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = ManyMonitorsChange)]
pub(super) struct BulkUpdateRequest {
    select: MonitorSelector,
    /// The fields to update, in the same format as `PATCH /monitors/{id}`. `name` is not allowed.
    #[schema(value_type = Object, example = json!({ "interval": "60s", "labels": { "team": "payments" } }))]
    change: Map<String, Value>,
    /// If `true`, counts the monitors that would change without updating them.
    #[serde(default)]
    dry_run: bool,
}

/// Selects monitors by ID. If `ids` is empty, selects the monitors that have all of the given
/// labels.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields, default)]
#[derive(Default)]
#[schema(as = SelectMonitors)]
struct MonitorSelector {
    #[schema(max_items = 1000)]
    ids: Vec<Uuid>,
    labels: BTreeMap<String, String>,
}

/// The result of a bulk update.
#[derive(Default, Serialize, ToSchema)]
#[schema(as = ManyMonitorsChanged)]
pub(super) struct BulkUpdateResponse {
    /// The number of monitors that changed.
    changed: u32,
    /// The monitors that were not updated because validation failed.
    refused: Vec<RejectedMonitor>,
}

/// A monitor that could not be updated.
#[derive(Serialize, ToSchema)]
#[schema(as = RefusedMonitor)]
struct RejectedMonitor {
    id: Uuid,
    /// The monitor's name, or an empty string if it does not exist.
    name: String,
    /// The validation errors. Once the response contains 1,000 errors, only the first error is
    /// listed for each remaining monitor.
    errors: Vec<FieldProblem>,
}

/// Applies the same update to as many as 1,000 monitors. Monitors that fail validation are skipped,
/// and the rest are still updated. If a team editor may not update one of the monitors, none is updated.
/// Once it has started, the update finishes even if the client disconnects.
#[utoipa::path(patch, path = "/monitors", tag = "monitors", operation_id = "change_monitors",
    params(PatchQuery), request_body = BulkUpdateRequest, responses((status = 200, body = BulkUpdateResponse)))]
pub(super) async fn patch_many(
    State(api): State<Api>,
    TeamEditor(caller): TeamEditor,
    Params(PatchQuery { merge }): Params<PatchQuery>,
    body: JsonBody,
) -> Result<Json<BulkUpdateResponse>, Problem> {
    let BulkUpdateRequest { select, change, dry_run } = body.parse()?;
    if change.contains_key("name") {
        return Err(Problem::invalid_field(
            "change.name",
            "cannot be changed in a bulk update, because monitor names must be unique",
        ));
    }

    let ids = select.resolve_ids(&api, caller.organisation).await?;
    let update = BulkUpdate { ids, change, merge: merge == Some(true) };
    if dry_run {
        return update.run(&api, caller, Mode::DryRun).await.map(Json);
    }
    if caller.is_team_editor {
        // Find any denial before the first batch commits.
        update.run(&api, caller, Mode::DryRun).await?;
    }

    // A separate task isn't cancelled between batches if the client disconnects or times out.
    let task = tokio::spawn(async move {
        let result = update.run(&api, caller, Mode::Commit).await;
        (super::KIND.after_commit)(&api);
        result
    });
    task.await.map_err(Problem::internal)?.map(Json)
}

struct BulkUpdate {
    ids: Vec<MonitorId>,
    change: Map<String, Value>,
    merge: bool,
}

#[derive(PartialEq, Eq)]
enum Mode {
    DryRun,
    Commit,
}

impl BulkUpdate {
    async fn run(
        &self,
        api: &Api,
        caller: Caller,
        mode: Mode,
    ) -> Result<BulkUpdateResponse, Problem> {
        let mut response = BulkUpdateResponse::default();
        let mut error_budget = ErrorBudget::default();
        // Commit in batches to avoid blocking other writers for long.
        for batch in self.ids.chunks(BULK_UPDATE_BATCH_SIZE) {
            let (_bulk_permit, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
            let mut ctx = Context::new(api, &mut tx, caller).await?;
            for id in batch {
                let Some(monitor) =
                    resource::load::<Monitor>(&mut ctx, id.as_uuid(), Access::LOCK).await?
                else {
                    let errors = vec![FieldProblem::new("", "monitor not found")];
                    response.refused.push(RejectedMonitor {
                        id: id.as_uuid(),
                        name: String::new(),
                        errors,
                    });
                    continue;
                };

                let name = monitor.row.spec.name.clone();
                match patch_one(&mut ctx, monitor, self.change.clone(), self.merge).await {
                    Ok(saved) => response.changed += u32::from(saved.is_changed),
                    // A denied change has already been written, so the batch must roll back.
                    Err(problem) if caller.is_team_editor && problem.is_forbidden() => {
                        return Err(problem);
                    }
                    Err(problem) => {
                        let errors = error_budget.admit(problem.into_field_errors()?);
                        response.refused.push(RejectedMonitor { id: id.as_uuid(), name, errors });
                    }
                }
            }
            if mode == Mode::Commit {
                tx.commit().await?;
            }
        }
        Ok(response)
    }
}

async fn patch_one(
    ctx: &mut Context<'_>,
    monitor: Loaded<Monitor>,
    patch: Map<String, Value>,
    merge: bool,
) -> Result<Saved<Monitor>, Problem> {
    let draft =
        resource::apply_patch(&monitor.view, Draft { value: patch, problems: Vec::new() }, merge)?;
    resource::save(ctx, Some(monitor), Input { draft, is_patch: true, prepared: None }).await
}

impl MonitorSelector {
    async fn resolve_ids(
        self,
        api: &Api,
        organisation: OrganisationId,
    ) -> Result<Vec<MonitorId>, Problem> {
        let max_monitors = MAX_BULK_UPDATE_MONITORS;
        let mut ids: Vec<_> = self.ids.into_iter().map(MonitorId::from_uuid).collect();
        if ids.is_empty() {
            if self.labels.is_empty() {
                return Err(Problem::invalid_field("select", "must specify `ids` or `labels`"));
            }
            let labels = self.labels.into_iter().map(|(name, value)| (name, Some(value))).collect();
            let filter = Filter { labels, ..Filter::default() };
            let limit = i64::try_from(max_monitors + 1).unwrap_or(i64::MAX);
            let mut tx = api.shared.store.read().await?;
            let matches =
                monitor_search::list_page(&mut tx, organisation, &filter, "", limit).await?;
            ids = matches.into_iter().map(|monitor| monitor.id).collect();
        }

        // Sort the IDs so that concurrent bulk updates take locks in the same order and can't
        // deadlock.
        ids.sort_unstable();
        ids.dedup();
        if ids.len() <= max_monitors {
            Ok(ids)
        } else {
            Err(Problem::invalid_field(
                "select",
                format!("must match at most {max_monitors} monitors"),
            ))
        }
    }
}
