//! `POST /auth/logout`: ends the session.

use super::cookie;
use crate::caller::SignedIn;
use crate::{Api, Problem};
use axum::extract::State;
use http::{HeaderMap, StatusCode};
use hyperverge_control_store::login_sessions;

/// Signs out, invalidating the session's access and refresh tokens.
#[utoipa::path(post, path = "/auth/logout", tag = "auth", responses((status = 204)))]
pub(super) async fn logout(
    State(api): State<Api>,
    SignedIn { caller, family }: SignedIn,
) -> Result<(StatusCode, HeaderMap), Problem> {
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    login_sessions::revoke_family(&mut tx, caller.organisation, family, now).await?;
    tx.commit().await?;
    Ok((StatusCode::NO_CONTENT, cookie::forget(api.is_https())))
}
