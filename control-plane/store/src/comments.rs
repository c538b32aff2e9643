//! Storage for user comments on incidents.
//!
//! Each comment is also an event in the incident's timeline, and shares that event's number.

use super::{Row, StoreError, Tx, incidents};
use crate::{from_row, params};
use hyperverge_control_core::ids::{ActorId, IncidentId, OrganisationId};
use hyperverge_control_core::time::Timestamp;

/// A user's comment on an incident.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Comment {
    /// The comment's event number in the incident timeline.
    pub number: i64,
    pub author_id: ActorId,
    pub text: String,
    pub created_at: Timestamp,
}

/// Stores a comment and its timeline event. Returns `None` if the incident does not exist.
pub async fn insert(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
    author_id: ActorId,
    text: &str,
    now: Timestamp,
) -> Result<Option<Comment>, StoreError> {
    const NEXT_EVENT_NUMBER: &str = "UPDATE incidents SET last_event = last_event + 1
        WHERE organisation_id = $1 AND id = $2 RETURNING last_event";
    const INSERT_COMMENT: &str = "INSERT INTO incident_comments
            (organisation_id, incident_id, number, author_id, text, created_at)
        VALUES ($1, $2, $3, $4, $5, $6)";

    let updated_row =
        tx.fetch_optional(NEXT_EVENT_NUMBER, params![organisation_id, incident_id]).await?;
    let Some(row) = updated_row else { return Ok(None) };
    let number: i64 = row.get("last_event")?;

    incidents::insert_user_event(tx, organisation_id, incident_id, author_id, "comment", text, now)
        .await?;
    let values = params![organisation_id, incident_id, number, author_id, text, now];
    tx.execute(INSERT_COMMENT, values).await?;
    Ok(Some(Comment { number, author_id, text: text.to_owned(), created_at: now }))
}

/// Returns a page of an incident's comments, oldest first, starting after the event `after_number`.
pub async fn list_page(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
    after_number: i64,
    limit: i64,
) -> Result<Vec<Comment>, StoreError> {
    const SQL: &str = "SELECT * FROM incident_comments
        WHERE organisation_id = $1 AND incident_id = $2 AND number > $3 ORDER BY number LIMIT $4";
    tx.fetch_as(SQL, params![organisation_id, incident_id, after_number, limit], comment_from_row)
        .await
}

/// Returns the number of comments on an incident.
pub async fn count(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    incident_id: IncidentId,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT COUNT(*) AS comments FROM incident_comments
        WHERE organisation_id = $1 AND incident_id = $2";
    let row = tx.fetch_optional(SQL, params![organisation_id, incident_id]).await?;
    row.map_or(Ok(0), |row| row.get("comments"))
}

fn comment_from_row(row: &Row) -> Result<Comment, StoreError> {
    Ok(from_row!(row => Comment {
        get: number, author_id, text, created_at;
    }))
}
