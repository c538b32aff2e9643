//! Endpoints for named secrets, which can be shared between monitors and channels.

mod applied;
mod change;
mod create;
mod delete;
mod ephemeral;
mod read;
mod references;
mod revision;

pub(super) use applied::Secrets;
pub(super) use ephemeral::resolve_ephemeral_secrets;
pub(super) use references::{ResolvedSecrets, load_referenced_secrets};
pub(super) use revision::propagate_changes;

use crate::limits::MAX_LISTED_SECRET_USES;
use crate::precondition::{etag_with_state, short_hash};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::response::{IntoResponse, Response};
use http::header::ETAG;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{OrganisationId, SecretId};
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_core::secrets::source::SecretSource;
use hyperverge_control_services::secrets::{SecretManagers, SourceValues};
use hyperverge_control_store::named_secrets::{SECRETS, StoredSecret, uses};
use hyperverge_control_store::{StoreError, Tx};
use serde_json::json;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(read::list, create::create)).routes(routes!(
        read::get,
        change::put,
        change::patch,
        delete::delete
    ))
}

async fn load_secret_view(
    tx: &mut Tx,
    organisation: OrganisationId,
    row: StoredSecret,
) -> Result<types::Secret, StoreError> {
    let owners =
        uses::list_owners(tx, organisation, row.id, MAX_LISTED_SECRET_USES).await?.into_iter();
    let used_by = owners.map(|uses::Owner { kind, id, name }| types::SecretUse { kind, id, name });
    Ok(types::Secret {
        id: row.id.as_uuid(),
        uses: uses::count(tx, organisation, row.id).await?,
        used_by: used_by.collect(),
        name: row.name,
        hosts: row.hosts,
        source: row.source,
        value_changed_at: ApiTimestamp::from(row.value_changed_at),
        refreshed_at: row.refreshed_at.map(ApiTimestamp::from),
        failing_since: row.failing_since.map(ApiTimestamp::from),
        failure: row.failure,
        revision: row.revision,
        created_at: ApiTimestamp::from(row.created_at),
        updated_at: ApiTimestamp::from(row.updated_at),
    })
}

/// Builds the HTTP response for a secret. The ETag covers the whole body, because usage and refresh
/// status change without a new revision.
fn response_with_etag(secret: &types::Secret) -> Response {
    let tag = etag_with_state(secret.revision, &short_hash(&[json!(secret).to_string()]));
    ([(ETAG, tag)], Json(secret)).into_response()
}

/// Loads a secret and locks it for the rest of the transaction.
async fn lock_secret(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: SecretId,
) -> Result<StoredSecret, Problem> {
    SECRETS.lock(tx, organisation, id).await?.ok_or_else(|| Problem::not_found("secret"))
}

/// Fetches secret values from external secret managers. This can take seconds, so call it before
/// starting a transaction.
///
/// Fetches nothing unless the caller is an admin, because only admins can set a source.
pub(super) async fn fetch_external_values(
    api: &Api,
    caller: Caller,
    sources: Vec<String>,
) -> SourceValues {
    let sources: Vec<SecretSource> = sources.iter().filter_map(|text| text.parse().ok()).collect();
    if sources.is_empty() || caller.role < Role::Admin {
        return SourceValues::new();
    }
    let managers = SecretManagers::new(&api.shared.settings(), api.shared.roots());
    managers.fetch_all(caller.organisation, sources).await
}

/// Returns an error if any monitor or channel uses the secret.
async fn require_unused(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: SecretId,
    action: &str,
) -> Result<(), Problem> {
    const MAX_NAMES_IN_ERROR: i64 = 5;
    let owners = uses::list_owners(tx, organisation, id, MAX_NAMES_IN_ERROR).await?;
    let names: Vec<String> =
        owners.iter().map(|owner| format!("{} {}", owner.kind, owner.name)).collect();
    if names.is_empty() {
        Ok(())
    } else {
        Err(Problem::conflict(format!(
            "this secret is in use, so it cannot be {action}: {}",
            names.join(", ")
        )))
    }
}

fn map_name_conflict(error: StoreError) -> Problem {
    match error {
        StoreError::Conflict => Problem::field_conflict("name", "is the name of another secret"),
        other => other.into(),
    }
}
