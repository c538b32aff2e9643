//! Tracks which occurrences of recurring maintenance have been announced on status pages.
//!
//! Lock the page before changing its announcements.

use super::{StoredPage, page_with_organisation_from_row};
use crate::suppressions::{MAINTENANCE_WINDOWS, StoredSuppression};
use crate::{Row, StoreError, Tx, Value, limits, params, to_json_column};
use hyperverge_control_core::ids::{OrganisationId, StatusPostId};
use hyperverge_control_core::status_page::PageKey;
use hyperverge_control_core::status_page::announcement::Occurrence;
use hyperverge_control_core::time::Timestamp;
use std::ops::Range;

/// Returns the status pages that are set to show maintenance or already have maintenance
/// announcements. Each page is paired with its organisation ID.
pub async fn list_pages(tx: &mut Tx) -> Result<Vec<(OrganisationId, StoredPage)>, StoreError> {
    const SQL: &str = "SELECT * FROM status_pages p WHERE maintenance <> 'hidden'
        OR EXISTS (SELECT 1 FROM status_announcements a
            WHERE a.organisation_id = p.organisation_id AND a.page_id = p.id)";
    tx.fetch_as(SQL, params![], page_with_organisation_from_row).await
}

/// Returns the recurring maintenance windows that have not ended by `now`, oldest first.
pub async fn list_recurring_windows(
    tx: &mut Tx,
    organisation: OrganisationId,
    now: Timestamp,
) -> Result<Vec<StoredSuppression>, StoreError> {
    const SQL: &str = "SELECT * FROM suppressions
        WHERE organisation_id = $1 AND repeats IS NOT NULL AND ends_at > $2 ORDER BY id LIMIT $3";
    let values = params![organisation, now, limits::MAX_MAINTENANCE_WINDOWS];
    tx.fetch_as(SQL, values, MAINTENANCE_WINDOWS.read).await
}

/// Returns the maintenance occurrences announced on a page.
pub async fn list_for_page(tx: &mut Tx, page: PageKey) -> Result<Vec<Occurrence>, StoreError> {
    const SQL: &str = "SELECT * FROM status_announcements
        WHERE organisation_id = $1 AND page_id = $2 ORDER BY starts_at, ends_at";
    let parse_row = |row: &Row| {
        let time = row.get("starts_at")?..row.get("ends_at")?;
        Ok(Occurrence { time, title: row.get("title")?, components: row.json("parts")? })
    };
    tx.fetch_as(SQL, params![page.organisation_id, page.page_id], parse_row).await
}

/// Records that a maintenance occurrence is announced by the given post.
pub async fn insert(
    tx: &mut Tx,
    page: PageKey,
    occurrence: &Occurrence,
    post_id: StatusPostId,
) -> Result<(), StoreError> {
    const SQL: &str =
        "INSERT INTO status_announcements (organisation_id, page_id, starts_at, ends_at,
            title, parts, post_id)
        VALUES ($1, $2, $3, $4, $5, $6, $7)";
    let mut values = key_params(page, &occurrence.time);
    values.extend(params![
        &occurrence.title,
        to_json_column("parts", &occurrence.components)?,
        post_id
    ]);
    tx.execute(SQL, values).await.map(drop)
}

/// Updates an announcement's title and components, and returns its post ID.
pub async fn update(
    tx: &mut Tx,
    page: PageKey,
    occurrence: &Occurrence,
) -> Result<Option<StatusPostId>, StoreError> {
    const SQL: &str = "UPDATE status_announcements SET title = $5, parts = $6
        WHERE organisation_id = $1 AND page_id = $2 AND starts_at = $3 AND ends_at = $4
        RETURNING post_id";
    let mut values = key_params(page, &occurrence.time);
    values.extend(params![&occurrence.title, to_json_column("parts", &occurrence.components)?]);
    tx.fetch_optional_as(SQL, values, |row| row.get("post_id")).await
}

/// Deletes an announcement and returns its post ID.
pub async fn remove(
    tx: &mut Tx,
    page: PageKey,
    time: &Range<Timestamp>,
) -> Result<Option<StatusPostId>, StoreError> {
    const SQL: &str = "DELETE FROM status_announcements
        WHERE organisation_id = $1 AND page_id = $2 AND starts_at = $3 AND ends_at = $4
        RETURNING post_id";
    tx.fetch_optional_as(SQL, key_params(page, time), |row| row.get("post_id")).await
}

fn key_params(page: PageKey, time: &Range<Timestamp>) -> Vec<Value> {
    params![page.organisation_id, page.page_id, time.start, time.end]
}
