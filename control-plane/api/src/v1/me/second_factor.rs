//! Endpoints for enabling and disabling two-factor authentication (2FA).

use super::{own, require_password, require_second_factor};
use crate::caller::SignedIn;
use crate::input::JsonBody;
use crate::v1::auth::count_code;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use http::StatusCode;
use hyperverge_control_core::people::second_factor::{TotpSecret, generate_recovery_codes, hash_recovery_code};
use hyperverge_control_services::notify::{AccountEmail, spawn_account_email};
use hyperverge_control_store::{audit, second_factors};
use qrcodegen::{QrCode, QrCodeEcc};
use serde::{Deserialize, Serialize};

/// The secret to add to your authenticator app. It is returned only once.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct NewSecondFactor {
    /// The secret as text, for manual entry.
    secret: String,
    /// The secret as an `otpauth://` URL.
    url: String,
    /// The URL as a QR code, encoded as rows of `0` (light) and `1` (dark).
    qr: Vec<String>,
}

/// Your password, required so that nobody can change your authenticator from an unattended browser.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct OwnPassword {
    #[schema(format = Password)]
    password: String,
}

/// A code from your authenticator app.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct FirstCode {
    #[schema(example = "287082")]
    code: String,
}

/// Single-use recovery codes for signing in if you lose your authenticator.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct RecoveryCodes {
    recovery_codes: Vec<String>,
}

/// Generates a secret for your authenticator app. To finish enabling two-factor authentication,
/// send a code to `POST /me/second-factor/confirm`.
#[utoipa::path(post, path = "/me/second-factor", tag = "auth", operation_id = "begin_second_factor",
    request_body = OwnPassword, responses((status = 200, body = NewSecondFactor)))]
pub(super) async fn begin(
    State(api): State<Api>,
    SignedIn { caller, .. }: SignedIn,
    body: JsonBody,
) -> Result<Json<NewSecondFactor>, Problem> {
    let OwnPassword { password } = body.read()?;
    let user = own(&api, &caller).await?;
    require_password(&api, &caller, &user, password, "password").await?;

    let whose = (user.organisation, user.id);
    let mut tx = api.shared.store.begin().await?;
    let present = second_factors::get(&mut tx, &api.shared.keys, whose).await?;
    if matches!(present, Some((_, Some(_)))) {
        return Err(Problem::conflict("you have a second factor already; remove it first"));
    }

    let factor = TotpSecret::generate(&mut hyperverge_control_base::clock::rng());
    second_factors::set_secret(&mut tx, &api.shared.keys, whose, &factor).await?;
    tx.commit().await?;

    let url = factor.provisioning_url(&user.email);
    let qr = QrCode::encode_text(&url, QrCodeEcc::Medium).map_err(Problem::internal)?;
    let row = |y| (0..qr.size()).map(|x| if qr.get_module(x, y) { '1' } else { '0' }).collect();
    let qr = (0..qr.size()).map(row).collect();
    Ok(Json(NewSecondFactor { secret: factor.to_base32(), url, qr }))
}

/// Enables two-factor authentication and returns recovery codes.
#[utoipa::path(post, path = "/me/second-factor/confirm", tag = "auth", operation_id = "confirm_second_factor",
    request_body = FirstCode, responses((status = 200, body = RecoveryCodes)))]
pub(super) async fn confirm(
    State(api): State<Api>,
    SignedIn { caller, .. }: SignedIn,
    body: JsonBody,
) -> Result<Json<RecoveryCodes>, Problem> {
    let FirstCode { code } = body.read()?;
    let user = own(&api, &caller).await?;
    let whose = (user.organisation, user.id);
    let mut tx = api.shared.store.begin().await?;
    let (factor, used) = second_factors::get(&mut tx, &api.shared.keys, whose)
        .await?
        .ok_or_else(|| Problem::conflict("there is no second factor to confirm"))?;
    if used.is_some() {
        return Err(Problem::conflict("the second factor is already on"));
    }

    let wrong =
        || Problem::field("code", "is not the present code; check the clock of your authenticator");
    let attempt = count_code(&api, &user)?;
    let step = factor.verify(&code, hyperverge_control_base::clock::wall()).ok_or_else(wrong)?;
    api.throttle.record_success(&attempt);
    second_factors::mark_step_used(&mut tx, whose, step).await?;

    let codes = generate_recovery_codes(&mut hyperverge_control_base::clock::rng());
    let hashes = codes.iter().map(|code| hash_recovery_code(code)).collect();
    second_factors::replace_recovery_codes(&mut tx, user.organisation, user.id, hashes).await?;
    audit::record_action(
        &mut tx,
        &caller,
        "turned on the second factor of",
        ("person", user.id, &user.email),
    )
    .await?;
    tx.commit().await?;

    let what = "To sign in with your password, you also need a code of your authenticator.";
    let mail =
        AccountEmail::security_notice(&user, "Your HyperVerge account has a second factor", what);
    spawn_account_email(&api.shared, mail);
    Ok(Json(RecoveryCodes { recovery_codes: codes }))
}

/// Disables two-factor authentication.
#[utoipa::path(post, path = "/me/second-factor/remove", tag = "auth", operation_id = "remove_second_factor",
    request_body = RemoveSecondFactor, responses((status = 204)))]
pub(super) async fn remove(
    State(api): State<Api>,
    SignedIn { caller, .. }: SignedIn,
    body: JsonBody,
) -> Result<StatusCode, Problem> {
    let RemoveSecondFactor { password, code } = body.read()?;
    let user = own(&api, &caller).await?;
    require_password(&api, &caller, &user, password, "password").await?;
    require_second_factor(&api, &user, Some(&code)).await?;

    let mut tx = api.shared.store.begin().await?;
    second_factors::remove(&mut tx, user.organisation, user.id).await?;
    audit::record_action(&mut tx, &caller, "removed the second factor of", ("person", user.id, &user.email))
        .await?;
    tx.commit().await?;

    let what = "Your password alone signs in to your account.";
    let mail =
        AccountEmail::security_notice(&user, "Your second factor for HyperVerge was removed", what);
    spawn_account_email(&api.shared, mail);
    Ok(StatusCode::NO_CONTENT)
}

/// Your password, and either an authenticator code or a recovery code.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct RemoveSecondFactor {
    #[schema(format = Password)]
    password: String,
    code: String,
}
