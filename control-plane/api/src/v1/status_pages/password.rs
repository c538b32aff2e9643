//! Validates and hashes status page passwords.

use crate::{Api, Problem};
use hyperverge_control_base::clock;
use hyperverge_control_core::status_page::{PagePassword, PasswordChange};
use hyperverge_control_services::auth::password;
use hyperverge_protocol::problem::FieldProblem;

/// Returns the password hash to store, or `None` if the request doesn't set a valid password.
///
/// An unchanged password keeps its existing hash, so that reapplying a file is a no-op and visitors
/// stay signed in.
pub(super) async fn hash_if_set(
    api: &Api,
    plaintext: Option<String>,
    remove_password: Option<bool>,
    stored_password: Option<&PagePassword>,
    problems: &mut Vec<FieldProblem>,
) -> Result<Option<PagePassword>, Problem> {
    let change = PasswordChange::from_request(
        plaintext.as_deref(),
        remove_password == Some(true),
        stored_password.is_some(),
    );
    let is_set = change == Ok(PasswordChange::Set);
    problems.extend(change.err());
    let Some(plaintext) = plaintext.filter(|_| is_set) else { return Ok(None) };
    if let Err(problem) = password::validate(&plaintext) {
        problems.push(problem);
        return Ok(None);
    }

    if let Some(stored_password) = stored_password
        && api
            .passwords
            .verify(plaintext.clone(), Some(stored_password.hash.clone()), false)
            .await?
    {
        return Ok(Some(stored_password.clone()));
    }

    let hash = api.passwords.hash(plaintext).await?;
    Ok(Some(PagePassword { hash, set_at: clock::wall() }))
}
