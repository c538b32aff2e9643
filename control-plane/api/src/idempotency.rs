//! `Idempotency-Key` support for every `POST` request that has an effect.
//!
//! The middleware claims the key, runs the handler and stores a successful response, which a retry
//! then receives. A handler that commits with `PostRequest::commit` stores the response in its own
//! transaction, so that not even a crash can make it run twice. Responses are encrypted, because
//! some contain secrets.

use crate::admission::RequestMemory;
use crate::limits::{
    IDEMPOTENCY_CLAIM_TIMEOUT, IDEMPOTENCY_POLL_INTERVAL, MAX_APPLY_BYTES,
    MAX_IDEMPOTENT_RESPONSE_BYTES, REQUEST_TIMEOUT,
};
use crate::precondition::etag;
use crate::{Api, Problem, body};
use axum::body::{Body, to_bytes};
use axum::extract::{FromRequestParts, MatchedPath, OriginalUri, Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::header::{CONTENT_ENCODING, CONTENT_TYPE, ETAG, HeaderName, LOCATION};
use http::request::Parts;
use http::{HeaderValue, Method, StatusCode, Uri};
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_store::idempotency::{self, StoredResponse};
use hyperverge_control_store::{StoreError, Tx, teams};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};
use std::convert::Infallible;
use tracing::{Instrument, warn};

const IDEMPOTENCY_KEY: HeaderName = HeaderName::from_static("idempotency-key");
const IDEMPOTENT_REPLAYED: HeaderName = HeaderName::from_static("idempotent-replayed");
const MAX_KEY_BYTES: usize = 255;

/// Returns `true` if `POST` requests to this route accept a key. Routes that change nothing don't,
/// and neither do those that receive a user's password.
pub(crate) fn applies_to(route: &str) -> bool {
    const EXCLUDED_PREFIXES: [&str; 5] =
        ["/auth/", "/me/", "/imports", "/backtests", "/routes/test"];
    let Some(route) = route.strip_prefix("/api/v1") else { return route == "/monitors" };
    !route.ends_with("/preview")
        && !EXCLUDED_PREFIXES.iter().any(|prefix| route.starts_with(prefix))
}

pub(crate) async fn deduplicate(
    State(api): State<Api>,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let route = request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str);
    let key = match request.headers().get(IDEMPOTENCY_KEY) {
        Some(key) if request.method() == Method::POST && applies_to(route) => key.clone(),
        _ => return Ok(next.run(request).await),
    };
    let limit = if route == "/api/v1/apply" {
        MAX_APPLY_BYTES
    } else {
        api.shared.settings().limits.body_bytes
    };

    let timeout = crate::timeout::for_request(&request, REQUEST_TIMEOUT);
    let memory = RequestMemory::for_request(&request, &api);
    let (mut parts, body) = request.into_parts();
    let caller = Caller::from_request_parts(&mut parts, &api).await?;
    if !caller.can_edit() {
        // Viewers can't change anything, and shouldn't be able to fill the database with responses.
        return Ok(next.run(Request::from_parts(parts, body)).await);
    }
    let key = key.to_str().ok().filter(|key| (1..=MAX_KEY_BYTES).contains(&key.len())).ok_or_else(
        || Problem::invalid_field("Idempotency-Key", "must be 1 to 255 visible ASCII characters"),
    )?;

    let request = Request::from_parts(parts.clone(), body);
    let body = body::read(request, limit, |bytes| memory.reserve(bytes)).await?;
    parts.headers.remove(CONTENT_ENCODING);
    let mut caller_teams = Vec::new();
    if caller.is_team_editor {
        let mut tx = api.shared.store.read().await?;
        caller_teams = teams::for_actor(&mut tx, caller.organisation, caller.actor).await?;
    }
    let hash = request_hash(&caller, &caller_teams, &parts.uri, &body);
    let claim = Claim { organisation: caller.organisation, key: key.to_owned(), hash };

    // Finish in a task, because the client that needs the stored response most is one that has
    // disconnected.
    let task = claim.run(api, Request::from_parts(parts, body.into()), next);
    let task = tokio::spawn(tokio::time::timeout(timeout, task).in_current_span());
    let timed_out = |_| Problem::from_status(StatusCode::SERVICE_UNAVAILABLE);
    task.await.map_err(Problem::internal)?.map_err(timed_out)?
}

/// Returns the hash that identifies a request.
///
/// The role and teams are included so that a user who has lost access can't replay a response that
/// contains a secret.
fn request_hash(caller: &Caller, teams: &[String], uri: &Uri, body: &[u8]) -> Vec<u8> {
    let mut hash = Sha256::new();
    for part in [caller.actor.as_bytes(), uri.path().as_bytes(), b"\0", body] {
        hash.update(part);
    }
    hash.update(format!("\0{}\0{}", uri.query().unwrap_or_default(), caller.role.as_str()));
    hash.update(teams.join(","));
    hash.finalize().to_vec()
}

/// A request's claim to an idempotency key.
#[derive(Debug, Clone)]
struct Claim {
    organisation: OrganisationId,
    key: String,
    hash: Vec<u8>,
}

/// A response extension that shows that the handler has already stored the response.
#[derive(Clone)]
struct AlreadyStored;

impl Claim {
    async fn run(self, api: Api, mut request: Request, next: Next) -> Result<Response, Problem> {
        let Self { organisation, key, hash } = &self;
        let claimed_at = loop {
            let mut tx = api.shared.store.begin().await?;
            let now = tx.now().await?;
            idempotency::release(&mut tx, *organisation, key, now - IDEMPOTENCY_CLAIM_TIMEOUT)
                .await?;
            if idempotency::claim(&mut tx, *organisation, key, hash.clone(), now).await? {
                tx.commit().await?;
                break now;
            }

            let stored = idempotency::find(&mut tx, *organisation, key).await?;
            drop(tx);
            match stored {
                Some(stored) if stored.request_hash != *hash => {
                    let message =
                        "was already used for a different request; use a new key for each request";
                    return Err(Problem::invalid_field("Idempotency-Key", message));
                }
                Some(stored) if stored.status != 0 => {
                    return self.replay(&api, request.uri().path(), &stored);
                }
                // The first request is still running, possibly on another replica.
                _ => tokio::time::sleep(IDEMPOTENCY_POLL_INTERVAL).await,
            }
        };

        request.extensions_mut().insert(self.clone());
        let (parts, body) = next.run(request).await.into_parts();
        let body = to_bytes(body, usize::MAX).await.map_err(Problem::internal)?;
        if parts.extensions.get::<AlreadyStored>().is_none()
            && let Err(error) = self.store_or_release(&api, claimed_at, parts.status, &body).await
        {
            warn!(%error, "could not record the outcome of a request with an idempotency key");
        }
        Ok(Response::from_parts(parts, Body::from(body)))
    }

    async fn store_or_release(
        &self,
        api: &Api,
        claimed_at: Timestamp,
        status: StatusCode,
        body: &[u8],
    ) -> Result<(), StoreError> {
        let mut tx = api.shared.store.begin().await?;
        if status.is_success() && body.len() <= MAX_IDEMPOTENT_RESPONSE_BYTES {
            self.store(api, &mut tx, status, body).await?;
        } else {
            idempotency::release(&mut tx, self.organisation, &self.key, claimed_at).await?;
        }
        tx.commit().await
    }

    async fn store(
        &self,
        api: &Api,
        tx: &mut Tx,
        status: StatusCode,
        body: &[u8],
    ) -> Result<(), StoreError> {
        let context = response_encryption_context(self.organisation, &self.key);
        let body = STANDARD.encode(api.shared.keys.encrypt(context.as_bytes(), body));
        idempotency::store_response(tx, self.organisation, &self.key, status.as_u16(), &body).await
    }

    fn replay(&self, api: &Api, path: &str, stored: &StoredResponse) -> Result<Response, Problem> {
        let ciphertext = STANDARD.decode(&stored.body).map_err(Problem::internal)?;
        let context = response_encryption_context(self.organisation, &self.key);
        let json =
            api.shared.keys.decrypt(context.as_bytes(), &ciphertext).map_err(Problem::internal)?;
        let status = u16::try_from(stored.status).map_err(Problem::internal)?;
        let status = StatusCode::from_u16(status).map_err(Problem::internal)?;
        Ok(([(IDEMPOTENT_REPLAYED, "true")], write_response(path, status, json)).into_response())
    }
}

/// Returns the encryption context that binds a stored response to its organisation and idempotency
/// key.
pub fn response_encryption_context(organisation: OrganisationId, key: &str) -> String {
    format!("idempotency/{organisation}/{key}")
}

/// Extractor for a request's path and its claim to an idempotency key, if it has one.
pub(crate) struct PostRequest {
    path: String,
    claim: Option<Claim>,
}

impl FromRequestParts<Api> for PostRequest {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Infallible> {
        let OriginalUri(uri) = OriginalUri::from_request_parts(parts, api).await?;
        Ok(Self { path: uri.path().to_owned(), claim: parts.extensions.get().cloned() })
    }
}

impl PostRequest {
    /// Commits the transaction together with the response.
    pub(crate) async fn commit(
        &self,
        api: &Api,
        mut tx: Tx,
        status: StatusCode,
        body: &impl Serialize,
    ) -> Result<Response, Problem> {
        let json = serde_json::to_vec(body).map_err(Problem::internal)?;
        if let Some(claim) = &self.claim {
            claim.store(api, &mut tx, status, &json).await?;
        }
        tx.commit().await?;

        let mut response = write_response(&self.path, status, json);
        response.extensions_mut().insert(AlreadyStored);
        Ok(response)
    }
}

/// Builds a response whose `Location` and `ETag` are derived from the body, as only that is stored.
fn write_response(path: &str, status: StatusCode, json: Vec<u8>) -> Response {
    #[derive(Default, Deserialize)]
    struct HeaderFields {
        id: Option<String>,
        revision: Option<i64>,
    }

    if json.is_empty() {
        return status.into_response();
    }
    let HeaderFields { id, mut revision } = serde_json::from_slice(&json).unwrap_or_default();
    let mut response = (status, [(CONTENT_TYPE, "application/json")], json).into_response();
    if let (StatusCode::CREATED, Some(id)) = (status, id)
        && let Ok(location) = HeaderValue::from_str(&format!("{path}/{id}"))
    {
        response.headers_mut().insert(LOCATION, location);
        // A resource without a `revision` field stays at its first revision.
        revision.get_or_insert(1);
    }
    response.headers_mut().extend(revision.map(|revision| (ETAG, etag(revision.into()))));
    response
}
