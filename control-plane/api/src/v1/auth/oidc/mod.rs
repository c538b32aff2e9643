//! Single sign-on (SSO) through an OpenID Connect provider.

pub(super) mod callback;

use super::cookie;
use crate::limits::SSO_FLOW_TIMEOUT;
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::{IntoResponse, Redirect, Response};
use axum::{Extension, Json};
use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use http::HeaderMap;
use hyperverge_control_base::one_host::SingleHostSetup;
use hyperverge_control_core::client_address::Arrival;
use hyperverge_control_core::ids::{OrganisationId, SessionId, UserId};
use hyperverge_control_core::people::OfflineAccess;
use hyperverge_control_services::auth::oidc::{AuthFlowState, Provider};
use hyperverge_control_store::organisations;
use serde::Serialize;

const STATE_ENCRYPTION_CONTEXT: &[u8] = b"oidc-journey";

/// The available sign-in methods.
#[derive(Serialize, utoipa::ToSchema)]
pub(super) struct SignInMethods {
    /// The name of the SSO provider. Null if SSO is not configured.
    provider: Option<String>,
    /// Whether password sign-in is allowed in addition to SSO, for the organisation that has SSO
    /// configured.
    passwords: bool,
    /// Whether the installation is still waiting for its first user to register.
    first_user: bool,
    /// Whether the first registration requires this client to send the `setup_code`.
    needs_setup_code: bool,
    /// Whether a local agent enrols automatically after the first registration.
    enrols_local_agent: bool,
}

/// Returns the available sign-in methods.
#[utoipa::path(get, path = "/auth/methods", tag = "auth", operation_id = "get_sign_in_methods", security(()),
    responses((status = 200, body = SignInMethods)))]
pub(super) async fn methods(
    State(api): State<Api>,
    Extension(arrival): Extension<Arrival>,
) -> Result<Json<SignInMethods>, Problem> {
    let mut tx = api.shared.store.read().await?;
    let first_user = !organisations::is_installed(&mut tx).await?;
    let settings = api.shared.settings();
    let needs_setup_code = first_user && super::setup::needs_code(&settings, &arrival);
    let enrols_local_agent = first_user && SingleHostSetup::detect(&settings).is_some();
    let oidc = &settings.oidc;
    let provider = (!oidc.issuer.is_empty()).then(|| oidc.name.clone());
    Ok(Json(SignInMethods {
        provider,
        passwords: oidc.passwords,
        first_user,
        needs_setup_code,
        enrols_local_agent,
    }))
}

/// Redirects the browser to the SSO provider.
#[utoipa::path(get, path = "/auth/oidc/begin", tag = "auth", operation_id = "begin_oidc", security(()),
    responses((status = 303, description = "Redirects to the SSO provider"), (status = 404, description = "SSO is not configured")))]
pub(super) async fn begin(State(api): State<Api>) -> Result<Response, Problem> {
    if api.shared.settings().oidc.issuer.is_empty() {
        return Err(Problem::not_found("SSO provider"));
    }
    let (cookie, url) = start_sign_in(&api, None).await?;
    Ok((cookie, Redirect::to(&url)).into_response())
}

/// Starts an OIDC sign-in. Returns the state cookie and the provider URL to redirect to.
pub(in crate::v1) async fn start_sign_in(
    api: &Api,
    account_to_link: Option<(OrganisationId, UserId, SessionId)>,
) -> Result<(HeaderMap, String), Problem> {
    start_attempt(api, account_to_link, OfflineAccess::Requested).await
}

async fn start_attempt(
    api: &Api,
    account_to_link: Option<(OrganisationId, UserId, SessionId)>,
    offline_access: OfflineAccess,
) -> Result<(HeaderMap, String), Problem> {
    let provider = Provider::discover(&api.shared)
        .await
        .map_err(|error| Problem::unavailable(error.to_string()))?;
    let (url, mut state) = provider.start_flow(offline_access);
    state.account_to_link = account_to_link;
    let state_json = serde_json::to_vec(&state).map_err(Problem::internal)?;
    let encrypted_state =
        URL_SAFE_NO_PAD.encode(api.shared.keys.encrypt(STATE_ENCRYPTION_CONTEXT, &state_json));
    Ok((cookie::set_oidc_state(&encrypted_state, SSO_FLOW_TIMEOUT, api.is_https()), url))
}

/// Decrypts the sign-in state from a callback request's cookie.
fn decrypt_sign_in_state(api: &Api, headers: &HeaderMap) -> Option<AuthFlowState> {
    let encrypted_state = URL_SAFE_NO_PAD.decode(cookie::read_oidc_state(headers)?).ok()?;
    serde_json::from_slice(
        &api.shared.keys.decrypt(STATE_ENCRYPTION_CONTEXT, &encrypted_state).ok()?,
    )
    .ok()
}
