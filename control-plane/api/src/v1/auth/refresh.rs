//! `POST /auth/refresh`: exchanges a refresh token for new tokens.

use super::{cookie, issue_tokens};
use crate::input::JsonBody;
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::Response;
use http::HeaderMap;
use hyperverge_api_types as types;
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_services::auth::{methods, opaque};
use hyperverge_control_store::login_sessions::{self, Redemption};
use hyperverge_control_store::users;
use tracing::warn;

/// How long a refresh token in a cookie can be reused. Browser tabs share the cookie, and may
/// refresh at almost the same time.
const REUSE_GRACE_PERIOD: TimeDelta = TimeDelta::from_secs(30);

/// Exchanges a refresh token for new tokens. Each refresh token can be used only once. Reusing one
/// ends the session, because the token may have been stolen.
#[utoipa::path(post, path = "/auth/refresh", tag = "auth", security(()),
    request_body = types::RefreshRequest,
    responses((status = 200, body = types::TokenPair), (status = 401, description = "The refresh token is invalid, used or expired")))]
pub(super) async fn refresh(
    State(api): State<Api>,
    headers: HeaderMap,
    body: JsonBody,
) -> Result<Response, Problem> {
    let request: types::RefreshRequest = body.parse()?;
    let use_cookie = request.refresh_token.is_none();
    let token = request.refresh_token.or_else(|| cookie::read_session(&headers));
    let invalid_token =
        || Problem::unauthenticated("the refresh token is no longer valid; sign in again");
    let hash =
        token.and_then(|token| opaque::REFRESH.hash_token(&token)).ok_or_else(invalid_token)?;

    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let session = match login_sessions::redeem(&mut tx, hash, now).await? {
        Redemption::Accepted(session) => session,
        Redemption::Reused(session)
            if use_cookie
                && session.revoked_at.is_none()
                && session.used_at.is_some_and(|used_at| now - used_at < REUSE_GRACE_PERIOD) =>
        {
            session
        }
        Redemption::Reused(session) => {
            login_sessions::revoke_family(&mut tx, session.organisation, session.family, now)
                .await?;
            tx.commit().await?;
            warn!(user = %session.user, family = %session.family,
                "session revoked because its refresh token was used twice");
            return Err(invalid_token());
        }
        Redemption::Rejected => return Err(invalid_token()),
    };

    let user = users::get(&mut tx, session.organisation, session.user).await?;
    let Some(user) = user.filter(|user| user.generation == session.generation) else {
        return Err(invalid_token());
    };

    // If passwords are disabled, only accounts linked to the SSO provider can refresh their
    // sessions.
    let settings = &api.shared.settings().oidc;
    if !methods::allows_passwords(&mut tx, settings, user.organisation).await?
        && !methods::is_linked(&mut tx, settings, &user).await?
    {
        return Err(invalid_token());
    }

    let token_pair = issue_tokens(&mut tx, &api, &user, session.family, None).await?;
    tx.commit().await?;
    Ok(super::token_response(token_pair, &api, use_cookie))
}
