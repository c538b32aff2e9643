//! The earlier addresses of pages. They redirect until another page takes them.

use super::{StoredPage, read_owned};
use crate::{StoreError, Tx, limits, params};
use hyperverge_control_core::ids::OrganisationId;

/// The page that had this name, and its organisation.
pub(super) async fn page(
    tx: &mut Tx,
    name: &str,
) -> Result<Option<(OrganisationId, StoredPage)>, StoreError> {
    const SQL: &str = "SELECT p.* FROM former_page_names f
        JOIN status_pages p ON p.organisation_id = f.organisation_id AND p.id = f.page_id
        WHERE f.name = $1";
    tx.fetch_optional(SQL, params![name]).await?.as_ref().map(read_owned).transpose()
}

/// Ends the redirect of a name that a page has taken.
pub async fn release(tx: &mut Tx, name: &str) -> Result<(), StoreError> {
    tx.execute("DELETE FROM former_page_names WHERE name = $1", params![name]).await.map(drop)
}

/// Keeps the name that `before` has, and forgets the page's oldest names beyond the limit.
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
    // An older version may have given the page a name that still redirects.
    release(tx, &before.page.name).await?;
    tx.execute(ADD, params![organisation, &before.page.name, before.id, before.revision]).await?;
    tx.execute(TRIM, params![organisation, before.id, limits::FORMER_PAGE_NAMES]).await.map(drop)
}
