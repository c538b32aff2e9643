//! `/auth/oidc`: signs in through an OpenID Connect provider.

pub(super) mod callback;

use super::cookie;
use crate::limits::JOURNEY;
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use axum::response::{IntoResponse, Redirect, Response};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::HeaderMap;
use hyperverge_control_base::one_host::OneHost;
use hyperverge_control_core::ids::{OrganisationId, SessionId, UserId};
use hyperverge_control_services::auth::oidc::{Journey, Provider};
use hyperverge_control_store::organisations;
use serde::Serialize;

const PLACE: &[u8] = b"oidc-journey";

/// Ways to sign in.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct SignInMethods {
    /// The name of the sign-in provider. Null if none is set up.
    provider: Option<String>,
    /// Whether the people of the provider's organisation may sign in with a password.
    passwords: bool,
    /// Whether nobody has registered yet.
    first_user: bool,
    /// Whether that registration needs the `setup_code` which the installation has printed.
    needs_setup_code: bool,
}

/// Returns the ways to sign in.
#[utoipa::path(get, path = "/auth/methods", tag = "auth", operation_id = "get_sign_in_methods", security(()),
    responses((status = 200, body = SignInMethods)))]
pub(super) async fn methods(State(api): State<Api>) -> Result<Json<SignInMethods>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let first_user = !organisations::is_installed(&mut tx).await?;
    let settings = api.shared.settings();
    let needs_setup_code = first_user && OneHost::of(&settings).is_some();
    let oidc = &settings.oidc;
    let provider = (!oidc.issuer.is_empty()).then(|| oidc.name.clone());
    Ok(Json(SignInMethods { provider, passwords: oidc.passwords, first_user, needs_setup_code }))
}

/// Sends the browser to the sign-in provider.
#[utoipa::path(get, path = "/auth/oidc/begin", tag = "auth", operation_id = "begin_oidc", security(()),
    responses((status = 303, description = "To the provider"), (status = 404, description = "No provider is set up")))]
pub(super) async fn begin(State(api): State<Api>) -> Result<Response, Problem> {
    if api.shared.settings().oidc.issuer.is_empty() {
        return Err(Problem::not_found("sign-in provider"));
    }
    let (cookie, url) = begin_journey(&api, None).await?;
    Ok((cookie, Redirect::to(&url)).into_response())
}

/// The cookie and the URL with which a browser goes to the provider.
pub(in crate::v1) async fn begin_journey(
    api: &Api,
    linking: Option<(OrganisationId, UserId, SessionId)>,
) -> Result<(HeaderMap, String), Problem> {
    let provider = Provider::discover(&api.shared)
        .await
        .map_err(|error| Problem::unavailable(error.to_string()))?;
    let (url, mut journey) = provider.begin();
    journey.linking = linking;
    let journey = serde_json::to_vec(&journey).map_err(Problem::internal)?;
    let sealed = URL_SAFE_NO_PAD.encode(api.shared.keys.seal(PLACE, &journey));
    Ok((cookie::journey(&sealed, JOURNEY, api.is_https()), url))
}

/// The journey in the cookie of a browser that comes back.
fn journey_of(api: &Api, headers: &HeaderMap) -> Option<Journey> {
    let sealed = URL_SAFE_NO_PAD.decode(cookie::read_journey(headers)?).ok()?;
    serde_json::from_slice(&api.shared.keys.open_sealed(PLACE, &sealed).ok()?).ok()
}
