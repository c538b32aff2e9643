//! Validates and hashes status page passwords.

use super::body::CreateStatusPage;
use crate::input::JsonBody;
use crate::resource::{Context, ResourceRequest};
use crate::{Api, Problem};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::StatusPageId;
use hyperverge_control_core::secrets::MARKER;
use hyperverge_control_core::status_page::{PagePassword, PasswordChange};
use hyperverge_control_services::auth::password;
use hyperverge_control_store::status_pages::STATUS_PAGES;
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::problem::FieldProblem;

/// Returns the password that the page should have, and adds any errors to `draft`.
///
/// `prepared_hash` is the hash of the request's password, if it has already been computed.
pub(super) async fn resolve(
    ctx: &mut Context<'_>,
    draft: &mut Draft<CreateStatusPage>,
    stored: Option<&PagePassword>,
    prepared_hash: Option<&PagePassword>,
) -> Result<Option<PagePassword>, Problem> {
    // Ignore the password in a viewer's dry run, so that the result can't reveal whether a guess is
    // correct.
    let is_guess = !ctx.caller.can_edit() && stored.is_some();
    let plaintext = if is_guess { None } else { draft.value.password.take() };
    let should_remove = draft.value.remove_password == Some(true);

    match (parse_change(plaintext.as_deref(), should_remove, stored.is_some()), plaintext) {
        (Ok(PasswordChange::Remove), _) => Ok(None),
        (Ok(PasswordChange::Set), Some(plaintext)) => match prepared_hash {
            Some(hash) => Ok(Some(hash.clone())),
            None => hash(ctx.api, plaintext, stored).await.map(Some),
        },
        (change, _) => {
            draft.problems.extend(change.err());
            Ok(stored.cloned())
        }
    }
}

/// Validates the password fields of a preview, which may show a page that is already protected.
pub(super) fn validate_preview(request: &CreateStatusPage) -> Option<FieldProblem> {
    parse_change(request.password.as_deref(), request.remove_password == Some(true), true).err()
}

fn parse_change(
    plaintext: Option<&str>,
    should_remove: bool,
    is_protected: bool,
) -> Result<PasswordChange, FieldProblem> {
    let change = PasswordChange::from_request(plaintext, should_remove, is_protected)?;
    if change == PasswordChange::Set {
        password::validate(plaintext.unwrap_or_default())?;
    }
    Ok(change)
}

/// Hashes the request's password, if it has a valid one, without holding a transaction.
pub(super) async fn prepare(
    request: &ResourceRequest,
    body: &JsonBody,
) -> Result<Option<PagePassword>, Problem> {
    let is_valid = |text: &String| text != MARKER && password::validate(text).is_ok();
    let Some(plaintext) = body.string_field("password").filter(is_valid) else { return Ok(None) };

    let mut tx = request.api.shared.store.read().await?;
    let id = StatusPageId::from_uuid(request.id);
    let row = STATUS_PAGES.get(&mut tx, request.caller.organisation, id).await?;
    drop(tx);
    hash(&request.api, plaintext, row.and_then(|row| row.page.password).as_ref()).await.map(Some)
}

/// An unchanged password keeps its existing hash, so that reapplying a file is a no-op and visitors
/// stay signed in.
async fn hash(
    api: &Api,
    plaintext: String,
    stored: Option<&PagePassword>,
) -> Result<PagePassword, Problem> {
    if let Some(stored) = stored
        && api.passwords.verify(plaintext.clone(), Some(stored.hash.clone()), false).await?
    {
        return Ok(stored.clone());
    }
    Ok(PagePassword { hash: api.passwords.hash(plaintext).await?, set_at: clock::wall() })
}
