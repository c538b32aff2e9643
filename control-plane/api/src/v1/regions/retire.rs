//! `DELETE /regions/{id}`.

use crate::caller::Admin;
use crate::input::Id;
use crate::{Api, Problem};
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::ids::RegionId;
use hyperverge_control_store::{audit, monitors, regions};

/// Maximum number of monitor names listed in an error message.
const MAX_NAMES_IN_ERROR: usize = 5;

/// Retires a region, keeping its check results. Fails if the region has agents or is referenced by
/// a monitor. To restore a retired region, create a region with the same name.
#[utoipa::path(delete, path = "/regions/{id}", tag = "fleet", operation_id = "retire_region",
    params(("id" = Uuid, Path, description = "The region")), responses((status = 204)))]
pub(super) async fn retire(
    State(api): State<Api>,
    Admin(caller): Admin,
    Id(id): Id<RegionId>,
) -> Result<StatusCode, Problem> {
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let region = regions::get(&mut tx, organisation, id)
        .await?
        .filter(|region| region.retired_at.is_none())
        .ok_or_else(|| Problem::not_found("region"))?;
    if region.agents > 0 {
        let agents = region.agents;
        return Err(Problem::conflict(format!("it has {agents} agents; revoke them first")));
    }

    let referrers = monitors::referencing_region(&mut tx, organisation, &region.name).await?;
    let monitor_names: Vec<String> =
        referrers.into_iter().take(MAX_NAMES_IN_ERROR).map(|(_, name)| name).collect();
    if !monitor_names.is_empty() {
        return Err(Problem::conflict(format!("monitors name it: {}", monitor_names.join(", "))));
    }

    let now = tx.now().await?;
    regions::set_retired(&mut tx, organisation, id, Some(now)).await?;
    audit::record_action(&mut tx, &caller, "retired", ("region", id, &region.name)).await?;
    tx.commit().await?;
    api.shared.wake_signals.planner.notify_one();
    Ok(StatusCode::NO_CONTENT)
}
