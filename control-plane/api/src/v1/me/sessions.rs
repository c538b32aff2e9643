//! Endpoints for listing and revoking the authenticated user's sessions.

use crate::caller::SignedInUser;
use crate::input::Id;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::Json;
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::ids::SessionId;
use hyperverge_control_store::login_sessions;
use serde::Serialize;
use uuid::Uuid;

#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct Sessions {
    items: Vec<Session>,
}

/// An active sign-in session.
#[derive(Serialize, utoipa::ToSchema)]
struct Session {
    id: Uuid,
    /// The browser or client name, taken from the `User-Agent` header.
    client: Option<String>,
    began_at: ApiTimestamp,
    /// When the session was last used, accurate to 15 minutes.
    seen_at: ApiTimestamp,
    /// Whether this is the session that made the request.
    current: bool,
}

/// Lists your active sessions, newest first.
#[utoipa::path(get, path = "/me/sessions", tag = "auth", operation_id = "list_sessions",
    responses((status = 200, body = Sessions)))]
pub(super) async fn list(
    State(api): State<Api>,
    SignedInUser { caller, session_id }: SignedInUser,
) -> Result<Json<Sessions>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let sessions =
        login_sessions::list_for_user(&mut tx, caller.organisation, caller.actor.as_user(), now)
            .await?;
    let to_response = |session: login_sessions::ActiveSession| Session {
        id: session.family.as_uuid(),
        client: session.client,
        began_at: ApiTimestamp::from(session.began_at),
        seen_at: ApiTimestamp::from(session.seen_at),
        current: session.family == session_id,
    };
    Ok(Json(Sessions { items: sessions.into_iter().map(to_response).collect() }))
}

/// Revokes all of your sessions, including the current session.
#[utoipa::path(delete, path = "/me/sessions", tag = "auth", operation_id = "end_sessions",
    responses((status = 204)))]
pub(super) async fn end_all(
    State(api): State<Api>,
    SignedInUser { caller, .. }: SignedInUser,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let no_excluded_session = SessionId::nil();
    login_sessions::revoke_other_sessions(
        &mut tx,
        caller.organisation,
        caller.actor.as_user(),
        no_excluded_session,
        now,
    )
    .await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}

/// Revokes one of your sessions.
#[utoipa::path(delete, path = "/me/sessions/{id}", tag = "auth", operation_id = "end_session",
    params(("id" = Uuid, Path, description = "The session ID")), responses((status = 204)))]
pub(super) async fn end(
    State(api): State<Api>,
    SignedInUser { caller, .. }: SignedInUser,
    Id(id): Id<SessionId>,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let sessions =
        login_sessions::list_for_user(&mut tx, caller.organisation, caller.actor.as_user(), now)
            .await?;
    if !sessions.iter().any(|session| session.family == id) {
        return Err(Problem::not_found("session"));
    }
    login_sessions::revoke_family(&mut tx, caller.organisation, id, now).await?;
    tx.commit().await?;
    Ok(StatusCode::NO_CONTENT)
}
