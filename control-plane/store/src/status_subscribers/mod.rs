//! Storage for status page subscribers. Addresses are encrypted, because a webhook URL may contain
//! credentials.

mod messages;

pub use messages::{
    Queue, QueuedUpdate, claim, count_queued, enqueue_update, finish_attempt, list_due_pages,
    set_failing,
};

use super::{Row, StoreError, Tx, Value};
use crate::{damage, from_row, params};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{OrganisationId, StatusPageId, SubscriberId};
use hyperverge_control_core::secrets::MARKER;
use hyperverge_control_core::status_page::{SubscriberCounts, SubscriberKind};
use hyperverge_control_core::time::Timestamp;
use std::collections::BTreeMap;

/// A confirmed subscriber to a status page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Subscriber {
    pub organisation_id: OrganisationId,
    pub id: SubscriberId,
    pub page_id: StatusPageId,
    pub kind: SubscriberKind,
    pub address: String,
    pub created_at: Timestamp,
}

/// Adds a subscriber, unless the address has already subscribed.
pub async fn add(tx: &mut Tx, keys: &Keys, subscriber: &Subscriber) -> Result<(), StoreError> {
    const SQL: &str = "INSERT INTO status_subscribers (organisation_id, id, address_hash,
            sealed_address, page_id, kind, created_at)
        VALUES ($1, $2, $3, $4, $5, $6, $7) ON CONFLICT DO NOTHING";
    let mut values = encrypted_address_params(keys, subscriber);
    values.extend(params![subscriber.page_id, subscriber.kind.as_str(), subscriber.created_at]);
    tx.execute(SQL, values).await.map(drop)
}

/// Re-encrypts subscriber addresses with `new_keys`, using `read_address` to obtain each plain text
/// address.
///
/// Returns the number of rows updated, and the organisation and subscriber IDs for which no address
/// was returned.
pub async fn reencrypt_all(
    tx: &mut Tx,
    new_keys: &Keys,
    read_address: impl Fn(&Row) -> Option<String>,
) -> Result<(u64, Vec<(OrganisationId, SubscriberId)>), StoreError> {
    const SELECT: &str = "SELECT * FROM status_subscribers WHERE (organisation_id, id) > ($1, $2)
        ORDER BY organisation_id, id LIMIT 500";
    const UPDATE: &str = "UPDATE status_subscribers SET address_hash = $3, sealed_address = $4
        WHERE organisation_id = $1 AND id = $2";

    let mut cursor = (OrganisationId::nil(), SubscriberId::nil());
    let mut updated_count = 0;
    let mut skipped_ids = Vec::new();
    loop {
        let rows = tx.fetch_all(SELECT, params![cursor.0, cursor.1]).await?;
        for row in &rows {
            cursor = (row.get("organisation_id")?, row.get("id")?);
            match read_address(row) {
                Some(address) => {
                    updated_count += tx
                        .execute(
                            UPDATE,
                            encrypted_address_params(
                                new_keys,
                                &subscriber_with_address(row, address)?,
                            ),
                        )
                        .await?;
                }
                None => skipped_ids.push(cursor),
            }
        }
        if rows.is_empty() {
            return Ok((updated_count, skipped_ids));
        }
    }
}

/// Counts the subscribers of each of the given pages that has any.
pub async fn count(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    pages: Vec<StatusPageId>,
) -> Result<BTreeMap<StatusPageId, SubscriberCounts>, StoreError> {
    let sql = crate::in_list_sql!(tx, "SELECT page_id, COUNT(*) AS total,
            COUNT(*) FILTER (WHERE is_failing) AS failing
        FROM status_subscribers WHERE organisation_id = $1 AND page_id ", uuids "$2", " GROUP BY page_id");
    let read = |row: &Row| {
        Ok((
            row.get("page_id")?,
            SubscriberCounts { total: row.get("total")?, failing: row.get("failing")? },
        ))
    };
    Ok(tx.fetch_as(sql, params![organisation_id, pages], read).await?.into_iter().collect())
}

/// A subscriber, with the details that only lists show.
#[derive(Debug)]
pub struct ListedSubscriber {
    pub subscriber: Subscriber,
    pub page_name: String,
    /// Why the latest delivery failed, if it did.
    pub last_error: Option<String>,
}

/// Returns up to `limit` subscribers, oldest first, starting after `cursor`.
pub async fn list_page(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    cursor: Option<SubscriberId>,
    limit: i64,
) -> Result<Vec<ListedSubscriber>, StoreError> {
    const SQL: &str = "SELECT s.*, p.name AS page_name,
            CASE WHEN s.is_failing THEN COALESCE(s.last_error, 'the delivery failed') END AS failure
        FROM status_subscribers s
        JOIN status_pages p ON p.organisation_id = s.organisation_id AND p.id = s.page_id
        WHERE s.organisation_id = $1 AND s.id > $2 ORDER BY s.id LIMIT $3";
    let values = params![organisation_id, cursor.unwrap_or(SubscriberId::nil()), limit];
    let read = |row: &Row| {
        Ok(from_row!(row => ListedSubscriber {
            get: page_name, last_error = "failure";
            .. subscriber: subscriber_from_row(keys, row)?,
        }))
    };
    tx.fetch_as(SQL, values, read).await
}

/// Deletes a subscriber and their pending messages. Returns their page, if they existed.
pub async fn remove(
    tx: &mut Tx,
    organisation_id: OrganisationId,
    id: SubscriberId,
) -> Result<Option<StatusPageId>, StoreError> {
    const RECORD_REMOVAL: &str =
        "INSERT INTO status_unsubscribes (organisation_id, address_hash, removed_at)
        SELECT organisation_id, address_hash, $3 FROM status_subscribers
        WHERE organisation_id = $1 AND id = $2
        ON CONFLICT (organisation_id, address_hash) DO UPDATE SET removed_at = excluded.removed_at";
    const DELETE_MESSAGES: &str =
        "DELETE FROM status_letters WHERE organisation_id = $1 AND subscriber_id = $2";
    const DELETE_SUBSCRIBER: &str =
        "DELETE FROM status_subscribers WHERE organisation_id = $1 AND id = $2 RETURNING page_id";
    let now = tx.now().await?;
    tx.execute(RECORD_REMOVAL, params![organisation_id, id, now]).await?;
    tx.execute(DELETE_MESSAGES, params![organisation_id, id]).await?;
    tx.fetch_optional_as(DELETE_SUBSCRIBER, params![organisation_id, id], |row| row.get("page_id"))
        .await
}

/// Returns when a subscriber was last removed from a page. Removals are kept for two days.
pub async fn find_removal(
    tx: &mut Tx,
    keys: &Keys,
    organisation_id: OrganisationId,
    page_id: StatusPageId,
    address: &str,
) -> Result<Option<Timestamp>, StoreError> {
    const SQL: &str = "SELECT removed_at FROM status_unsubscribes WHERE organisation_id = $1 AND address_hash = $2";
    let values = params![organisation_id, hash_address(keys, page_id, address)];
    tx.fetch_optional_as(SQL, values, |row| row.get("removed_at")).await
}

fn hash_address(keys: &Keys, page_id: StatusPageId, address: &str) -> String {
    hex::encode(keys.keyed_hash(format!("subscribers/{page_id}").as_bytes(), address.as_bytes()))
}

/// Decrypts the address in a subscriber row, returning `None` on failure.
pub fn decrypt_address(keys: &Keys, row: &Row) -> Option<String> {
    let context = address_encryption_context(row.get("organisation_id").ok()?, row.get("id").ok()?);
    let encrypted: Vec<u8> = row.get("sealed_address").ok()?;
    String::from_utf8(keys.decrypt(context.as_bytes(), &encrypted).ok()?).ok()
}

/// Returns the values for the `organisation_id`, `id`, `address_hash` and `sealed_address` columns.
fn encrypted_address_params(keys: &Keys, subscriber: &Subscriber) -> Vec<Value> {
    let Subscriber { organisation_id, id, page_id, address, .. } = subscriber;
    let context = address_encryption_context(*organisation_id, *id);
    params![
        organisation_id,
        id,
        hash_address(keys, *page_id, address),
        keys.encrypt(context.as_bytes(), address.as_bytes())
    ]
}

/// Returns the encryption context that binds an encrypted address to its subscriber.
fn address_encryption_context(organisation_id: OrganisationId, id: SubscriberId) -> String {
    format!("subscriber/{organisation_id}/{id}")
}

/// Parses a subscriber row. An address that cannot be decrypted becomes a placeholder, so that
/// other subscribers can still be listed and notified.
fn subscriber_from_row(keys: &Keys, row: &Row) -> Result<Subscriber, StoreError> {
    let address = decrypt_address(keys, row).unwrap_or_else(|| {
        damage::report("sealed_address", row.get("id").ok(), "cannot be decrypted");
        MARKER.to_owned()
    });
    subscriber_with_address(row, address)
}

fn subscriber_with_address(row: &Row, address: String) -> Result<Subscriber, StoreError> {
    Ok(from_row!(row => Subscriber {
        get: organisation_id, id, page_id, created_at;
        parse: kind;
        .. address: address,
    }))
}
