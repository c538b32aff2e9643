//! Changes of a person's standing, with all that follows for what they hold and issued.
//!
//! | change | sessions | API tokens | invitations, enrolment tokens | reset links |
//! |---|---|---|---|---|
//! | [`change_role`] | end | follow the role | end if they exceed it | stay |
//! | [`change_password`] | others end | stay | stay | end |
//! | [`suspend`] | end | pause | end | end |
//! | [`revoke`], [`remove`] | end | end | end | end |
//!
//! Each request checks its API token against the person (`api_tokens::by_hash`). Lock the
//! organisation before a change of role or standing, and before anything is issued.

use super::links::{self, INVITATION, Link, RESET};
use super::tokens::{self, EnrollmentToken};
use super::users::{self, User};
use super::{StoreError, Tx, api_tokens, login_sessions};
use crate::params;
use hyperverge_control_core::ids::{ApiTokenId, SessionId};
use hyperverge_control_core::people::Role;
use std::collections::BTreeSet;
use uuid::Uuid;

/// What a person issued, by themselves or with one of their API tokens, and what still works.
#[derive(Debug)]
pub struct Issued {
    pub invitations: Vec<Link>,
    pub enrollment_tokens: Vec<EnrollmentToken>,
}

/// Finds the open invitations and enrolment tokens of a person.
pub async fn issued(tx: &mut Tx, user: &User) -> Result<Issued, StoreError> {
    let now = tx.now().await?;
    let token_ids = api_tokens::ids_of(tx, user.organisation, user.id).await?;
    let mut makers: BTreeSet<Uuid> = token_ids.into_iter().map(ApiTokenId::as_uuid).collect();
    makers.insert(user.id.as_uuid());
    let mut invitations = links::invitations(tx, user.organisation, now).await?;
    invitations.retain(|link| makers.contains(&link.created_by.as_uuid()));
    let mut enrollment_tokens = tokens::open(tx, user.organisation, now).await?;
    enrollment_tokens.retain(|token| makers.contains(&token.created_by.as_uuid()));
    Ok(Issued { invitations, enrollment_tokens })
}

/// Gives a person another role.
pub async fn change_role(tx: &mut Tx, user: &User, role: Role) -> Result<(), StoreError> {
    users::change_role(tx, user.organisation, user.id, role).await?;
    end_issued_above(tx, user, Some(role)).await
}

/// Stores another password. Only the session `kept` goes on.
pub async fn change_password(
    tx: &mut Tx,
    user: &User,
    password_hash: &str,
    kept: Option<SessionId>,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE users SET password_hash = $3 WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![user.organisation, user.id, password_hash]).await?;
    end_sessions(tx, user, kept).await
}

/// Ends the sessions of a person except `kept`, and their reset links.
pub async fn end_sessions(
    tx: &mut Tx,
    user: &User,
    kept: Option<SessionId>,
) -> Result<(), StoreError> {
    let now = tx.now().await?;
    login_sessions::end_others(tx, user.organisation, user.id, kept.unwrap_or_default(), now)
        .await?;
    links::forget(tx, user.organisation, RESET, &user.email).await.map(drop)
}

/// Stops a person's access until [`resume`]. Returns whether they had access.
pub async fn suspend(tx: &mut Tx, user: &User) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE users SET suspended_at = $3, generation = generation + 1
        WHERE organisation_id = $1 AND id = $2 AND suspended_at IS NULL";
    let now = tx.now().await?;
    end_sessions(tx, user, None).await?;
    end_issued_above(tx, user, None).await?;
    Ok(tx.execute(SQL, params![user.organisation, user.id, now]).await? == 1)
}

/// Ends a suspension. Returns whether there was one.
pub async fn resume(tx: &mut Tx, user: &User) -> Result<bool, StoreError> {
    const SQL: &str = "UPDATE users SET suspended_at = NULL
        WHERE organisation_id = $1 AND id = $2 AND suspended_at IS NOT NULL";
    Ok(tx.execute(SQL, params![user.organisation, user.id]).await? == 1)
}

/// Like [`suspend`], but the person's API tokens never work again. Returns whether anything ended.
pub async fn revoke(tx: &mut Tx, user: &User) -> Result<bool, StoreError> {
    let now = tx.now().await?;
    let revoked = api_tokens::revoke_of(tx, user.organisation, user.id, now).await?;
    Ok(suspend(tx, user).await? || revoked > 0)
}

/// Deletes a person.
pub async fn remove(tx: &mut Tx, user: &User) -> Result<(), StoreError> {
    revoke(tx, user).await?;
    users::remove(tx, user.organisation, user.id).await
}

/// Ends what a person with `role`, or with no access, could not issue.
async fn end_issued_above(tx: &mut Tx, user: &User, role: Option<Role>) -> Result<(), StoreError> {
    let Issued { invitations, enrollment_tokens } = issued(tx, user).await?;
    for link in invitations.iter().filter(|link| role < Some(link.role.max(Role::Admin))) {
        links::forget(tx, user.organisation, INVITATION, &link.email).await?;
    }
    if role < Some(Role::Admin) {
        let now = tx.now().await?;
        for token in enrollment_tokens {
            tokens::expire(tx, user.organisation, token.id, now).await?;
        }
    }
    Ok(())
}
