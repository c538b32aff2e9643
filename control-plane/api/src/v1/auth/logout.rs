//! `POST /auth/logout`: ends the session.

use super::cookie;
use crate::caller::SignedInUser;
use crate::{Api, Problem};
use axum::extract::State;
use http::{HeaderMap, StatusCode};
use hyperverge_control_store::login_sessions;

/// Signs out, invalidating the session's access and refresh tokens.
#[utoipa::path(post, path = "/auth/logout", tag = "auth", responses((status = 204)))]
pub(super) async fn logout(
    State(api): State<Api>,
    SignedInUser { caller, session_id }: SignedInUser,
) -> Result<(StatusCode, HeaderMap), Problem> {
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    login_sessions::revoke_family(&mut tx, caller.organisation, session_id, now).await?;
    tx.commit().await?;
    Ok((StatusCode::NO_CONTENT, cookie::clear_session(api.is_https())))
}
