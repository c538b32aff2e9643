//! User accounts: their sign-in methods and suspension status.

use super::users::{self, User};
use super::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::ids::{OrganisationId, UserId};
use hyperverge_control_core::time::Timestamp;

/// A user and the state of their account.
#[derive(Debug, Clone)]
pub struct Account {
    pub user: User,
    /// Whether the account has a password. Accounts created through SSO don't.
    pub has_password: bool,
    /// Whether a legacy (format 2) account was invited or had signed in with a password.
    pub had_password: bool,
    pub has_second_factor: bool,
    pub is_suspended: bool,
    /// Deadline for linking to SSO without a verified email address. Only set for legacy (format 2)
    /// accounts that aren't linked yet.
    pub link_until: Option<Timestamp>,
    /// When the user last used a session.
    pub last_seen_at: Option<Timestamp>,
}

impl Account {
    /// Returns `true` if this is an unlinked legacy (format 2) account that may have been created
    /// through SSO.
    pub fn may_be_legacy_sso_account(&self) -> bool {
        self.link_until.is_some() && !self.had_password
    }
}

macro_rules! select {
    ($condition:literal) => {
        concat!(
            "SELECT u.organisation_id, u.id, u.email, u.role, u.generation, u.created_at,
                u.factor_step, u.suspended_at, u.link_until, NULLIF(u.password_hash, '') AS password_hash,
                u.had_password,
                (SELECT MAX(s.created_at) FROM sessions s
                    WHERE s.organisation_id = u.organisation_id AND s.user_id = u.id) AS seen_at
            FROM users u WHERE ",
            $condition
        )
    };
}

/// Returns an organisation's accounts, sorted by email address.
pub async fn list(tx: &mut Tx, organisation: OrganisationId) -> Result<Vec<Account>, StoreError> {
    const SQL: &str = select!("u.organisation_id = $1 ORDER BY u.email");
    tx.fetch_as(SQL, params![organisation], account_from_row).await
}

/// Returns a user's account.
pub async fn get(
    tx: &mut Tx,
    (organisation, user): (OrganisationId, UserId),
) -> Result<Option<Account>, StoreError> {
    const SQL: &str = select!("u.organisation_id = $1 AND u.id = $2");
    tx.fetch_optional_as(SQL, params![organisation, user], account_from_row).await
}

/// Finds the account with this email address in any organisation.
pub async fn find_by_email(tx: &mut Tx, email: &str) -> Result<Option<Account>, StoreError> {
    const SQL: &str = select!("u.email = $1");
    tx.fetch_optional_as(SQL, params![email], account_from_row).await
}

/// Returns the number of accounts in an organisation.
pub async fn count(tx: &mut Tx, organisation: OrganisationId) -> Result<usize, StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS n FROM users WHERE organisation_id = $1";
    let row = tx.fetch_optional(SQL, params![organisation]).await?;
    let count: i64 = row.map_or(Ok(0), |row| row.get("n"))?;
    Ok(usize::try_from(count).unwrap_or(usize::MAX))
}

/// Ends the transition period during which an unverified email address can link this account to
/// SSO.
pub async fn disable_unverified_linking(tx: &mut Tx, user: &User) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE users SET link_until = NULL WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![user.organisation, user.id]).await.map(drop)
}

/// Changes a user's email address. The new address must not already be in use.
pub async fn change_email(tx: &mut Tx, user: &User, email: &str) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE users SET email = $3 WHERE organisation_id = $1 AND id = $2";
    tx.execute(SQL, params![user.organisation, user.id, email]).await.map(drop)
}

fn account_from_row(row: &Row) -> Result<Account, StoreError> {
    let is_set = |column| row.get::<Option<i64>>(column).map(|value| value.is_some());
    Ok(from_row!(row => Account {
        get: had_password, link_until, last_seen_at = "seen_at";
        .. user: users::user_from_row(row)?,
        has_password: row.get::<Option<String>>("password_hash")?.is_some(),
        has_second_factor: is_set("factor_step")?,
        is_suspended: is_set("suspended_at")?,
    }))
}
