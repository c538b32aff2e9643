//! `POST /auth/forgot`, which emails a password reset link.

use crate::client::ClientNetwork;
use crate::input::JsonBody;
use crate::limits::PASSWORD_RESET_TTL;
use crate::{Api, Problem};
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::people::email;
use hyperverge_control_services::auth::throttle::AttemptOrigin;
use hyperverge_control_services::auth::{methods, opaque};
use hyperverge_control_services::notify::{AccountEmail, spawn_account_email};
use hyperverge_control_store::links::{self, Link, PASSWORD_RESET};
use hyperverge_control_store::users;
use serde::Deserialize;

/// A request for a password reset link.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = Forgotten)]
pub(super) struct ForgotPasswordRequest {
    #[schema(format = "email", max_length = 254, example = "ann@example.com")]
    email: String,
}

/// Emails a password reset link. The response is the same if the account does not exist, but no
/// email is sent. SSO accounts do not receive a reset link.
#[utoipa::path(post, path = "/auth/forgot", tag = "auth", operation_id = "forgot_password", security(()),
    request_body = ForgotPasswordRequest, responses((status = 202, description = "A password reset email is sent if the account exists")))]
pub(super) async fn forgot_password(
    State(api): State<Api>,
    ClientNetwork(network): ClientNetwork,
    body: JsonBody,
) -> Result<StatusCode, Problem> {
    let ForgotPasswordRequest { email } = body.parse()?;
    let account = email::normalise(&email).map_err(|problem| Problem::invalid(vec![problem]))?;

    // Apply the same limits as for failed sign-ins, but with a separate counter.
    let origin = AttemptOrigin { account, network, is_known_network: false };
    let now = hyperverge_control_base::clock::monotonic();
    api.email_throttle.try_attempt(&origin, now).map_err(Problem::too_many_requests)?;

    let mut tx = api.shared.store.begin().await?;
    let Some((user, _)) = users::find_by_email(&mut tx, &origin.account).await? else {
        return Ok(StatusCode::ACCEPTED);
    };

    // Send emails in the background, because the response time would otherwise reveal whether the
    // account exists.
    let settings = &api.shared.settings().oidc;
    if !methods::may_reset_password(&mut tx, settings, &user).await? {
        let intro = format!(
            "We received a request to reset your password, but your account uses SSO. \
             To sign in, open HyperVerge and choose \"{}\". Your account has not been \
             changed.",
            settings.name
        );
        let subject = "How to sign in to HyperVerge";
        spawn_account_email(
            &api.shared,
            AccountEmail {
                organisation: user.organisation,
                to: user.email,
                subject,
                body: intro,
                path: "/ui/".into(),
            },
        );
        return Ok(StatusCode::ACCEPTED);
    }

    let (token, hash) = opaque::LINK.generate(&mut hyperverge_control_base::clock::rng());
    let now = tx.now().await?;
    let link = Link {
        organisation_id: user.organisation,
        email: user.email.clone(),
        role: user.role,
        teams: Vec::new(),
        created_by: user.id.into(),
        created_at: now,
        expires_at: now + PASSWORD_RESET_TTL,
    };
    links::replace(&mut tx, PASSWORD_RESET, &link, hash).await?;
    tx.commit().await?;

    let mail = AccountEmail {
        organisation: user.organisation,
        to: user.email,
        subject: "Reset your HyperVerge password",
        body: "We received a request to reset your password. The link below expires in 1 \
         hour. If you didn't request this, you can ignore this email."
            .to_owned(),
        path: format!("/ui/reset#{token}"),
    };
    spawn_account_email(&api.shared, mail);
    Ok(StatusCode::ACCEPTED)
}
