//! `POST /me/password`.

use crate::caller::SignedInUser;
use crate::input::JsonBody;
use crate::{Api, Problem};
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_services::auth::password;
use hyperverge_control_services::notify::{AccountEmail, spawn_account_email};
use hyperverge_control_store::{access, audit};
use serde::Deserialize;

/// Your current and new passwords.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct PasswordChange {
    #[schema(format = Password)]
    old: String,
    #[schema(format = Password, min_length = 8, max_length = 1024)]
    new: String,
}

/// Changes your password, revoking your other sessions and any password reset links.
#[utoipa::path(post, path = "/me/password", tag = "auth", operation_id = "change_password",
    request_body = PasswordChange, responses((status = 204)))]
pub(super) async fn change(
    State(api): State<Api>,
    SignedInUser { caller, session_id }: SignedInUser,
    body: JsonBody,
) -> Result<StatusCode, Problem> {
    let PasswordChange { old, new } = body.parse()?;
    password::validate(&new).map_err(|problem| Problem::invalid_field("new", problem.rule))?;
    let user = super::load_current_user(&api, &caller).await?;
    super::require_password(&api, &caller, &user, old, "old").await?;

    let password_hash = api.passwords.hash(new).await?;
    let mut tx = api.shared.store.begin().await?;
    access::change_password(&mut tx, &user, &password_hash, Some(session_id)).await?;
    let audit_target = ("person", user.id, user.email.as_str());
    audit::record_action(&mut tx, &caller, "changed the password of", audit_target).await?;
    tx.commit().await?;
    spawn_account_email(&api.shared, AccountEmail::password_changed(&user));
    Ok(StatusCode::NO_CONTENT)
}
