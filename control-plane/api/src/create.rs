//! Shared handling for requests that create resources, including `Idempotency-Key` support.
//!
//! A handler first calls [`CreateOperation::begin`]. If the request is a retry, this returns the
//! stored response. Otherwise the handler does its work in the transaction provided, and then calls
//! [`CreateOperation::finish`]. Stored responses are encrypted with the wrapping key, because some
//! contain secrets.

use super::precondition::etag;
use super::{Api, Problem};
use axum::extract::FromRequestParts;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::header::{CONTENT_TYPE, ETAG, HeaderName, LOCATION};
use http::request::Parts;
use http::{HeaderValue, StatusCode};
use hyperverge_control_core::audit::{Auditable, Diff};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::audit::{self, AuditEvent};
use hyperverge_control_store::{Tx, idempotency};
use serde::Serialize;
use serde_json::Value;
use sha2::{Digest, Sha256};

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
const IDEMPOTENT_REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");
const MAX_KEY_BYTES: usize = 255;

/// Extractor for a create request's path and optional `Idempotency-Key`.
#[derive(Debug, Clone)]
pub struct CreateRequest {
    idempotency_key: Option<String>,
    path: String,
}

impl FromRequestParts<Api> for CreateRequest {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, _: &Api) -> Result<Self, Problem> {
        let path = parts
            .extensions
            .get::<axum::extract::OriginalUri>()
            .map_or_else(|| parts.uri.path(), |uri| uri.path())
            .to_owned();

        let Some(value) = parts.headers.get(IDEMPOTENCY_KEY) else {
            return Ok(Self { idempotency_key: None, path });
        };
        let has_valid_length = |key: &&str| (1..=MAX_KEY_BYTES).contains(&key.len());
        let key = value.to_str().ok().filter(has_valid_length).ok_or_else(|| {
            Problem::invalid_field("Idempotency-Key", "must be 1 to 255 visible ASCII characters")
        })?;
        Ok(Self { idempotency_key: Some(key.to_owned()), path })
    }
}

/// A create request in progress.
#[derive(Debug)]
pub struct CreateOperation {
    /// The transaction in which to create the resource.
    pub tx: Tx,
    /// The current time according to the database.
    pub now: Timestamp,
    caller: Caller,
    request: CreateRequest,
}

/// Either a new operation, or the stored response to an identical earlier request.
#[derive(Debug)]
pub enum BeginOutcome {
    Started(CreateOperation),
    Replayed(Response),
}

impl CreateOperation {
    /// Starts a transaction and claims the idempotency key, if there is one. `body` must be the raw
    /// request body.
    pub async fn begin(
        api: &Api,
        caller: Caller,
        request: CreateRequest,
        body: &[u8],
    ) -> Result<BeginOutcome, Problem> {
        let mut tx = api.shared.store.begin().await?;
        let now = tx.now().await?;

        if let Some(key) = &request.idempotency_key {
            let hash = request_hash(&caller, &request.path, body);
            let organisation = caller.organisation;
            if !idempotency::claim(&mut tx, organisation, key, hash.clone(), now).await? {
                drop(tx);
                return replay_response(api, caller, &request, key, &hash)
                    .await
                    .map(BeginOutcome::Replayed);
            }
        }
        Ok(BeginOutcome::Started(Self { tx, now, caller, request }))
    }

    /// Commits the transaction and returns HTTP 201 with `body`.
    ///
    /// The `Location` and `ETag` headers are derived from its `id` and `revision`. Only its
    /// [`Auditable`] fields are written to the audit log.
    pub async fn finish(
        mut self,
        api: &Api,
        body: &(impl Serialize + Auditable),
    ) -> Result<Response, Problem> {
        audit_creation(&mut self.tx, &self.caller, &self.request.path, body).await?;

        let json = serde_json::to_string(body).map_err(Problem::internal)?;
        if let Some(key) = &self.request.idempotency_key {
            let context = response_encryption_context(self.caller.organisation, key);
            let ciphertext = api.shared.keys.encrypt(context.as_bytes(), json.as_bytes());
            let status = StatusCode::CREATED.as_u16();
            let encoded = STANDARD.encode(ciphertext);
            idempotency::store_response(
                &mut self.tx,
                self.caller.organisation,
                key,
                status,
                &encoded,
            )
            .await?;
        }

        self.tx.commit().await?;
        Ok(created_response(&self.request.path, json))
    }
}

/// Records the new resource in the audit log, deriving its kind from the request path.
async fn audit_creation(
    tx: &mut Tx,
    caller: &Caller,
    path: &str,
    resource: &impl Auditable,
) -> Result<(), Problem> {
    let fields = resource.audit_fields();
    let kind = path.trim_end_matches('/').rsplit('/').next().unwrap_or_default();
    let string_field = |name: &str| fields[name].as_str().unwrap_or_default().to_owned();
    let name_candidates =
        ["name", "comment", "region", "text", "reason", "title"].map(string_field);
    let name = name_candidates.iter().find(|name| !name.is_empty()).cloned().unwrap_or_default();

    let entry = AuditEvent {
        action: "created",
        kind: kind.strip_suffix('s').unwrap_or(kind),
        id: string_field("id"),
        name: &name,
        changes: Diff::added(resource),
    };
    Ok(audit::record(tx, caller, entry).await?)
}

async fn replay_response(
    api: &Api,
    caller: Caller,
    request: &CreateRequest,
    key: &str,
    hash: &[u8],
) -> Result<Response, Problem> {
    let mut tx = api.shared.store.read().await?;
    let stored_response = idempotency::find(&mut tx, caller.organisation, key)
        .await?
        .ok_or_else(|| Problem::unavailable("the first request with this key failed; try again"))?;
    if stored_response.request_hash != hash {
        let message = "was used for another request; use a new key for each request";
        return Err(Problem::invalid_field("Idempotency-Key", message));
    }

    let ciphertext = STANDARD.decode(&stored_response.body).map_err(Problem::internal)?;
    let context = response_encryption_context(caller.organisation, key);
    let json =
        api.shared.keys.decrypt(context.as_bytes(), &ciphertext).map_err(Problem::internal)?;
    let json = String::from_utf8(json).map_err(Problem::internal)?;

    let mut response = created_response(&request.path, json);
    response.headers_mut().insert(IDEMPOTENT_REPLAYED, HeaderValue::from_static("true"));
    Ok(response)
}

/// Hashes the caller, path and body, to verify that a retry matches the original request.
fn request_hash(caller: &Caller, path: &str, body: &[u8]) -> Vec<u8> {
    let mut hash = Sha256::new();
    hash.update(caller.user.as_bytes());
    hash.update(path.as_bytes());
    hash.update(b"\0");
    hash.update(body);
    hash.finalize().to_vec()
}

/// Returns the encryption context that binds a stored response to its organisation and idempotency
/// key.
pub fn response_encryption_context(organisation: OrganisationId, key: &str) -> String {
    format!("idempotency/{organisation}/{key}")
}

fn created_response(path: &str, json: String) -> Response {
    let resource: Value = serde_json::from_str(&json).unwrap_or_default();
    let mut response = (StatusCode::CREATED, json).into_response();

    let headers = response.headers_mut();
    headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/json"));
    if let Some(id) = resource["id"].as_str()
        && let Ok(location) = HeaderValue::from_str(&format!("{path}/{id}"))
    {
        headers.insert(LOCATION, location);
    }
    if let Some(revision) = resource["revision"].as_i64() {
        headers.insert(ETAG, etag(revision));
    }
    response
}
