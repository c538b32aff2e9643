//! `POST /auth/register`: the first user to register becomes the owner.

use super::setup;
use crate::client::ClientNetwork;
use crate::input::JsonBody;
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use axum::extract::State;
use axum::{Extension, Json};
use http::{HeaderMap, StatusCode};
use hyperverge_api_types as types;
use hyperverge_control_core::client_address::Arrival;
use hyperverge_control_core::people::{Role, email, validate_organisation_name};
use hyperverge_control_services::auth::password;
use hyperverge_control_services::auth::throttle::AttemptOrigin;
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{StoreError, organisations};
use serde::Serialize;
use tracing::info;
use uuid::Uuid;

/// The newly registered account.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = Registered)]
pub(super) struct RegisteredAccount {
    id: Uuid,
    email: String,
    role: Role,
    organisation_id: Uuid,
    created_at: ApiTimestamp,
}

/// Registers the owner of a new installation. Registration is closed afterwards.
#[utoipa::path(post, path = "/auth/register", tag = "auth", security(()),
    request_body = types::Credentials,
    responses((status = 201, body = RegisteredAccount), (status = 403, description = "Registration is closed, or the setup code is incorrect")))]
pub(super) async fn register(
    State(api): State<Api>,
    ClientNetwork(network): ClientNetwork,
    Extension(arrival): Extension<Arrival>,
    headers: HeaderMap,
    body: JsonBody,
) -> Result<(StatusCode, Json<RegisteredAccount>), Problem> {
    let credentials: types::Credentials = body.parse()?;
    let email = validate_credentials(&credentials)?;
    let name = organisation_name(credentials.organisation.as_deref())?;
    require_registration_open(&api).await?;
    setup::require_code(&api, &arrival, credentials.setup_code.as_deref())?;

    let origin = AttemptOrigin { account: email, network, is_known_network: false };
    api.sign_in_throttle
        .try_attempt(&origin, hyperverge_control_base::clock::monotonic())
        .map_err(Problem::too_many_requests)?;

    let password_hash = api.passwords.hash(credentials.password).await?;
    let owner = create_owner(&api, &origin.account, &password_hash, name).await?;
    api.sign_in_throttle.record_success(&origin);
    setup::adopt_origin_as_public_url(&api, &arrival, &headers);
    info!(user = %owner.id, "owner account registered");

    let account = RegisteredAccount {
        id: owner.id.as_uuid(),
        email: origin.account,
        role: owner.role,
        organisation_id: owner.organisation.as_uuid(),
        created_at: ApiTimestamp::from(owner.created_at),
    };
    Ok((StatusCode::CREATED, Json(account)))
}

fn validate_credentials(credentials: &types::Credentials) -> Result<String, Problem> {
    let email = email::normalise(&credentials.email);
    let password = password::validate(&credentials.password);
    match (email, password) {
        (Ok(email), Ok(())) => Ok(email),
        (email, password) => {
            Err(Problem::invalid(email.err().into_iter().chain(password.err()).collect()))
        }
    }
}

fn organisation_name(requested: Option<&str>) -> Result<&str, Problem> {
    let name = requested.filter(|name| !name.trim().is_empty());
    validate_organisation_name(name.unwrap_or(organisations::DEFAULT_NAME))
        .map_err(|problem| Problem::invalid_field("organisation", &problem.rule))
}

async fn require_registration_open(api: &Api) -> Result<(), Problem> {
    let mut tx = api.shared.store.read().await?;
    if organisations::is_installed(&mut tx).await? { Err(registration_closed()) } else { Ok(()) }
}

fn registration_closed() -> Problem {
    Problem::forbidden(
        "registration is closed because setup is complete; sign in, or ask an admin for \
     an invitation",
    )
}

/// Creates the organisation and its owner. If several users register concurrently, the first to
/// commit wins.
async fn create_owner(
    api: &Api,
    email: &str,
    password_hash: &str,
    organisation_name: &str,
) -> Result<User, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let now = tx.now().await?;
    let owner = User {
        organisation: hyperverge_control_base::clock::new_id(),
        id: hyperverge_control_base::clock::new_id(),
        email: email.to_owned(),
        role: Role::Owner,
        generation: 1,
        created_at: now,
    };

    let organisation = owner.organisation;
    if !organisations::claim_installation(&mut tx, organisation, owner.id, now).await? {
        return Err(registration_closed());
    }
    organisations::insert(&mut tx, organisation, organisation_name, now).await?;
    users::insert(&mut tx, &owner, password_hash).await.map_err(|error| match error {
        StoreError::Conflict => Problem::field_conflict("email", "is already in use"),
        other => other.into(),
    })?;
    tx.commit().await?;
    Ok(owner)
}
