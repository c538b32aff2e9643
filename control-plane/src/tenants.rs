//! `hyperverge-control-plane organisation create`: adds an organisation with its owner. The API
//! cannot do this.
//!
//! The first organisation claims the installation, like the first registration. So after a setup
//! from the command line, nobody else can register as the owner.

use hyperverge_control_base::clock;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::people::{Role, email, organisation_name};
use hyperverge_control_services::auth::password::{self, PasswordError, Passwords};
use hyperverge_control_store::users::{self, User};
use hyperverge_control_store::{Store, StoreError, organisations};
use hyperverge_protocol::problem::FieldProblem;

/// Why there is no new organisation.
#[derive(Debug, thiserror::Error)]
pub enum CreateError {
    #[error("{0}")]
    Input(FieldProblem),
    #[error("owner-email is taken")]
    EmailTaken,
    #[error(transparent)]
    Password(#[from] PasswordError),
    #[error(transparent)]
    Store(#[from] StoreError),
}

/// Creates the organisation and its owner. Returns the organisation's id.
pub async fn create(
    store: &Store,
    name: &str,
    owner_email: &str,
    password: String,
) -> Result<OrganisationId, CreateError> {
    let name = organisation_name(name).map_err(CreateError::Input)?;
    let email = email::normalise(owner_email).map_err(CreateError::Input)?;
    password::check(&password).map_err(CreateError::Input)?;
    let password_hash = Passwords::default().hash(password).await?;
    let mut tx = store.begin().await?;
    let now = tx.now().await?;
    let organisation = clock::new_id();
    let owner = User {
        organisation,
        id: clock::new_id(),
        email,
        role: Role::Owner,
        generation: 1,
        created_at: now,
    };
    organisations::claim_installation(&mut tx, organisation, owner.id, now).await?;
    organisations::insert(&mut tx, organisation, name, now).await?;
    users::insert(&mut tx, &owner, &password_hash).await.map_err(|error| match error {
        StoreError::Conflict => CreateError::EmailTaken,
        other => other.into(),
    })?;
    tx.commit().await?;
    Ok(organisation)
}
