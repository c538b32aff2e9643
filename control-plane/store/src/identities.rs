//! Links users to their SSO provider accounts, and stores their encrypted refresh tokens.

use super::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::ids::{OrganisationId, UserId};
use hyperverge_control_core::people::RoleSource;
use hyperverge_control_core::time::Timestamp;

/// A user's account at an SSO provider.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Identity {
    pub organisation_id: OrganisationId,
    pub user_id: UserId,
    pub issuer: String,
    pub subject: String,
    pub role_source: RoleSource,
    /// When the provider last confirmed the user's access.
    pub confirmed_at: Option<Timestamp>,
    /// The OAuth client that the refresh token was issued to.
    pub client_id: Option<String>,
    pub sealed_refresh: Option<Vec<u8>>,
    /// When to next revalidate the user with the provider, or `None` if there is no refresh token.
    pub check_at: Option<Timestamp>,
}

impl Identity {
    /// Creates an identity that the provider has not yet confirmed.
    pub fn new(
        (organisation_id, user_id): (OrganisationId, UserId),
        issuer: &str,
        subject: &str,
    ) -> Self {
        Self {
            organisation_id,
            user_id,
            issuer: issuer.to_owned(),
            subject: subject.to_owned(),
            role_source: RoleSource::Admin,
            confirmed_at: None,
            client_id: None,
            sealed_refresh: None,
            check_at: None,
        }
    }

    /// Clears the refresh token, which stops periodic revalidation with the provider.
    pub fn clear_refresh_token(&mut self) {
        (self.client_id, self.sealed_refresh, self.check_at) = (None, None, None);
    }
}

/// Returns the encryption context that binds an encrypted refresh token to its user.
pub fn refresh_token_encryption_context(organisation: OrganisationId, user: UserId) -> String {
    format!("refresh-token/{organisation}/{user}")
}

/// Inserts or replaces a user's SSO identity.
///
/// Returns [`StoreError::Conflict`] if the provider account is linked to another user.
pub async fn upsert(tx: &mut Tx, identity: &Identity) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO identities (organisation_id, user_id, issuer, subject,
            role_source, confirmed_at, client_id, sealed_refresh, check_at)
        VALUES ($1, $2, $3, $4, $5, $6, $7, $8, $9)
        ON CONFLICT (organisation_id, user_id) DO UPDATE SET issuer = $3, subject = $4,
            role_source = $5, confirmed_at = $6, client_id = $7, sealed_refresh = $8, check_at = $9";

    let values = params![
        identity.organisation_id,
        identity.user_id,
        &identity.issuer,
        &identity.subject,
        identity.role_source.as_str(),
        identity.confirmed_at,
        identity.client_id.clone(),
        identity.sealed_refresh.clone(),
        identity.check_at,
    ];
    tx.execute(SQL, values).await.map(drop)
}

/// Looks up an identity by its issuer and subject claims.
pub async fn find_by_subject(
    tx: &mut Tx,
    issuer: &str,
    subject: &str,
) -> Result<Option<Identity>, StoreError> {
    const SQL: &str = "SELECT * FROM identities WHERE issuer = $1 AND subject = $2";
    tx.fetch_optional_as(SQL, params![issuer, subject], identity_from_row).await
}

/// Returns the user's identity at the given issuer, if any.
pub async fn find_by_user(
    tx: &mut Tx,
    issuer: &str,
    (organisation, user): (OrganisationId, UserId),
) -> Result<Option<Identity>, StoreError> {
    const SQL: &str =
        "SELECT * FROM identities WHERE issuer = $1 AND organisation_id = $2 AND user_id = $3";
    tx.fetch_optional_as(SQL, params![issuer, organisation, user], identity_from_row).await
}

/// Returns all of the organisation's identities at the given issuer.
pub async fn list(
    tx: &mut Tx,
    issuer: &str,
    organisation: OrganisationId,
) -> Result<Vec<Identity>, StoreError> {
    const SQL: &str = "SELECT * FROM identities WHERE issuer = $1 AND organisation_id = $2";
    tx.fetch_as(SQL, params![issuer, organisation], identity_from_row).await
}

/// Claims the identity that is most overdue for revalidation.
///
/// Its next check is postponed to `retry_at`, so that only one replica uses the refresh token.
pub async fn claim_due(
    tx: &mut Tx,
    issuer: &str,
    now: Timestamp,
    retry_at: Timestamp,
) -> Result<Option<Identity>, StoreError> {
    const SQL: &str = "UPDATE identities SET check_at = $3
        WHERE check_at <= $2 AND (organisation_id, user_id) IN (SELECT organisation_id, user_id
            FROM identities WHERE issuer = $1 AND check_at <= $2 ORDER BY check_at LIMIT 1)
        RETURNING *";
    tx.fetch_optional_as(SQL, params![issuer, now, retry_at], identity_from_row).await
}

/// Deletes a user's SSO identity. Returns whether it existed.
pub async fn delete(
    tx: &mut Tx,
    organisation: OrganisationId,
    user: UserId,
) -> Result<bool, StoreError> {
    const SQL: &str = "DELETE FROM identities WHERE organisation_id = $1 AND user_id = $2";
    Ok(tx.execute(SQL, params![organisation, user]).await? == 1)
}

/// Records that an admin overrode the user's default role.
///
/// Roles granted through a provider group are unaffected, and are still revoked when the user
/// leaves the group.
pub async fn mark_role_set_by_admin(
    tx: &mut Tx,
    organisation: OrganisationId,
    user: UserId,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE identities SET role_source = 'admin'
        WHERE organisation_id = $1 AND user_id = $2 AND role_source = 'default'";
    tx.execute(SQL, params![organisation, user]).await.map(drop)
}

pub(super) fn identity_from_row(row: &Row) -> Result<Identity, StoreError> {
    Ok(from_row!(row => Identity {
        get: organisation_id, user_id, issuer, subject, confirmed_at, client_id, sealed_refresh, check_at;
        parse: role_source;
    }))
}
