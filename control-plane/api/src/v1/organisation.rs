//! `GET` and `PATCH /organisation`.

use crate::caller::{Admin, Viewer};
use crate::input::JsonBody;
use crate::precondition::{IfMatch, content_revision, versioned_response};
use crate::resource::Kind;
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types::{Organisation, OrganisationChange};
use hyperverge_control_core::audit::Diff;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::people::{Caller, Role, validate_organisation_name};
use hyperverge_control_services::auth::oidc;
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::{Tx, organisations, second_factors};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

const KIND: Kind = Kind::new("/organisation", "organisation", "people");

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(get, change))
}

/// Returns your organisation.
#[utoipa::path(get, path = "/organisation", tag = "people", operation_id = "get_organisation",
    responses((status = 200, body = Organisation)))]
async fn get(State(api): State<Api>, Viewer(caller): Viewer) -> Result<Response, Problem> {
    respond(&load(&mut api.shared.store.read().await?, caller.organisation).await?)
}

/// Renames your organisation, or changes whether it requires two-factor authentication.
#[utoipa::path(patch, path = "/organisation", tag = "people", operation_id = "change_organisation",
    params(IfMatch), request_body = OrganisationChange,
    responses((status = 200, body = Organisation),
        (status = 409, description = "You must set up 2FA yourself before requiring it")))]
async fn change(
    State(api): State<Api>,
    Admin(caller): Admin,
    if_match: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let change: OrganisationChange =
        KIND.parse(&body)?.draft.into_result(Vec::new()).map_err(Problem::invalid)?;
    let name = change.name.as_deref().map(validate_organisation_name).transpose();
    let name = name.map_err(|problem| Problem::invalid(vec![problem]))?;
    let id = caller.organisation;
    let mut tx = api.shared.store.begin().await?;
    organisations::lock(&mut tx, id).await?;
    let old_organisation = load(&mut tx, id).await?;
    if_match.require(revision(&old_organisation))?;

    if let Some(name) = name {
        rename(&api, &mut tx, id, name).await?;
    }
    if let Some(is_required) = change.require_second_factor
        && is_required != old_organisation.require_second_factor
    {
        set_second_factor_policy(&mut tx, &caller, is_required).await?;
    }

    let new_organisation = load(&mut tx, id).await?;
    if revision(&new_organisation) == revision(&old_organisation) {
        return respond(&old_organisation);
    }
    let changes = Diff::between(&old_organisation, &new_organisation);
    let event = AuditEvent {
        action: "changed",
        kind: KIND.audit_kind,
        id: id.to_string(),
        name: &old_organisation.name,
        changes,
    };
    audit::record(&mut tx, &caller, event).await?;
    tx.commit().await?;
    respond(&new_organisation)
}

async fn rename(api: &Api, tx: &mut Tx, id: OrganisationId, name: &str) -> Result<(), Problem> {
    // The SSO settings can select an organisation by name, so reject a rename that would change
    // which organisation they select.
    let settings = api.shared.settings();
    let sso_organisation = oidc::sso_organisation(tx, &settings.oidc).await?;
    organisations::rename(tx, id, name).await?;
    if oidc::sso_organisation(tx, &settings.oidc).await? != sso_organisation {
        let message = "would change which organisation uses SSO; ask the operator to set \
             `[oidc] organisation` to the organisation ID first";
        return Err(Problem::invalid_field("name", message));
    }
    Ok(())
}

async fn set_second_factor_policy(
    tx: &mut Tx,
    caller: &Caller,
    is_required: bool,
) -> Result<(), Problem> {
    if caller.role < Role::Owner {
        return Err(Problem::forbidden("only an owner can change whether 2FA is required"));
    }
    second_factors::set_required(tx, caller.organisation, is_required).await?;
    if second_factors::is_setup_pending(tx, caller).await? {
        return Err(Problem::conflict(
            "set up 2FA for your own account first, under Settings in the console",
        ));
    }
    Ok(())
}

pub(super) async fn load(tx: &mut Tx, id: OrganisationId) -> Result<Organisation, Problem> {
    Ok(Organisation {
        id: id.as_uuid(),
        name: organisations::name(tx, id).await?.unwrap_or_default(),
        require_second_factor: second_factors::is_required(tx, id).await?,
    })
}

fn respond(organisation: &Organisation) -> Result<Response, Problem> {
    versioned_response(organisation, revision(organisation), false)
}

/// Derives the ETag from the editable fields, because an organisation stores no revision.
fn revision(organisation: &Organisation) -> i64 {
    content_revision(&organisation.name) + i64::from(organisation.require_second_factor)
}
