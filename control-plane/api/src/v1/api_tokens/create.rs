//! `POST /api-tokens`.

use crate::caller::Admin;
use crate::idempotency::PostRequest;
use crate::input::JsonBody;
use crate::limits::MAX_API_TOKENS;
use crate::teams::parse_membership;
use crate::v1::people::VerifiedAdmin;
use crate::{Api, Problem};
use axum::extract::State;
use axum::response::Response;
use http::StatusCode;
use hyperverge_api_types as types;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::auth::opaque;
use hyperverge_control_store::api_tokens::{self, ApiToken};
use hyperverge_control_store::audit::{self, AuditEvent, Diff};

/// Number of leading characters of a token shown in lists, to help identify a leaked token.
const PREFIX_CHARS: usize = 11;
const MAX_NAME_CHARS: usize = 100;

/// Creates an API token. Its permissions are limited by both its own role and yours.
/// If you create it with another API token, it expires and is revoked with that token.
#[utoipa::path(post, path = "/api-tokens", tag = "people", operation_id = "create_api_token",
    request_body = types::NewApiToken, responses((status = 201, body = types::CreatedApiToken)))]
pub(super) async fn create(
    State(api): State<Api>,
    Admin(caller): Admin,
    request: PostRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let types::NewApiToken { name, role, teams, expires_at } = body.parse()?;
    let teams = parse_teams(role, &teams)?;
    let name = name.trim().to_owned();
    if name.is_empty()
        || name.chars().count() > MAX_NAME_CHARS
        || name.chars().any(char::is_control)
    {
        let message = format!("must be a single line of 1 to {MAX_NAME_CHARS} characters");
        return Err(Problem::invalid_field("name", message));
    }

    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;

    let grantor = VerifiedAdmin::lock(&mut tx, &caller).await?;
    grantor.ensure_can_grant(role)?;
    if expires_at.is_some_and(|expiry| Timestamp::from(expiry) <= now) {
        return Err(Problem::invalid_field("expires_at", "must be in the future"));
    }
    if api_tokens::list(&mut tx, caller.organisation).await?.len() >= MAX_API_TOKENS {
        let detail = format!(
            "your organisation has reached its limit of {MAX_API_TOKENS} API tokens; revoke \
             unused tokens first"
        );
        return Err(Problem::conflict(detail));
    }

    let (secret, hash) = opaque::API.generate(&mut hyperverge_control_base::clock::rng());
    let token = ApiToken {
        id: hyperverge_control_base::clock::new_id(),
        name: name.clone(),
        role,
        prefix: secret.chars().take(PREFIX_CHARS).collect(),
        created_by: caller.actor,
        person_id: grantor.user_id,
        person_role: None,
        person_teams: Vec::new(),
        teams: teams.clone(),
        created_at: now,
        expires_at: grantor.limit_expiry(expires_at.map(Timestamp::from)),
        used_at: None,
    };
    api_tokens::insert(&mut tx, caller.organisation, &token, hash).await?;

    let response = types::CreatedApiToken {
        id: token.id.as_uuid(),
        name,
        role: role.into(),
        teams,
        token: secret,
        expires_at: token.expires_at.map(Into::into),
    };
    let event = AuditEvent {
        action: "created",
        kind: super::KIND.audit_kind,
        id: response.id.to_string(),
        name: &response.name,
        changes: Diff::added(&response),
    };
    audit::record(&mut tx, &caller, event).await?;
    request.commit(&api, tx, StatusCode::CREATED, &response).await
}

/// Rejects teams on other roles, because such a token would look limited without being so.
fn parse_teams(role: Role, teams: &[String]) -> Result<Vec<String>, Problem> {
    if role > Role::Viewer && !teams.is_empty() {
        let message = "must be viewer when `teams` is set, because other roles can change every \
                       team's resources";
        return Err(Problem::invalid_field("role", message));
    }
    parse_membership(teams)
}
