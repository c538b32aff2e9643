//! `PATCH /regions/{id}`.

use crate::caller::Admin;
use crate::from_stored::FromStored;
use crate::input::{Id, JsonBody};
use crate::resource::Context;
use crate::v1::monitors::{NameListField, rename_in_monitors};
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::audit::{Diff, Field};
use hyperverge_control_core::ids::RegionId;
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::monitors;
use hyperverge_control_store::regions::{self, Region};
use hyperverge_protocol::names::{NAME_RULE, is_slug};

const REGIONS_FIELD: NameListField = (|names| Field::Regions(names), |spec| &mut spec.regions);

/// Renames a region, or makes it private or public. The region keeps its agents and history.
#[utoipa::path(patch, path = "/regions/{id}", tag = "fleet", operation_id = "change_region",
    params(("id" = Uuid, Path, description = "The region")),
    request_body = types::RegionPatch, responses((status = 200, body = types::Region)))]
pub(super) async fn patch(
    State(api): State<Api>,
    Admin(caller): Admin,
    Id(id): Id<RegionId>,
    body: JsonBody,
) -> Result<Json<types::Region>, Problem> {
    let types::RegionPatch { name, private } = body.parse()?;
    if name.as_deref().is_some_and(|name| !is_slug(name)) {
        return Err(Problem::invalid_field("name", NAME_RULE));
    }

    let organisation = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    let old_region = regions::lock(&mut tx, organisation, id).await?;
    let old_region = old_region.filter(|region| region.retired_at.is_none());
    let old_region = old_region.ok_or_else(|| Problem::not_found("region"))?;
    let new_region = Region {
        name: name.unwrap_or_else(|| old_region.name.clone()),
        is_private: private.unwrap_or(old_region.is_private),
        ..old_region.clone()
    };
    if new_region == old_region {
        return Ok(Json(FromStored::from_stored(new_region)));
    }

    let now = tx.now().await?;
    regions::set_private(&mut tx, organisation, id, new_region.is_private, now).await?;
    if new_region.name != old_region.name {
        if regions::find_by_name(&mut tx, organisation, &new_region.name).await?.is_some() {
            return Err(Problem::field_conflict(
                "name",
                "is the name of another region, perhaps a retired one",
            ));
        }
        let referrers =
            monitors::referencing_region(&mut tx, organisation, &old_region.name).await?;
        let mut ctx = Context { tx: &mut tx, caller, now };
        rename_in_monitors(
            &mut ctx,
            &api.shared.keys,
            &referrers,
            REGIONS_FIELD,
            &old_region.name,
            &new_region.name,
        )
        .await?;
        crate::v1::status_pages::propagate_region_rename(
            &mut tx,
            caller,
            &old_region.name,
            &new_region.name,
        )
        .await?;
        regions::rename(&mut tx, organisation, &old_region, &new_region.name, now).await?;
    }

    let [old_fields, new_fields] = [&old_region, &new_region]
        .map(|region| [Field::Name(&region.name), Field::Private(region.is_private)]);
    let changes = Diff::between(&old_fields, &new_fields);
    let entry = AuditEvent {
        action: "changed",
        kind: "region",
        id: id.to_string(),
        name: &new_region.name,
        changes,
    };
    audit::record(&mut tx, &caller, entry).await?;
    tx.commit().await?;
    api.shared.wake_signals.planner.notify_one();
    Ok(Json(FromStored::from_stored(new_region)))
}
