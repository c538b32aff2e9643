//! `PATCH /regions/{id}`.

use crate::caller::Admin;
use crate::from_stored::FromStored;
use crate::input::{Id, JsonBody};
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::audit::changes;
use hyperverge_control_core::notification::name_changes::rename_in;
use hyperverge_control_core::people::Caller;
use hyperverge_control_store::audit::{self, Act};
use hyperverge_control_store::regions::{self, Region};
use hyperverge_control_store::{Tx, monitors, states};
use hyperverge_protocol::names::{NAME_RULE, is_slug};
use serde_json::json;

/// Renames a region, or makes it private or public. Its agents and its history stay.
#[utoipa::path(patch, path = "/regions/{id}", tag = "fleet", operation_id = "change_region",
    params(("id" = Uuid, Path, description = "The region")),
    request_body = types::RegionPatch, responses((status = 200, body = types::Region)))]
pub(super) async fn patch(
    State(api): State<Api>,
    Admin(caller): Admin,
    Id(id): Id,
    body: JsonBody,
) -> Result<Json<types::Region>, Problem> {
    let types::RegionPatch { name, private } = body.read()?;
    if name.as_deref().is_some_and(|name| !is_slug(name)) {
        return Err(Problem::field("name", NAME_RULE));
    }
    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let before = regions::lock(&mut tx, organisation, id).await?;
    let before = before.filter(|it| it.retired_at.is_none());
    let before = before.ok_or_else(|| Problem::not_found("region"))?;
    let after = Region {
        name: name.unwrap_or_else(|| before.name.clone()),
        is_private: private.unwrap_or(before.is_private),
        ..before.clone()
    };
    if after == before {
        return Ok(Json(FromStored::from_stored(after)));
    }
    let now = tx.now().await?;
    regions::set_private(&mut tx, organisation, id, after.is_private, now).await?;
    if after.name != before.name {
        if regions::by_name(&mut tx, organisation, &after.name).await?.is_some() {
            return Err(Problem::taken(
                "name",
                "is the name of another region, perhaps a retired one",
            ));
        }
        follow(&mut tx, &api.shared.keys, &caller, (&before.name, &after.name), now).await?;
        regions::rename(&mut tx, organisation, &before, &after.name, now).await?;
    }
    let fields = |region: &Region| json!({ "name": region.name, "private": region.is_private });
    let changes = changes(&fields(&before), &fields(&after));
    let act =
        Act { action: "changed", kind: "region", id: id.to_string(), name: &after.name, changes };
    audit::record(&mut tx, &caller, act).await?;
    tx.commit().await?;
    api.shared.wake.planner.notify_one();
    Ok(Json(FromStored::from_stored(after)))
}

/// Gives each monitor that names the region a revision with the new name.
async fn follow(
    tx: &mut Tx,
    keys: &Keys,
    caller: &Caller,
    (from, to): (&str, &str),
    now: i64,
) -> Result<(), Problem> {
    let organisation = caller.organisation;
    let mut naming = monitors::naming_region(tx, organisation, from).await?;
    // Bulk changes lock in this order too.
    naming.sort_unstable();
    for (id, name) in &naming {
        let Some(monitor) = monitors::lock(tx, organisation, *id).await? else { continue };
        let mut spec = monitor.whole_spec(keys, organisation).map_err(|_| {
            Problem::conflict(format!(
                "the secrets of {name} cannot be decrypted; enter them again"
            ))
        })?;
        let before = json!({ "regions": spec.regions });
        rename_in(&mut spec.regions, from, to);
        monitors::replace(tx, keys, organisation, *id, monitor.revision + 1, &spec, now).await?;
        let changes = changes(&before, &json!({ "regions": spec.regions }));
        let act = Act { action: "changed", kind: "monitor", id: id.to_string(), name, changes };
        audit::record(tx, caller, act).await?;
    }
    Ok(states::lock(tx, organisation, naming.into_iter().map(|(id, _)| id).collect())
        .await
        .map(drop)?)
}
