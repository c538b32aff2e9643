//! `POST /enrollment-tokens`.

use super::issue::{TokenTerms, issue};
use crate::caller::Admin;
use crate::create::{Begun, Create, CreateRequest};
use crate::input::JsonBody;
use crate::install::Installer;
use crate::limits;
use crate::v1::people::Grantor;
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::Tx;
use hyperverge_control_store::regions::{self, Region};
use hyperverge_control_store::tokens;
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::names::{NAME_RULE, is_slug};
use hyperverge_protocol::problem::FieldProblem;
use std::time::Duration;

/// Creates an enrolment token. The token enrols a single agent unless `uses` specifies more.
#[utoipa::path(post, path = "/enrollment-tokens", tag = "fleet", operation_id = "create_enrollment_token",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = types::NewEnrollmentToken, responses((status = 201, body = types::CreatedEnrollmentToken)))]
pub(super) async fn create(
    State(api): State<Api>,
    Admin(caller): Admin,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let wanted: Draft<types::NewEnrollmentToken> = body.draft()?;
    let life = wanted.value.expires_in.map_or(limits::ENROLLMENT_TOKEN_DEFAULT, |span| span.0);
    let broken = judge(&wanted.value, life);
    let wanted = wanted.into_result(broken).map_err(Problem::invalid)?;

    let settings = api.shared.settings();
    let installer = Installer::of(&api).await;
    let mut create = match Create::begin(&api, caller, request, &body.0).await? {
        Begun::Fresh(create) => create,
        Begun::Replayed(response) => return Ok(response),
    };

    let (tx, now) = (&mut create.tx, create.now);
    Grantor::lock(tx, &caller).await?;
    if tokens::count_usable(tx, caller.organisation, now).await? >= limits::OPEN_ENROLLMENT_TOKENS {
        return Err(Problem::conflict("there are 1000 unused tokens; delete some first"));
    }

    let region = region(tx, caller.organisation, &wanted, now).await?;
    let terms = TokenTerms {
        organisation: caller.organisation,
        created_by: caller.user,
        region,
        life,
        uses: wanted.uses.unwrap_or(1),
        is_ephemeral: wanted.ephemeral.unwrap_or_default(),
        addresses: settings.advertised_addresses(),
        url: Some(settings.server.public_url.clone()),
    };

    let mut made = issue(tx, &api.shared.keys, terms, now).await?;
    (made.install_line, made.install_note) = (installer.line(&made.token), installer.note());
    create.finish(&api, &made).await
}

fn judge(wanted: &types::NewEnrollmentToken, life: Duration) -> Vec<FieldProblem> {
    let mut broken = Vec::new();
    if !is_slug(&wanted.region) {
        broken.push(FieldProblem::new("region", NAME_RULE));
    }
    if !(limits::ENROLLMENT_TOKEN_MIN..=limits::ENROLLMENT_TOKEN_MAX).contains(&life) {
        broken.push(FieldProblem::new("expires_in", "must be 1m to 366d"));
    }
    if wanted.uses.is_some_and(|uses| !(1..=limits::ENROLLMENT_TOKEN_USES).contains(&uses)) {
        broken.push(FieldProblem::new("uses", "must be 1 to 1000000"));
    }
    broken
}

async fn region(
    tx: &mut Tx,
    organisation: OrganisationId,
    wanted: &types::NewEnrollmentToken,
    now: Timestamp,
) -> Result<Region, Problem> {
    let name = &wanted.region;
    if let Some(region) = regions::find_by_name(tx, organisation, name).await? {
        if region.retired_at.is_some() {
            let rule = "was retired; restore it with POST /api/v1/regions";
            return Err(Problem::field("region", rule));
        }
        if wanted.private.is_some_and(|private| private != region.is_private) {
            let rule = "differs from the region; change the region first, with `hyperverge regions make-private` or `make-public`";
            return Err(Problem::field("private", rule));
        }
        return Ok(region);
    }

    if regions::count(tx, organisation).await? >= limits::REGIONS_PER_ORGANISATION {
        return Err(Problem::conflict("an organisation may have at most 256 regions"));
    }
    let region =
        regions::get_or_insert(tx, organisation, hyperverge_control_base::clock::new_id(), name, now)
            .await?;
    let region = region.ok_or_else(|| Problem::not_found("region"))?;
    if wanted.private == Some(true) {
        regions::set_private(tx, organisation, region.id, true, now).await?;
    }
    Ok(region)
}
