//! `POST /me/provider`: links the user's account to the SSO provider.

use super::{own, require_password, require_second_factor};
use crate::caller::SignedIn;
use crate::input::JsonBody;
use crate::v1::auth::begin_journey;
use crate::v1::people::require_provider;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use http::HeaderMap;
use serde::{Deserialize, Serialize};

/// Your credentials, required so that nobody can link your account from an unattended browser.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct OwnLink {
    #[schema(format = Password)]
    password: String,
    /// An authenticator code or recovery code. Required if two-factor authentication is enabled.
    code: Option<String>,
}

/// The URL at which to finish linking your account.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct BegunLink {
    /// Open this URL in the same browser that received this response's cookie.
    url: String,
}

/// Starts linking your account to the SSO provider. The identity that you use at the provider can
/// then sign in to your account.
#[utoipa::path(post, path = "/me/provider", tag = "auth", operation_id = "link_own_account",
    request_body = OwnLink,
    responses((status = 200, body = BegunLink), (status = 409, description = "The organisation has no provider")))]
pub(super) async fn link(
    State(api): State<Api>,
    SignedIn { caller, family }: SignedIn,
    body: JsonBody,
) -> Result<(HeaderMap, Json<BegunLink>), Problem> {
    let OwnLink { password, code } = body.read()?;
    let mut tx = api.shared.store.read().await?;
    require_provider(&mut tx, &api.shared.settings().oidc, &caller).await?;
    drop(tx);
    let user = own(&api, &caller).await?;
    require_password(&api, &caller, &user, password, "password").await?;
    require_second_factor(&api, &user, code.as_deref()).await?;
    let (cookie, url) = begin_journey(&api, Some((user.organisation, user.id, family))).await?;
    Ok((cookie, Json(BegunLink { url })))
}
