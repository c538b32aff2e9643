//! `GET /auth/oidc/callback`, which handles the redirect back from the SSO provider.

use super::super::{client_of, cookie, issue};
use super::journey_of;
use crate::client::ClientNetwork;
use crate::input::Params;
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::{IntoResponse, Redirect, Response};
use http::HeaderMap;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::{OrganisationId, SessionId, UserId};
use hyperverge_control_core::people::DenialReason;
use hyperverge_control_services::auth::oidc::{self, SsoSignIn, AuthFlowState, Provider};
use hyperverge_control_services::notify::spawn_account_email;
use hyperverge_control_store::audit::{self, Author, Diff, Field};
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{Tx, login_sessions, organisations};
use hyperverge_logging::warn;
use serde::Deserialize;

/// User-facing descriptions of OAuth 2.0 error codes (RFC 6749).
const REFUSALS: [(&str, &str); 4] = [
    ("access_denied", "you or the provider denied access"),
    ("server_error", "it has an internal error"),
    ("temporarily_unavailable", "it is busy; try again"),
    ("invalid_scope", "it does not know a scope of `[oidc] scopes`"),
];

/// The query parameters that the provider adds to the callback URL.
#[derive(Deserialize, utoipa::IntoParams)]
#[into_params(parameter_in = Query)]
pub(in crate::v1) struct Returned {
    state: Option<String>,
    code: Option<String>,
    /// The error code if the sign-in failed.
    error: Option<String>,
}

/// Completes an SSO sign-in and redirects to the console.
#[utoipa::path(get, path = "/auth/oidc/callback", tag = "auth", operation_id = "finish_oidc", security(()),
    params(Returned),
    responses((status = 303, description = "To the console, with the session or the reason for the failure")))]
pub(in crate::v1) async fn callback(
    State(api): State<Api>,
    ClientNetwork(network): ClientNetwork,
    headers: HeaderMap,
    Params(returned): Params<Returned>,
) -> Result<Response, Problem> {
    let journey = journey_of(&api, &headers);
    let is_linking = journey.as_ref().is_some_and(|journey| journey.linking.is_some());
    let page = if is_linking { "/ui/settings" } else { "/ui/" };

    match finish(&api, network, &headers, journey, returned).await? {
        Ok(session) => Ok((session, Redirect::to(page)).into_response()),
        Err(why) => {
            warn!(why, "a sign-in through the provider failed");
            let why = url::form_urlencoded::byte_serialize(why.as_bytes()).collect::<String>();
            Ok(Redirect::to(&format!("{page}?refused={why}")).into_response())
        }
    }
}

async fn finish(
    api: &Api,
    network: Network,
    headers: &HeaderMap,
    journey: Option<AuthFlowState>,
    returned: Returned,
) -> Result<Result<HeaderMap, String>, Problem> {
    let Returned { state: Some(state), code: Some(code), .. } = returned else {
        // Only display known error codes, because an attacker can put arbitrary text in this
        // parameter.
        let why = returned.error.as_deref();
        let known = REFUSALS.iter().find(|(word, _)| Some(*word) == why);
        let words = known.map_or("it gave no known reason", |(_, words)| words);
        return Ok(Err(format!("the sign-in provider refused: {words}")));
    };
    let Some(journey) = journey.filter(|journey| journey.accepts_callback(&state)) else {
        return Ok(Err("this sign-in took too long or began in another browser".to_owned()));
    };

    let asking = async {
        let provider = Provider::discover(&api.shared).await?;
        Ok::<_, oidc::OidcError>((provider.finish_flow(&journey, code).await?, provider.settings))
    };
    let (statement, settings) = match asking.await {
        Ok(answer) => answer,
        Err(why) => return Ok(Err(why.to_string())),
    };

    let mut tx = api.shared.store.begin().await?;
    let Some(organisation) = oidc::sso_organisation(&mut tx, &settings).await? else {
        let why = "the sign-in provider has no organisation: register first, or check that \
                   `[oidc] organisation` names exactly one";
        return Ok(Err(why.to_owned()));
    };
    organisations::lock(&mut tx, organisation).await?;
    let linking = linking_person(&mut tx, journey.linking).await?;
    if linking.is_none() && journey.linking.is_some() {
        return Ok(Err("the session that asked for this link has ended".to_owned()));
    }

    let (shared, statement, settings) = (&api.shared, &statement, &settings);
    let arrival = SsoSignIn { shared, settings, organisation, assertion: statement, network, linking_user: linking };
    let mut mails = Vec::new();
    let outcome = match oidc::sign_in(&mut tx, &arrival, &mut mails).await? {
        Ok(user) => {
            audit::record_sign_in(&mut tx, &user, network, "provider").await?;
            let pair = issue(
                &mut tx,
                api,
                &user,
                hyperverge_control_base::clock::new_id(),
                client_of(headers),
            )
            .await?;
            Ok(cookie::keep(&pair.refresh_token, api.is_https()))
        }
        Err(why) => Err(record_refusal(&mut tx, &arrival, why).await?),
    };

    tx.commit().await?;
    mails.into_iter().for_each(|mail| spawn_account_email(shared, mail));
    Ok(outcome)
}

/// Returns the user who asked to link their account, provided that their session is still active.
async fn linking_person(
    tx: &mut Tx,
    linking: Option<(OrganisationId, UserId, SessionId)>,
) -> Result<Option<User>, Problem> {
    let Some((organisation, user, family)) = linking else { return Ok(None) };
    let standing = login_sessions::validate_session(tx, organisation, user, family).await?;
    let account = users::get(tx, organisation, user).await?;
    Ok(if standing.is_some() { account } else { None })
}

/// Records a rejected sign-in in the audit log, and returns the message to show the user.
async fn record_refusal(
    tx: &mut Tx,
    arrival: &SsoSignIn<'_>,
    why: DenialReason,
) -> Result<String, Problem> {
    let subject = &arrival.assertion.subject;
    let name = arrival.email().unwrap_or_else(|| subject.clone());
    let reason = why.to_string();
    let changes =
        Diff::added(&[Field::Method("provider"), Field::Reason(&reason), Field::Subject(subject)]);
    audit::record_rejected_sign_in(
        tx,
        &Author::unauthenticated(arrival.organisation, name, arrival.network),
        changes,
    )
    .await?;

    Ok(match why {
        DenialReason::NotLinked => format!("{why} to the subject {subject}"),
        _ => why.to_string(),
    })
}
