//! `POST /auth/reset`, which sets a new password using an emailed reset link.

use crate::client::ClientNetwork;
use crate::input::JsonBody;
use crate::{Api, Problem};
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_services::auth::{methods, opaque, password};
use hyperverge_control_services::notify::{AccountEmail, spawn_account_email};
use hyperverge_control_store::audit::{self, Author, Diff};
use hyperverge_control_store::links::{self, PASSWORD_RESET};
use hyperverge_control_store::{access, users};
use serde::Deserialize;

/// A request to reset a password using the token from a reset link.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Reset)]
pub(super) struct ResetPasswordRequest {
    token: String,
    #[schema(format = Password, min_length = 8, max_length = 1024)]
    password: String,
}

/// Sets a new password and ends all of the account's sessions. Two-factor authentication remains
/// enabled.
#[utoipa::path(post, path = "/auth/reset", tag = "auth", operation_id = "reset_password", security(()),
    request_body = ResetPasswordRequest,
    responses((status = 204), (status = 410, description = "The link has expired or has already been used")))]
pub(super) async fn reset(
    State(api): State<Api>,
    ClientNetwork(network): ClientNetwork,
    body: JsonBody,
) -> Result<StatusCode, Problem> {
    let ResetPasswordRequest { token, password } = body.parse()?;
    password::validate(&password).map_err(|problem| Problem::invalid(vec![problem]))?;
    let link_gone =
        || Problem::gone("this link has expired or has already been used; request a new one");
    let hash = opaque::LINK.hash_token(&token).ok_or_else(link_gone)?;

    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    links::redeem(&mut tx, PASSWORD_RESET, hash.clone(), now).await?.ok_or_else(link_gone)?;
    drop(tx);

    let password_hash = api.passwords.hash(password).await?;
    let mut tx = api.shared.store.begin().await?;
    let link = links::redeem(&mut tx, PASSWORD_RESET, hash, now).await?.ok_or_else(link_gone)?;
    // Look up the user by ID, because the email address may since have moved to another account.
    let user = users::get(&mut tx, link.organisation_id, link.created_by.as_user())
        .await?
        .ok_or_else(link_gone)?;
    if !methods::may_reset_password(&mut tx, &api.shared.settings().oidc, &user).await? {
        return Err(link_gone());
    }

    access::change_password(&mut tx, &user, &password_hash, None).await?;
    let author = Author::from_user(&user, network);
    audit::record_user_action(&mut tx, &author, "reset the password of", &user, Diff::default())
        .await?;
    tx.commit().await?;
    spawn_account_email(&api.shared, AccountEmail::password_changed(&user));
    Ok(StatusCode::NO_CONTENT)
}
