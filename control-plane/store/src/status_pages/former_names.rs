//! Tracks the former names of status pages. A former name redirects until another page claims it.

use super::{StoredPage, read_owned};
use crate::{StoreError, Tx, limits, params};
use hyperverge_control_core::ids::OrganisationId;

/// Looks up a page by a former name, and returns it with its organisation ID.
pub(super) async fn page(
    tx: &mut Tx,
    name: &str,
) -> Result<Option<(OrganisationId, StoredPage)>, StoreError> {
    const SQL: &str = "SELECT p.* FROM former_page_names f
        JOIN status_pages p ON p.organisation_id = f.organisation_id AND p.id = f.page_id
        WHERE f.name = $1";
    tx.fetch_optional(SQL, params![name]).await?.as_ref().map(read_owned).transpose()
}

/// Removes the redirect for a name that is now used by a page.
pub async fn release(tx: &mut Tx, name: &str) -> Result<(), StoreError> {
    tx.execute("DELETE FROM former_page_names WHERE name = $1", params![name]).await.map(drop)
}

/// Adds a redirect from `old_page`'s name, and drops the page's oldest redirects if it exceeds the
/// limit.
pub async fn keep(
    tx: &mut Tx,
    organisation: OrganisationId,
    before: &StoredPage,
) -> Result<(), StoreError> {
    const ADD: &str = "INSERT INTO former_page_names (organisation_id, name, page_id, revision)
        VALUES ($1, $2, $3, $4)";
    const TRIM: &str = "DELETE FROM former_page_names WHERE organisation_id = $1 AND page_id = $2
        AND name NOT IN (SELECT name FROM former_page_names
            WHERE organisation_id = $1 AND page_id = $2 ORDER BY revision DESC LIMIT $3)";

    // Remove any existing redirect first, because an older release may have assigned this name
    // without clearing it.
    release(tx, &before.page.name).await?;
    tx.execute(ADD, params![organisation, &before.page.name, before.id, before.revision]).await?;
    tx.execute(TRIM, params![organisation, before.id, limits::FORMER_PAGE_NAMES]).await.map(drop)
}
