//! Audit log entries for sign-ins and changes to user accounts.

use super::{Act, Author, Diff, Field, write};
use crate::limits::REFUSALS_AN_HOUR;
use crate::params;
use crate::users::User;
use crate::{StoreError, Tx};
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::people::Role;
use hyperverge_control_core::time::TimeDelta;

const SIGN_IN: &str = "sign-in";
const REFUSED: &str = "was refused";
const HOUR_MS: TimeDelta = TimeDelta::from_hours(1);

/// Records an action that `author` performed on a user's account.
pub async fn about_person(
    tx: &mut Tx,
    author: &Author,
    action: &'static str,
    user: &User,
    changes: Diff,
) -> Result<(), StoreError> {
    let act = Act { action, kind: "person", id: user.id.to_string(), name: &user.email, changes };
    write(tx, author, act).await
}

/// Records that the user's role changed to `role`.
pub async fn role_change(
    tx: &mut Tx,
    author: &Author,
    user: &User,
    role: Role,
) -> Result<(), StoreError> {
    let changes = Diff::between(&Field::Role(user.role), &Field::Role(role));
    about_person(tx, author, "changed", user, changes).await
}

/// Records a sign-in. `method` is `password` or `provider`.
pub async fn sign_in(
    tx: &mut Tx,
    user: &User,
    network: Network,
    method: &'static str,
) -> Result<(), StoreError> {
    let (id, changes) = (user.id.to_string(), Diff::added(&Field::Method(method)));
    let act = Act { action: "signed in", kind: SIGN_IN, id, name: &user.email, changes };
    write(tx, &Author::person(user, network), act).await
}

/// Records a rejected sign-in.
///
/// Entries are limited per name per hour, because anyone can trigger them.
pub async fn refused_sign_in(
    tx: &mut Tx,
    author: &Author,
    changes: Diff,
) -> Result<(), StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS n FROM audit_log
        WHERE organisation_id = $1 AND subject = $2 AND at > $3 AND action = 'was refused'";

    let name = author.name.as_deref().unwrap_or_default();
    let since = tx.now().await? - HOUR_MS;
    let row = tx.fetch_optional(SQL, params![author.organisation, name, since]).await?;
    if row.map_or(Ok(0), |row| row.get::<i64>("n"))? >= REFUSALS_AN_HOUR {
        return Ok(());
    }

    let id = if author.id.is_nil() { String::new() } else { author.id.to_string() };
    write(tx, author, Act { action: REFUSED, kind: SIGN_IN, id, name, changes }).await
}
