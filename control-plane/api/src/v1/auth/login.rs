//! `POST /auth/login`, which signs in with an email address and password.

use super::{client_of, issue, recognise};
use crate::client::ClientNetwork;
use crate::input::JsonBody;
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::Response;
use http::HeaderMap;
use hyperverge_api_types as types;
use hyperverge_control_store::audit;

/// Signs in with an email address and password. After a failed attempt, retrying too soon returns
/// HTTP 429.
#[utoipa::path(post, path = "/auth/login", tag = "auth", security(()),
    request_body = types::Credentials,
    responses((status = 200, body = types::TokenPair), (status = 401, description = "Wrong e-mail or password"),
        (status = 403, description = "Passwords are turned off, or the account is suspended")))]
pub(super) async fn login(
    State(api): State<Api>,
    ClientNetwork(network): ClientNetwork,
    headers: HeaderMap,
    body: JsonBody,
) -> Result<Response, Problem> {
    let credentials: types::Credentials = body.read()?;
    let in_cookie = credentials.cookie;
    let user = recognise(&api, &api.throttle, network, credentials).await?;

    let mut tx = api.shared.store.begin().await?;
    audit::record_sign_in(&mut tx, &user, network, "password").await?;
    let pair =
        issue(&mut tx, &api, &user, hyperverge_control_base::clock::new_id(), client_of(&headers))
            .await?;
    tx.commit().await?;
    Ok(super::answer(pair, &api, in_cookie))
}
