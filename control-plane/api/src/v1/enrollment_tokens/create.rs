//! `POST /enrollment-tokens`.

use super::issue::{TokenOptions, issue_token};
use crate::caller::Admin;
use crate::idempotency::PostRequest;
use crate::input::JsonBody;
use crate::install::Installer;
use crate::v1::people::VerifiedAdmin;
use crate::{Api, Problem, limits};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::audit::{self, AuditEvent, Diff};
use hyperverge_control_store::regions::{self, Region};
use hyperverge_control_store::{Tx, tokens};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::names::{NAME_RULE, is_slug};
use hyperverge_protocol::problem::FieldProblem;
use std::time::Duration;

/// Creates an enrolment token. The token enrols a single agent unless `uses` specifies more.
/// If you create it with an API token, it expires and is revoked with that token.
#[utoipa::path(post, path = "/enrollment-tokens", tag = "fleet", operation_id = "create_enrollment_token",
    request_body = types::NewEnrollmentToken, responses((status = 201, body = types::CreatedEnrollmentToken)))]
pub(super) async fn create(
    State(api): State<Api>,
    Admin(caller): Admin,
    request: PostRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let draft: Draft<types::NewEnrollmentToken> = body.parse_draft()?;
    let ttl = draft.value.expires_in.map_or(limits::DEFAULT_ENROLLMENT_TOKEN_TTL, |span| span.0);
    let errors = validate(&draft.value, ttl);
    let new_token = draft.into_result(errors).map_err(Problem::invalid)?;

    let settings = api.shared.settings();
    let installer = Installer::load(&api).await;
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;

    let grantor = VerifiedAdmin::lock(&mut tx, &caller).await?;
    if tokens::count_usable(&mut tx, caller.organisation, now).await?
        >= limits::MAX_ACTIVE_ENROLLMENT_TOKENS
    {
        return Err(Problem::conflict(
            "your organisation has reached its limit of 1000 unused enrolment tokens; delete \
             some first",
        ));
    }

    let region = get_or_create_region(&mut tx, caller.organisation, &new_token, now).await?;
    let options = TokenOptions {
        organisation: caller.organisation,
        created_by: caller.actor,
        region,
        expires_at: grantor.limit_deadline(now + TimeDelta::from_std(ttl)),
        uses: new_token.uses.unwrap_or(1),
        is_ephemeral: new_token.ephemeral.unwrap_or_default(),
        addresses: settings.advertised_addresses(),
        url: Some(settings.server.public_url.clone()),
    };

    let mut created_token = issue_token(&mut tx, &api.shared.keys, options, now).await?;
    (created_token.install_line, created_token.install_note) =
        (installer.install_command(&created_token.token), installer.warning());
    let event = AuditEvent {
        action: "created",
        kind: super::KIND.audit_kind,
        id: created_token.id.to_string(),
        name: &created_token.region,
        changes: Diff::added(&created_token),
    };
    audit::record(&mut tx, &caller, event).await?;
    request.commit(&api, tx, StatusCode::CREATED, &created_token).await
}

fn validate(request: &types::NewEnrollmentToken, ttl: Duration) -> Vec<FieldProblem> {
    let mut errors = Vec::new();
    if !is_slug(&request.region) {
        errors.push(FieldProblem::new("region", NAME_RULE));
    }
    let ttl_range = Span(limits::MIN_ENROLLMENT_TOKEN_TTL)..=Span(limits::MAX_ENROLLMENT_TOKEN_TTL);
    errors.extend(FieldProblem::out_of_range("expires_in", Span(ttl), ttl_range));
    let uses = request.uses.unwrap_or(1);
    errors.extend(FieldProblem::out_of_range("uses", uses, 1..=limits::MAX_ENROLLMENT_TOKEN_USES));
    errors
}

async fn get_or_create_region(
    tx: &mut Tx,
    organisation: OrganisationId,
    request: &types::NewEnrollmentToken,
    now: Timestamp,
) -> Result<Region, Problem> {
    let name = &request.region;
    if let Some(region) = regions::find_by_name(tx, organisation, name).await? {
        if region.retired_at.is_some() {
            let message =
                "refers to a retired region; restore it by creating a region with the same name";
            return Err(Problem::invalid_field("region", message));
        }
        if request.private.is_some_and(|private| private != region.is_private) {
            let message = "does not match the existing region's setting; change it first with \
                 `hyperverge regions make-private` or `make-public`";
            return Err(Problem::invalid_field("private", message));
        }
        return Ok(region);
    }

    if regions::count(tx, organisation).await? >= limits::MAX_REGIONS_PER_ORGANISATION {
        return Err(Problem::conflict("your organisation has reached its limit of 256 regions"));
    }
    let region = regions::get_or_insert(
        tx,
        organisation,
        hyperverge_control_base::clock::new_id(),
        name,
        now,
    )
    .await?;
    let region = region.ok_or_else(|| Problem::not_found("region"))?;
    if request.private == Some(true) {
        regions::set_private(tx, organisation, region.id, true, now).await?;
    }
    Ok(region)
}
