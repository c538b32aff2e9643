//! `PATCH /organisation`.

use crate::caller::Admin;
use crate::input::JsonBody;
use crate::{Api, Problem, resource};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types::{Organisation, OrganisationChange};
use hyperverge_control_core::audit::Diff;
use hyperverge_control_core::people::validate_organisation_name;
use hyperverge_control_services::auth::oidc;
use hyperverge_control_store::organisations;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(change))
}

/// Renames your organisation.
#[utoipa::path(patch, path = "/organisation", tag = "people", operation_id = "change_organisation",
    request_body = OrganisationChange, responses((status = 200, body = Organisation)))]
async fn change(
    State(api): State<Api>,
    Admin(caller): Admin,
    body: JsonBody,
) -> Result<Json<Organisation>, Problem> {
    let OrganisationChange { name } = body.parse()?;
    let name =
        validate_organisation_name(&name).map_err(|problem| Problem::invalid(vec![problem]))?;
    let id = caller.organisation;
    let settings = api.shared.settings();
    let mut tx = api.shared.store.begin().await?;
    organisations::lock(&mut tx, id).await?;
    let old_organisation = Organisation {
        id: id.as_uuid(),
        name: organisations::name(&mut tx, id).await?.unwrap_or_default(),
    };
    if old_organisation.name == name {
        return Ok(Json(old_organisation));
    }

    // The SSO settings can select an organisation by name, so reject a rename that would change
    // which organisation they select.
    let sso_organisation = oidc::sso_organisation(&mut tx, &settings.oidc).await?;
    organisations::rename(&mut tx, id, name).await?;
    if oidc::sso_organisation(&mut tx, &settings.oidc).await? != sso_organisation {
        let message =
            "would change whom `[oidc] organisation` names; ask the operator to set it to the id";
        return Err(Problem::invalid_field("name", message));
    }

    let new_organisation = Organisation { id: id.as_uuid(), name: name.to_owned() };
    let changes = Diff::between(&old_organisation, &new_organisation);
    resource::audit_change(&mut tx, &caller, "changed", "organisation", &old_organisation, changes)
        .await?;
    tx.commit().await?;
    Ok(Json(new_organisation))
}
