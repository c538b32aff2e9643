//! Changes a user's access, and updates the credentials that the user holds or has issued.
//!
//! | Change | Sessions | API tokens | Invitations and enrolment tokens | Reset links |
//! |---|---|---|---|---|
//! | [`change_role`] | Ended | Follow the new role | Revoked if they exceed the role | Kept |
//! | [`change_teams`] | Follow the new teams | Follow the new teams | Kept | Kept |
//! | [`change_password`] | Others ended | Kept | Kept | Revoked |
//! | [`suspend`] | Ended | Paused | Revoked | Revoked |
//! | [`revoke`], [`remove`] | Ended | Revoked | Revoked | Revoked |
//!
//! Every request checks its API token against the token's owner (see `api_tokens::find_by_hash`). Lock
//! the organisation before changing a user's role or status, and before issuing any credential.

use super::audit::{self, AuditEvent, Author, Diff, Field};
use super::links::{self, INVITATION, Link, PASSWORD_RESET};
use super::teams::{self, UserTeams};
use super::tokens::{self, EnrollmentToken};
use super::users::{self, User};
use super::{StoreError, Tx, api_tokens, login_sessions, organisations};
use crate::params;
use hyperverge_control_core::ids::{ApiTokenId, OrganisationId, SessionId};
use hyperverge_control_core::people::{Role, delegation};
use std::collections::BTreeSet;
use uuid::Uuid;

/// The still-valid credentials that a user has issued, either directly or through their API tokens.
#[derive(Debug)]
pub struct IssuedCredentials {
    pub invitations: Vec<Link>,
    pub enrollment_tokens: Vec<EnrollmentToken>,
}

/// Returns the open invitations and enrolment tokens that `user` has issued.
pub async fn issued_credentials(tx: &mut Tx, user: &User) -> Result<IssuedCredentials, StoreError> {
    let now = tx.now().await?;
    let token_ids = api_tokens::list_ids_for_user(tx, user.organisation, user.id).await?;
    let mut issuer_ids: BTreeSet<Uuid> = token_ids.into_iter().map(ApiTokenId::as_uuid).collect();
    issuer_ids.insert(user.id.as_uuid());

    let mut invitations = links::list_invitations(tx, user.organisation, now).await?;
    invitations.retain(|link| issuer_ids.contains(&link.created_by.as_uuid()));
    let mut enrollment_tokens = tokens::list_usable(tx, user.organisation, now).await?;
    enrollment_tokens.retain(|token| issuer_ids.contains(&token.created_by.as_uuid()));
    Ok(IssuedCredentials { invitations, enrollment_tokens })
}

/// Changes a user's role, revoking any credentials that the new role couldn't issue.
pub async fn change_role(tx: &mut Tx, user: &User, role: Role) -> Result<(), StoreError> {
    users::change_role(tx, user.organisation, user.id, role).await?;
    revoke_issued_above_role(tx, user, Some(role)).await
}

/// Edits a user's teams, and audits any change.
pub async fn change_teams(
    tx: &mut Tx,
    author: &Author,
    user: &User,
    edit: impl FnOnce(&mut UserTeams),
) -> Result<(), StoreError> {
    let old = teams::for_user(tx, user.organisation, user.id).await?;
    let mut new = old.clone();
    edit(&mut new);
    if new == old {
        return Ok(());
    }

    teams::set_for_user(tx, user, &new).await?;
    let changes = Diff::between(&Field::Teams(&old.all()), &Field::Teams(&new.all()));
    audit::record_user_action(tx, author, "changed", user, changes).await
}

/// Sets a new password hash and ends every session except `keep_session`.
pub async fn change_password(
    tx: &mut Tx,
    user: &User,
    password_hash: &str,
    keep_session: Option<SessionId>,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE users SET password_hash = $3 WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![user.organisation, user.id, password_hash]).await?;
    end_sessions(tx, user, keep_session).await
}

/// Ends all of a user's sessions except `keep_session`, and revokes their password reset links.
pub async fn end_sessions(
    tx: &mut Tx,
    user: &User,
    keep_session: Option<SessionId>,
) -> Result<(), StoreError> {
    let now = tx.now().await?;
    login_sessions::revoke_other_sessions(
        tx,
        user.organisation,
        user.id,
        keep_session.unwrap_or_default(),
        now,
    )
    .await?;
    links::delete(tx, user.organisation, PASSWORD_RESET, &user.email).await.map(drop)
}

/// Suspends a user's access until [`resume`] is called. Returns `false` if the user was already
/// suspended.
pub async fn suspend(tx: &mut Tx, user: &User) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE users SET suspended_at = $3, generation = generation + 1
        WHERE organisation_id = $1 AND id = $2 AND suspended_at IS NULL";
    let now = tx.now().await?;
    end_sessions(tx, user, None).await?;
    revoke_issued_above_role(tx, user, None).await?;
    Ok(tx.execute(SQL, params![user.organisation, user.id, now]).await? == 1)
}

/// Lifts a user's suspension. Returns `false` if the user wasn't suspended.
pub async fn resume(tx: &mut Tx, user: &User) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE users SET suspended_at = NULL
        WHERE organisation_id = $1 AND id = $2 AND suspended_at IS NOT NULL";
    Ok(tx.execute(SQL, params![user.organisation, user.id]).await? == 1)
}

/// Like [`suspend`], but also permanently revokes the user's API tokens. Returns `true` if anything
/// changed.
pub async fn revoke(tx: &mut Tx, user: &User) -> Result<bool, StoreError> {
    let now = tx.now().await?;
    let revoked_count =
        api_tokens::revoke_all_for_user(tx, user.organisation, user.id, now).await?;
    Ok(suspend(tx, user).await? || revoked_count > 0)
}

/// Revokes a user's access and deletes the account.
pub async fn remove(tx: &mut Tx, user: &User) -> Result<(), StoreError> {
    revoke(tx, user).await?;
    users::remove(tx, user.organisation, user.id).await
}

/// Revokes an API token, and every credential that was created with it or with its descendants.
/// Audits the descendants. Returns `false` if the token was already revoked.
pub async fn revoke_api_token(
    tx: &mut Tx,
    author: &Author,
    organisation: OrganisationId,
    id: ApiTokenId,
) -> Result<bool, StoreError> {
    organisations::lock(tx, organisation).await?;
    let now = tx.now().await?;
    let delegations = api_tokens::list_delegations(tx, organisation).await?;
    for child in delegation::descendants(id, &delegations) {
        let Some(name) = api_tokens::revoke(tx, organisation, child, now).await? else { continue };
        let event = AuditEvent {
            action: "revoked",
            kind: "api-token",
            id: child.to_string(),
            name: &name,
            changes: Diff::added(&Field::Reason("it was created with a revoked token")),
        };
        audit::record_as(tx, author, event).await?;
    }
    Ok(api_tokens::revoke(tx, organisation, id, now).await?.is_some())
}

/// Revokes the credentials issued by `user` that `role` isn't allowed to issue. `None` revokes all
/// of them.
async fn revoke_issued_above_role(
    tx: &mut Tx,
    user: &User,
    role: Option<Role>,
) -> Result<(), StoreError> {
    let IssuedCredentials { invitations, enrollment_tokens } = issued_credentials(tx, user).await?;
    for link in invitations.iter().filter(|link| role < Some(link.role.max(Role::Admin))) {
        links::delete(tx, user.organisation, INVITATION, &link.email).await?;
    }

    if role < Some(Role::Admin) {
        let now = tx.now().await?;
        for token in enrollment_tokens {
            tokens::expire(tx, user.organisation, token.id, now).await?;
        }
    }
    Ok(())
}
