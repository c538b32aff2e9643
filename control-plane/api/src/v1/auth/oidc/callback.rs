//! `GET /auth/oidc/callback`, which handles the redirect back from the SSO provider.

use super::super::{cookie, issue_tokens, user_agent};
use super::decrypt_sign_in_state;
use crate::client::ClientNetwork;
use crate::input::Params;
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::{IntoResponse, Redirect, Response};
use http::HeaderMap;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::{OrganisationId, SessionId, UserId};
use hyperverge_control_core::people::DenialReason;
use hyperverge_control_services::auth::oidc::{self, AuthFlowState, Provider, SsoSignIn};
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

/// Completes an SSO sign-in and redirects to the console.
#[utoipa::path(get, path = "/auth/oidc/callback", tag = "auth", operation_id = "finish_oidc", security(()),
    params(CallbackParams),
    responses((status = 303, description = "Redirects to the console, with a session or an error message")))]
pub(in crate::v1) async fn callback(
    State(api): State<Api>,
    ClientNetwork(network): ClientNetwork,
    headers: HeaderMap,
    Params(params): Params<CallbackParams>,
) -> Result<Response, Problem> {
    let flow_state = decrypt_sign_in_state(&api, &headers);
    let is_linking =
        flow_state.as_ref().is_some_and(|flow_state| flow_state.account_to_link.is_some());
    let redirect_path = if is_linking { "/ui/settings" } else { "/ui/" };

    match complete_sign_in(&api, network, &headers, flow_state, params).await? {
        Ok(session_cookie) => Ok((session_cookie, Redirect::to(redirect_path)).into_response()),
        Err(reason) => {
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
) -> Result<Result<HeaderMap, String>, Problem> {
    let CallbackParams { state: Some(state), code: Some(code), .. } = params else {
        // Only display known error codes, because an attacker can put arbitrary text in this
        // parameter.
        let error_code = params.error.as_deref();
        let known_error =
            ERROR_DESCRIPTIONS.iter().find(|(known_code, _)| Some(*known_code) == error_code);
        let description = known_error.map_or("unknown error", |(_, description)| description);
        return Ok(Err(format!("the SSO provider rejected the sign-in: {description}")));
    };
    let Some(flow_state) = flow_state.filter(|flow_state| flow_state.accepts_callback(&state))
    else {
        return Ok(Err(
            "this sign-in has expired or was started in another browser; try again".to_owned()
        ));
    };

    let code_exchange = async {
        let provider = Provider::discover(&api.shared).await?;
        Ok::<_, oidc::OidcError>((
            provider.finish_flow(&flow_state, code).await?,
            provider.settings,
        ))
    };
    let (claims, settings) = match code_exchange.await {
        Ok(result) => result,
        Err(reason) => return Ok(Err(reason.to_string())),
    };

    let mut tx = api.shared.store.begin().await?;
    let Some(organisation) = oidc::sso_organisation(&mut tx, &settings).await? else {
        let reason = "no organisation is set up for SSO; register the first account, or check that \
         `[oidc] organisation` matches exactly one organisation";
        return Ok(Err(reason.to_owned()));
    };
    organisations::lock(&mut tx, organisation).await?;
    let user_to_link = load_user_to_link(&mut tx, flow_state.account_to_link).await?;
    if user_to_link.is_none() && flow_state.account_to_link.is_some() {
        return Ok(Err("your session has expired; sign in again to link your account".to_owned()));
    }

    let shared = &api.shared;
    let claims = &claims;
    let settings = &settings;
    let attempt = SsoSignIn {
        shared,
        settings,
        organisation,
        assertion: claims,
        network,
        linking_user: user_to_link,
    };
    let mut emails = Vec::new();
    let outcome = match oidc::sign_in(&mut tx, &attempt, &mut emails).await? {
        Ok(user) => {
            audit::record_sign_in(&mut tx, &user, network, "provider").await?;
            let session_id = hyperverge_control_base::clock::new_id();
            let token_pair =
                issue_tokens(&mut tx, api, &user, session_id, user_agent(headers)).await?;
            login_sessions::mark_sso(&mut tx, organisation, session_id).await?;
            Ok(cookie::set_session(&token_pair.refresh_token, api.is_https()))
        }
        Err(rejection) => Err(record_rejection(&mut tx, &attempt, rejection).await?),
    };

    tx.commit().await?;
    emails.into_iter().for_each(|email| spawn_account_email(shared, email));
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
