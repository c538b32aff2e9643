//! `PATCH /monitors`: applies the same update to multiple monitors.

use super::patch::patched;
use super::put::revise;
use super::wake;
use crate::caller::Editor;
use crate::input::JsonBody;
use crate::limits::{BULK_ERRORS, CHANGED_AT_ONCE, CHANGED_MONITORS};
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_store::monitors;
use hyperverge_control_store::monitors_found::{self, Filter};
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use std::collections::BTreeMap;
use utoipa::ToSchema;
use uuid::Uuid;

/// A request to update monitors in bulk.
#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ManyMonitorsChange {
    select: SelectMonitors,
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
struct SelectMonitors {
    #[schema(max_items = 1000)]
    ids: Vec<Uuid>,
    labels: BTreeMap<String, String>,
}

/// The result of a bulk update.
#[derive(Default, Serialize, ToSchema)]
pub(super) struct ManyMonitorsChanged {
    /// The number of monitors that changed.
    changed: u32,
    /// The monitors that were not updated because validation failed.
    refused: Vec<RefusedMonitor>,
}

/// A monitor that could not be updated.
#[derive(Serialize, ToSchema)]
struct RefusedMonitor {
    id: Uuid,
    /// The monitor's name, or an empty string if it does not exist.
    name: String,
    /// The validation errors. Once the response contains 1,000 errors, only the first error is
    /// listed for each remaining monitor.
    errors: Vec<FieldProblem>,
}

/// Applies the same update to as many as 1,000 monitors. Monitors that fail validation are skipped,
/// and the rest are still updated.
#[utoipa::path(patch, path = "/monitors", tag = "monitors", operation_id = "change_monitors",
    request_body = ManyMonitorsChange, responses((status = 200, body = ManyMonitorsChanged)))]
pub(super) async fn patch_many(
    State(api): State<Api>,
    Editor(caller): Editor,
    body: JsonBody,
) -> Result<Json<ManyMonitorsChanged>, Problem> {
    let ManyMonitorsChange { select, change, dry_run } = body.read()?;
    if change.contains_key("name") {
        return Err(Problem::field("change.name", "must differ for each monitor"));
    }

    let ids = select.find(&api, caller.organisation).await?;
    let mut came = ManyMonitorsChanged::default();
    let mut listed = 0;
    // Commit in batches to avoid blocking other writers for long.
    for ids in ids.chunks(CHANGED_AT_ONCE) {
        let (_bulk, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
        for id in ids {
            let Some(monitor) = monitors::lock(&mut tx, caller.organisation, *id).await? else {
                let errors = vec![FieldProblem::new("", "there is no such monitor")];
                came.refused.push(RefusedMonitor { id: id.as_uuid(), name: String::new(), errors });
                continue;
            };

            let name = monitor.spec.name.clone();
            let to = |present: &_| patched(present, change.clone());
            match revise(&mut tx, &api, caller, monitor, to).await {
                Ok(revised) => came.changed += u32::from(revised.is_new),
                Err(problem) => {
                    let mut errors = problem.into_errors()?;
                    errors.truncate(BULK_ERRORS.saturating_sub(listed).max(1));
                    errors.shrink_to_fit();
                    listed += errors.len();
                    came.refused.push(RefusedMonitor { id: id.as_uuid(), name, errors });
                }
            }
        }
        if !dry_run {
            tx.commit().await?;
        }
    }

    if came.changed > 0 && !dry_run {
        wake(&api);
    }
    Ok(Json(came))
}

impl SelectMonitors {
    async fn find(
        self,
        api: &Api,
        organisation: OrganisationId,
    ) -> Result<Vec<MonitorId>, Problem> {
        let most = CHANGED_MONITORS;
        let mut ids: Vec<_> = self.ids.into_iter().map(MonitorId::from_uuid).collect();
        if ids.is_empty() {
            if self.labels.is_empty() {
                return Err(Problem::field("select", "must have ids or labels"));
            }
            let labels = self.labels.into_iter().map(|(name, value)| (name, Some(value))).collect();
            let filter = Filter { labels, ..Filter::default() };
            let limit = i64::try_from(most + 1).unwrap_or(i64::MAX);
            let mut tx = api.shared.store.read().await?;
            let found = monitors_found::list_page(&mut tx, organisation, &filter, "", limit).await?;
            ids = found.into_iter().map(|monitor| monitor.id).collect();
        }

        // Sort the IDs so that concurrent bulk updates take locks in the same order and can't
        // deadlock.
        ids.sort_unstable();
        ids.dedup();
        match ids.len() <= most {
            true => Ok(ids),
            false => Err(Problem::field("select", format!("must be at most {most} monitors"))),
        }
    }
}
