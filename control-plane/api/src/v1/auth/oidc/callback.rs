//! `GET /auth/oidc/callback`, which handles the redirect back from the SSO provider.

use super::super::{cookie, issue_tokens, user_agent};
use super::{decrypt_sign_in_state, start_attempt};
use crate::client::ClientNetwork;
use crate::input::Params;
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::{IntoResponse, Redirect, Response};
use http::HeaderMap;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::{OrganisationId, SessionId, UserId};
use hyperverge_control_core::people::{DenialReason, OfflineAccess};
use hyperverge_control_services::auth::oidc::{
    self, AuthFlowState, OidcError, Provider, SsoSignIn,
};
use hyperverge_control_services::notify::spawn_account_email;
use hyperverge_control_store::audit::{self, Author, Diff, Field};
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{Tx, login_sessions, organisations};
use serde::Deserialize;
use tracing::warn;

/// User-facing descriptions of OAuth 2.0 error codes (RFC 6749).
const ERROR_DESCRIPTIONS: [(&str, &str); 4] = [
    ("access_denied", "access was denied"),
    ("server_error", "internal server error"),
    ("temporarily_unavailable", "temporarily unavailable; try again later"),
    ("invalid_scope", "invalid scope; check `[oidc] scopes`"),
];

/// The query parameters that the provider adds to the callback URL.
#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(in crate::v1) struct CallbackParams {
    state: Option<String>,
    code: Option<String>,
    /// The error code if the sign-in failed.
    error: Option<String>,
}

enum Outcome {
    /// Contains the session cookie.
    SignedIn(HeaderMap),
    /// Contains the message for the user.
    Rejected(String),
    /// The sign-in must be repeated with a different request for a refresh token.
    Retry(OfflineAccess),
}

/// Completes an SSO sign-in and redirects to the console.
#[utoipa::path(get, path = "/auth/oidc/callback", tag = "auth", operation_id = "finish_oidc", security(()),
    params(CallbackParams),
    responses((status = 303, description = "Redirects to the console, with a session or an error message, or back to the provider for a refresh token")))]
pub(in crate::v1) async fn callback(
    State(api): State<Api>,
    ClientNetwork(network): ClientNetwork,
    headers: HeaderMap,
    Params(params): Params<CallbackParams>,
) -> Result<Response, Problem> {
    let flow_state = decrypt_sign_in_state(&api, &headers);
    let account_to_link = flow_state.as_ref().and_then(|flow_state| flow_state.account_to_link);
    let redirect_path = if account_to_link.is_some() { "/ui/settings" } else { "/ui/" };

    match complete_sign_in(&api, network, &headers, flow_state, params).await? {
        Outcome::Retry(offline_access) => {
            let (cookie, url) = start_attempt(&api, account_to_link, offline_access).await?;
            Ok((cookie, Redirect::to(&url)).into_response())
        }
        Outcome::SignedIn(session_cookie) => {
            Ok((session_cookie, Redirect::to(redirect_path)).into_response())
        }
        Outcome::Rejected(reason) => {
            warn!(why = reason, "SSO sign-in failed");
            let encoded_reason =
                url::form_urlencoded::byte_serialize(reason.as_bytes()).collect::<String>();
            Ok(Redirect::to(&format!("{redirect_path}?refused={encoded_reason}")).into_response())
        }
    }
}

async fn complete_sign_in(
    api: &Api,
    network: Network,
    headers: &HeaderMap,
    flow_state: Option<AuthFlowState>,
    params: CallbackParams,
) -> Result<Outcome, Problem> {
    let state = params.state.unwrap_or_default();
    let flow_state = flow_state.filter(|flow_state| flow_state.accepts_callback(&state));
    let Some(code) = params.code else {
        // Only display known error codes, because an attacker can put arbitrary text in this
        // parameter.
        let error_code = params.error.unwrap_or_default();
        let known_error =
            ERROR_DESCRIPTIONS.iter().find(|(known_code, _)| *known_code == error_code);
        let description = known_error.map_or("unknown error", |(_, description)| description);
        let message = format!("the SSO provider rejected the sign-in: {description}");
        return Ok(retry_or_reject(flow_state.as_ref(), &error_code, message));
    };
    let Some(flow_state) = flow_state else {
        return Ok(Outcome::Rejected(
            "this sign-in has expired or was started in another browser; try again".to_owned(),
        ));
    };

    let code_exchange = async {
        let provider = Provider::discover(&api.shared).await?;
        Ok::<_, OidcError>((provider.finish_flow(&flow_state, code).await?, provider.settings))
    };
    let (claims, settings) = match code_exchange.await {
        Ok(result) => result,
        Err(OidcError::CodeRejected { code, message }) => {
            return Ok(retry_or_reject(Some(&flow_state), &code, message));
        }
        Err(reason) => return Ok(Outcome::Rejected(reason.to_string())),
    };

    let mut tx = api.shared.store.begin().await?;
    let Some(organisation) = oidc::sso_organisation(&mut tx, &settings).await? else {
        let reason = "no organisation is set up for SSO; register the first account, or check that \
         `[oidc] organisation` matches exactly one organisation";
        return Ok(Outcome::Rejected(reason.to_owned()));
    };
    organisations::lock(&mut tx, organisation).await?;
    let user_to_link = load_user_to_link(&mut tx, flow_state.account_to_link).await?;
    if user_to_link.is_none() && flow_state.account_to_link.is_some() {
        let reason = "your session has expired; sign in again to link your account";
        return Ok(Outcome::Rejected(reason.to_owned()));
    }

    let attempt = SsoSignIn {
        shared: &api.shared,
        settings: &settings,
        organisation,
        assertion: &claims,
        network,
        linking_user: user_to_link,
    };
    admit(tx, api, &attempt, flow_state.offline_access, headers).await
}

fn retry_or_reject(flow_state: Option<&AuthFlowState>, code: &str, message: String) -> Outcome {
    let retry = flow_state.and_then(|flow_state| flow_state.offline_access.retry_after_error(code));
    let Some(offline_access) = retry else { return Outcome::Rejected(message) };
    warn!(code, "the SSO provider rejected offline access, so this user cannot be verified daily");
    Outcome::Retry(offline_access)
}

/// Starts a session for an authenticated user, if the access policy allows it.
async fn admit(
    mut tx: Tx,
    api: &Api,
    attempt: &SsoSignIn<'_>,
    offline_access: OfflineAccess,
    headers: &HeaderMap,
) -> Result<Outcome, Problem> {
    let SsoSignIn { organisation, network, .. } = *attempt;
    let has_refresh_token = attempt.has_refresh_token(&mut tx).await?;
    let retry = offline_access.retry_without_token().filter(|_| !has_refresh_token);

    let mut emails = Vec::new();
    let outcome = match oidc::sign_in(&mut tx, attempt, &mut emails).await? {
        Ok(user) => match retry {
            Some(retry) => Outcome::Retry(retry),
            None => {
                audit::record_sign_in(&mut tx, &user, network, "provider").await?;
                let session_id = hyperverge_control_base::clock::new_id();
                let token_pair =
                    issue_tokens(&mut tx, api, &user, session_id, user_agent(headers)).await?;
                login_sessions::mark_sso(&mut tx, organisation, session_id).await?;
                Outcome::SignedIn(cookie::set_session(&token_pair.refresh_token, api.is_https()))
            }
        },
        Err(rejection) => Outcome::Rejected(record_rejection(&mut tx, attempt, rejection).await?),
    };

    tx.commit().await?;
    emails.into_iter().for_each(|email| spawn_account_email(&api.shared, email));
    Ok(outcome)
}

/// Returns the user who asked to link their account, provided that their session is still active.
async fn load_user_to_link(
    tx: &mut Tx,
    account_to_link: Option<(OrganisationId, UserId, SessionId)>,
) -> Result<Option<User>, Problem> {
    let Some((organisation, user, session_id)) = account_to_link else { return Ok(None) };
    let session = login_sessions::validate_session(tx, organisation, user, session_id).await?;
    let account = users::get(tx, organisation, user).await?;
    Ok(if session.is_some() { account } else { None })
}

/// Records a rejected sign-in in the audit log, and returns the message to show the user.
async fn record_rejection(
    tx: &mut Tx,
    attempt: &SsoSignIn<'_>,
    rejection: DenialReason,
) -> Result<String, Problem> {
    let subject = &attempt.assertion.subject;
    let name = attempt.email().unwrap_or_else(|| subject.clone());
    let reason = rejection.to_string();
    let changes =
        Diff::added(&[Field::Method("provider"), Field::Reason(&reason), Field::Subject(subject)]);
    audit::record_rejected_sign_in(
        tx,
        &Author::unauthenticated(attempt.organisation, name, attempt.network),
        changes,
    )
    .await?;

    Ok(match rejection {
        DenialReason::NotLinked => format!("{rejection} to the subject {subject}"),
        _ => rejection.to_string(),
    })
}
