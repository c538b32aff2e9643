//! `POST /regions`.

use crate::caller::Admin;
use crate::create::{BeginOutcome, CreateOperation, CreateRequest};
use crate::from_stored::FromStored;
use crate::input::JsonBody;
use crate::limits;
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_api_types::inputs;
use hyperverge_control_store::regions;
use hyperverge_protocol::names::{NAME_RULE, is_slug, slugs};
use serde::Deserialize;

/// A new region.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct NewRegion {
    /// A name of up to 63 letters, digits and hyphens. Must be unique within the organisation.
    #[schema(value_type = inputs::Slug, example = "eu-west")]
    #[serde(deserialize_with = "slugs")]
    name: String,
    /// Whether the region is private. Private regions only run monitors that list them explicitly.
    private: Option<bool>,
}

/// Creates a region, or restores a retired one.
#[utoipa::path(post, path = "/regions", tag = "fleet", operation_id = "create_region",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = NewRegion, responses((status = 201, body = types::Region)))]
pub(super) async fn create(
    State(api): State<Api>,
    Admin(caller): Admin,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let NewRegion { name, private } = body.parse()?;
    if !is_slug(&name) {
        return Err(Problem::invalid_field("name", NAME_RULE));
    }

    let mut operation = match CreateOperation::begin(&api, caller, request, &body.0).await? {
        BeginOutcome::Started(operation) => operation,
        BeginOutcome::Replayed(response) => return Ok(response),
    };
    let organisation = caller.organisation;
    let tx = &mut operation.tx;
    let now = operation.now;
    if regions::count(tx, organisation).await? >= limits::MAX_REGIONS_PER_ORGANISATION {
        return Err(Problem::conflict("an organisation may have at most 256 regions"));
    }

    let id = hyperverge_control_base::clock::new_id();
    let mut region = regions::get_or_insert(tx, organisation, id, &name, now)
        .await?
        .ok_or_else(|| Problem::not_found("region"))?;
    if region.id != id {
        if region.retired_at.is_none() {
            return Err(Problem::field_conflict("name", "is the name of another region"));
        }
        regions::set_retired(tx, organisation, region.id, None).await?;
        region.retired_at = None;
    }
    if let Some(private) = private {
        regions::set_private(tx, organisation, region.id, private, now).await?;
        region.is_private = private;
    }

    let response = operation.finish(&api, &types::Region::from_stored(region)).await?;
    api.shared.wake_signals.planner.notify_one();
    Ok(response)
}
