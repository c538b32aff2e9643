//! Authenticates requests using the `Authorization: Bearer` header, which contains either a user's
//! access token or an API token.
//!
//! The [`Caller`] is checked against the database on every request, so role changes, password
//! changes and sign-outs take effect immediately on all replicas. Handlers declare the role they
//! require by taking a [`Viewer`], [`TeamEditor`], [`Editor`] or [`Admin`] argument.

use crate::client::ClientNetwork;
use crate::token_usage::TokenUse;
use crate::{Api, Problem};
use axum::extract::FromRequestParts;
use http::header::AUTHORIZATION;
use http::request::Parts;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::{ActorId, SessionId};
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_services::auth::access::AccessError;
use hyperverge_control_services::auth::opaque;
use hyperverge_control_store::{Tx, api_tokens, login_sessions, second_factors, teams};

/// Extractor that requires a user session rather than an API token.
#[derive(Debug, Clone, Copy)]
pub struct SignedInUser {
    pub caller: Caller,
    pub session_id: SessionId,
}

/// Extractor for a caller with read access.
#[derive(Debug, Clone, Copy)]
pub struct Viewer(pub Caller);
/// Extractor for an editor or a team editor. The handler must call `teams::authorise` for everything
/// that it changes.
#[derive(Debug, Clone, Copy)]
pub struct TeamEditor(pub Caller);
/// Extractor for a caller who may modify every team's monitors and channels.
#[derive(Debug, Clone, Copy)]
pub struct Editor(pub Caller);
/// Extractor for a caller who may manage regions, agents and enrolment tokens.
#[derive(Debug, Clone, Copy)]
pub struct Admin(pub Caller);
/// Extractor for a caller who owns the organisation.
#[derive(Debug, Clone, Copy)]
pub struct Owner(pub Caller);

impl FromRequestParts<Api> for Caller {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Problem> {
        let Ok(ClientNetwork(network)) = ClientNetwork::from_request_parts(parts, api).await;
        let token = bearer_token(parts).ok_or_else(|| {
            Problem::unauthenticated(
                "authentication required; send a token in the `Authorization: Bearer` header",
            )
        })?;
        if opaque::API.matches_prefix(token) {
            return authenticate_api_token(api, token, network).await;
        }

        let claims = api.access_tokens.verify(token).map_err(|error| match error {
            AccessError::Expired => Problem::unauthenticated(
                "the access token has expired; refresh it or sign in again",
            ),
            AccessError::Invalid | AccessError::Encode(_) => {
                Problem::unauthenticated("the access token is invalid; sign in again")
            }
        })?;

        let mut tx = api.shared.store.read().await?;
        let session =
            login_sessions::validate_session(&mut tx, claims.org, claims.sub, claims.sid).await?;
        match session {
            Some((role, generation)) if generation == claims.generation => {
                let organisation = claims.org;
                let user = claims.sub;
                let token_family = Some(claims.sid);
                let is_team_editor = role < Role::Editor
                    && !teams::for_user(&mut tx, organisation, user).await?.all().is_empty();
                let actor = user.into();
                let caller =
                    Self { organisation, actor, role, is_team_editor, token_family, network };
                enforce_second_factor(api, &mut tx, &caller, parts.uri.path()).await?;
                Ok(caller)
            }
            Some(_) | None => Err(Problem::unauthenticated(
                "your session has expired or been revoked; sign in again",
            )),
        }
    }
}

/// Limits a user who lacks the required 2FA to setting it up, so that nobody is locked out.
async fn enforce_second_factor(
    api: &Api,
    tx: &mut Tx,
    caller: &Caller,
    path: &str,
) -> Result<(), Problem> {
    const SETUP_PATHS: [&str; 4] =
        ["/me", "/me/second-factor", "/me/second-factor/confirm", "/auth/logout"];
    let path = path.strip_prefix("/api/v1").unwrap_or(path);
    if SETUP_PATHS.contains(&path) || !second_factors::is_setup_pending(tx, caller).await? {
        return Ok(());
    }
    Err(Problem::forbidden(format!(
        "your organisation requires two-factor authentication (2FA); set it up at {}/ui/",
        api.shared.settings().server.public_url.trim_end_matches('/')
    )))
}

async fn authenticate_api_token(
    api: &Api,
    token: &str,
    network: Network,
) -> Result<Caller, Problem> {
    let invalid_token = || Problem::unauthenticated("the API token is invalid, expired or revoked");
    let hash = opaque::API.hash_token(token).ok_or_else(invalid_token)?;

    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let row = api_tokens::find_by_hash(&mut tx, hash, now).await?;
    drop(tx);

    let (organisation, token) = row.ok_or_else(invalid_token)?;
    let role = token.effective_role().ok_or_else(|| {
        Problem::unauthenticated(
            "this API token's owner has been suspended or removed; ask an admin to take \
             ownership of the token",
        )
    })?;

    if api_tokens::should_update_last_used(&token, now) {
        TokenUse { organisation, token: token.id, at: now }.record(api).await;
    }
    Ok(Caller {
        organisation,
        actor: ActorId::from_uuid(token.id.as_uuid()),
        role,
        is_team_editor: role < Role::Editor && !token.effective_teams().is_empty(),
        token_family: None,
        network,
    })
}

impl FromRequestParts<Api> for SignedInUser {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Problem> {
        let caller = Caller::from_request_parts(parts, api).await?;
        let message = "this endpoint does not accept API tokens; sign in as a user instead";
        let session_id = caller.token_family.ok_or_else(|| Problem::forbidden(message))?;
        Ok(Self { caller, session_id })
    }
}

fn bearer_token(parts: &Parts) -> Option<&str> {
    let (scheme, token) = parts.headers.get(AUTHORIZATION)?.to_str().ok()?.split_once(' ')?;
    scheme.eq_ignore_ascii_case("bearer").then(|| token.trim())
}

pub(crate) fn require_role(caller: Caller, role: Role) -> Result<Caller, Problem> {
    if caller.role >= role {
        return Ok(caller);
    }
    Err(Problem::forbidden(format!(
        "this action requires the {} role, but your role is {}",
        role.as_str(),
        caller.role.as_str()
    )))
}

/// Like [`require_role`], but accepts a team editor in place of an editor.
pub(crate) fn require_role_or_team(caller: Caller, role: Role) -> Result<Caller, Problem> {
    if role == Role::Editor && caller.is_team_editor {
        Ok(caller)
    } else {
        require_role(caller, role)
    }
}

impl FromRequestParts<Api> for TeamEditor {
    type Rejection = Problem;

    async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Problem> {
        require_role_or_team(Caller::from_request_parts(parts, api).await?, Role::Editor).map(Self)
    }
}

macro_rules! role_extractor {
    ($($name:ident)*) => {$(
        impl FromRequestParts<Api> for $name {
            type Rejection = Problem;

            async fn from_request_parts(parts: &mut Parts, api: &Api) -> Result<Self, Problem> {
                let caller = Caller::from_request_parts(parts, api).await?;
                require_role(caller, Role::$name).map(Self)
            }
        }
    )*};
}

role_extractor! { Viewer Editor Admin Owner }
