//! `/me`: endpoints for the authenticated user's account.

mod password;
mod provider;
mod second_factor;
mod sessions;

use crate::caller::Viewer;
use crate::v1::auth::{CodeOutcome, require_code};
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types as types;
use hyperverge_control_core::people::Caller;
use hyperverge_control_services::auth::methods;
use hyperverge_control_services::auth::throttle::AttemptOrigin;
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{accounts, api_tokens, identities, second_factors, teams};
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(me))
        .routes(routes!(password::change))
        .routes(routes!(provider::link))
        .routes(routes!(sessions::list, sessions::end_all))
        .routes(routes!(sessions::end))
        .routes(routes!(second_factor::begin))
        .routes(routes!(second_factor::confirm))
        .routes(routes!(second_factor::remove))
}

/// Returns your account with its role and organisation.
#[utoipa::path(get, path = "/me", tag = "auth", operation_id = "get_me",
    responses((status = 200, body = types::Account)))]
async fn me(
    State(api): State<Api>,
    Viewer(caller): Viewer,
) -> Result<Json<types::Account>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let organisation = super::organisation::load(&mut tx, caller.organisation).await?;
    let user_key = (caller.organisation, caller.actor.as_user());
    let oidc = &api.shared.settings().oidc;
    let account = accounts::get(&mut tx, user_key).await?;
    let token = api_tokens::get(&mut tx, caller.organisation, caller.actor.as_token()).await?;
    let has_provider = methods::has_sso_provider(&mut tx, oidc, caller.organisation).await?;
    Ok(Json(types::Account {
        id: caller.actor.as_uuid(),
        token: token.map(|token| token.name),
        second_factor: account.as_ref().is_some_and(|account| account.has_second_factor),
        must_set_up_second_factor: second_factors::is_setup_pending(&mut tx, &caller).await?,
        has_password: account.as_ref().is_some_and(|account| account.has_password),
        provider: has_provider.then(|| oidc.name.clone()),
        linked: identities::find_by_user(&mut tx, &oidc.issuer, user_key).await?.is_some(),
        email: account.map(|account| account.user.email).unwrap_or_default(),
        role: caller.role.into(),
        all_teams: teams::list_names(&mut tx, caller.organisation).await?,
        teams: teams::for_actor(&mut tx, caller.organisation, caller.actor).await?,
        must_store_backup_passphrase: super::backups::must_store(&api, &mut tx, &caller).await?,
        drill: api.shared.settings().is_drill,
        organisation,
    }))
}

async fn load_current_user(api: &Api, caller: &Caller) -> Result<User, Problem> {
    let mut tx = api.shared.store.read().await?;
    let user = users::get(&mut tx, caller.organisation, caller.actor.as_user()).await?;
    user.ok_or_else(|| Problem::not_found("user"))
}

/// Re-authenticates the user by password. Failed attempts are throttled in the same way as
/// sign-ins.
async fn require_password(
    api: &Api,
    caller: &Caller,
    user: &User,
    password: String,
    field: &str,
) -> Result<(), Problem> {
    let origin = AttemptOrigin {
        account: user.email.clone(),
        network: caller.network,
        is_known_network: true,
    };
    let now = hyperverge_control_base::clock::monotonic();
    api.sign_in_throttle.try_attempt(&origin, now).map_err(Problem::too_many_requests)?;

    let mut tx = api.shared.store.read().await?;
    let password_hash =
        users::find_by_email(&mut tx, &user.email).await?.map(|(_, password_hash)| password_hash);
    drop(tx);
    if !api.passwords.verify(password, password_hash, true).await? {
        api.sign_in_throttle.record_failure(&origin, hyperverge_control_base::clock::monotonic());
        return Err(Problem::invalid_field(field, "does not match your current password"));
    }

    api.sign_in_throttle.record_success(&origin);
    Ok(())
}

/// Verifies a 2FA code if the account has two-factor authentication enabled.
async fn require_second_factor(api: &Api, user: &User, code: Option<&str>) -> Result<(), Problem> {
    match require_code(api, user, code).await? {
        CodeOutcome::Accepted => Ok(()),
        CodeOutcome::Missing => Err(Problem::invalid_field(
            "code",
            "is required; enter the 6-digit code from your authenticator app, or a \
             recovery code",
        )),
        CodeOutcome::Invalid => {
            Err(Problem::invalid_field("code", "is incorrect or has already been used"))
        }
    }
}
