//! Audit log entries for sign-ins and changes to user accounts.

use super::{AuditEvent, Author, Diff, Field, record_as};
use crate::limits::MAX_AUDITED_REJECTIONS_PER_HOUR;
use crate::params;
use crate::users::User;
use crate::{StoreError, Tx};
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::TimeDelta;

const SIGN_IN_KIND: &str = "sign-in";
const REJECTED_ACTION: &str = "was refused";
const HOUR: TimeDelta = TimeDelta::from_hours(1);

/// Records an action that `author` performed on a user's account.
pub async fn record_user_action(
    tx: &mut Tx,
    author: &Author,
    action: &'static str,
    user: &User,
    changes: Diff,
) -> Result<(), StoreError> {
    let event =
        AuditEvent { action, kind: "person", id: user.id.to_string(), name: &user.email, changes };
    record_as(tx, author, event).await
}

/// Records that the user's role changed to `role`.
pub async fn record_role_change(
    tx: &mut Tx,
    author: &Author,
    user: &User,
    role: Role,
) -> Result<(), StoreError> {
    let changes = Diff::between(&Field::Role(user.role), &Field::Role(role));
    record_user_action(tx, author, "changed", user, changes).await
}

/// Records a sign-in. `method` is `password` or `provider`.
pub async fn record_sign_in(
    tx: &mut Tx,
    user: &User,
    network: Network,
    method: &'static str,
) -> Result<(), StoreError> {
    let id = user.id.to_string();
    let changes = Diff::added(&Field::Method(method));
    let event =
        AuditEvent { action: "signed in", kind: SIGN_IN_KIND, id, name: &user.email, changes };
    record_as(tx, &Author::from_user(user, network), event).await
}

/// Records a rejected sign-in.
///
/// Entries are limited per name per hour, because anyone can trigger them.
pub async fn record_rejected_sign_in(
    tx: &mut Tx,
    author: &Author,
    changes: Diff,
) -> Result<(), StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS n FROM audit_log
        WHERE organisation_id = $1 AND subject = $2 AND at > $3 AND action = 'was refused'";

    let name = author.name.as_deref().unwrap_or_default();
    let since = tx.now().await? - HOUR;
    let row = tx.fetch_optional(SQL, params![author.organisation, name, since]).await?;
    if row.map_or(Ok(0), |row| row.get::<i64>("n"))? >= MAX_AUDITED_REJECTIONS_PER_HOUR {
        return Ok(());
    }

    let id = if author.id.is_nil() { String::new() } else { author.id.to_string() };
    record_as(
        tx,
        author,
        AuditEvent { action: REJECTED_ACTION, kind: SIGN_IN_KIND, id, name, changes },
    )
    .await
}
