//! Tracks the former names of status pages. A former name redirects until another page claims it.

use super::{StoredPage, page_with_organisation_from_row};
use crate::{StoreError, Tx, limits, params};
use hyperverge_control_core::ids::OrganisationId;

/// Looks up a page by a former name, and returns it with its organisation ID.
pub(super) async fn find_page(
    tx: &mut Tx,
    name: &str,
) -> Result<Option<(OrganisationId, StoredPage)>, StoreError> {
    const SQL: &str = "SELECT p.* FROM former_page_names f
        JOIN status_pages p ON p.organisation_id = f.organisation_id AND p.id = f.page_id
        WHERE f.name = $1";
    tx.fetch_optional_as(SQL, params![name], page_with_organisation_from_row).await
}

/// Removes the redirect for a name that is now used by a page.
pub async fn remove_redirect(tx: &mut Tx, name: &str) -> Result<(), StoreError> {
    tx.execute("DELETE FROM former_page_names WHERE name = $1", params![name]).await.map(drop)
}

/// Adds a redirect from `old_page`'s name, and drops the page's oldest redirects if it exceeds the
/// limit.
pub async fn add_redirect(
    tx: &mut Tx,
    organisation: OrganisationId,
    old_page: &StoredPage,
) -> Result<(), StoreError> {
    const INSERT: &str = "INSERT INTO former_page_names (organisation_id, name, page_id, revision)
        VALUES ($1, $2, $3, $4)";
    const DELETE_OLDEST: &str =
        "DELETE FROM former_page_names WHERE organisation_id = $1 AND page_id = $2
        AND name NOT IN (SELECT name FROM former_page_names
            WHERE organisation_id = $1 AND page_id = $2 ORDER BY revision DESC LIMIT $3)";

    // Remove any existing redirect first, because an older release may have assigned this name
    // without clearing it.
    remove_redirect(tx, &old_page.page.name).await?;
    tx.execute(INSERT, params![organisation, &old_page.page.name, old_page.id, old_page.revision])
        .await?;
    tx.execute(DELETE_OLDEST, params![organisation, old_page.id, limits::MAX_PAGE_REDIRECTS])
        .await
        .map(drop)
}
