//! `POST /secrets`.

use super::revision::{SecretChange, apply_change};
use super::{fetch_external_values, load_secret_view, map_name_conflict};
use crate::caller::Admin;
use crate::create::{BeginOutcome, CreateOperation, CreateRequest};
use crate::input::JsonBody;
use crate::limits;
use crate::{Api, Problem, returned};
use axum::extract::State;
use axum::response::Response;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_services::secrets::SourceValues;
use hyperverge_control_store::Tx;
use hyperverge_control_store::named_secrets::{SECRETS, StoredSecret};
use hyperverge_protocol::json::Draft;

/// Creates a named secret. If `source` is set, the value is fetched immediately, and the request
/// fails if it cannot be read.
#[utoipa::path(post, path = "/secrets", tag = "monitors", operation_id = "create_secret",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = types::NewNamedSecret, responses((status = 201, body = types::Secret)))]
pub(super) async fn create(
    State(api): State<Api>,
    Admin(caller): Admin,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let draft = body.parse_create::<types::NewNamedSecret>(&returned::SECRET)?;
    let values =
        fetch_external_values(&api, caller, draft.value.source.iter().cloned().collect()).await;
    let mut operation = match CreateOperation::begin(&api, caller, request, &body.0).await? {
        BeginOutcome::Started(operation) => operation,
        BeginOutcome::Replayed(response) => return Ok(response),
    };
    let secret = insert(&mut operation.tx, &api, caller.organisation, draft, &values).await?;
    operation.finish(&api, &secret).await
}

/// Validates and stores a new secret.
pub(super) async fn insert(
    tx: &mut Tx,
    api: &Api,
    organisation: OrganisationId,
    draft: Draft<types::NewNamedSecret>,
    values: &SourceValues,
) -> Result<types::Secret, Problem> {
    let now = tx.now().await?;
    let empty_row = StoredSecret {
        id: hyperverge_control_base::clock::new_id(),
        name: String::new(),
        hosts: Vec::new(),
        source: None,
        sealed_value: Vec::new(),
        value_changed_at: now,
        refreshed_at: None,
        failing_since: None,
        failure: None,
        revision: 1,
        created_at: now,
        updated_at: now,
    };

    let row =
        apply_change(api, organisation, empty_row, draft.map(SecretChange::from), values, now)?;
    if SECRETS.count(tx, organisation, Vec::new()).await? >= limits::MAX_SECRETS {
        let detail = format!("an organisation may have at most {} secrets", limits::MAX_SECRETS);
        return Err(Problem::conflict(detail));
    }
    SECRETS.insert(tx, organisation, &row).await.map_err(map_name_conflict)?;
    Ok(load_secret_view(tx, organisation, row).await?)
}
