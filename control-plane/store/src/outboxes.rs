//! Lists every table that queues outgoing messages, so that a restore can report and cancel unsent
//! messages instead of sending them.

use super::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_control_core::time::Timestamp;

/// A table that queues outgoing messages.
#[derive(Debug)]
pub struct Outbox {
    pub table: &'static str,
    /// SQL that selects each pending message as an [`UnsentMessage`].
    select_pending: &'static str,
    /// SQL that cancels all pending messages. It must reference both `$1` (the current time) and
    /// `$2` (the reason).
    cancel_pending: &'static str,
}

/// All outbox tables. A test checks that every table with an `attempts` column is listed here.
pub const OUTBOXES: [Outbox; 4] = [
    Outbox {
        table: "deliveries",
        select_pending: "SELECT d.kind, i.subject_name AS subject, c.name AS channel, d.recipient, d.created_at
            FROM deliveries d
            JOIN incidents i ON i.organisation_id = d.organisation_id AND i.id = d.incident_id
            JOIN channels c ON c.organisation_id = d.organisation_id AND c.id = d.channel_id
            WHERE d.state = 'pending'",
        cancel_pending: "UPDATE deliveries SET state = 'dead', settled_at = $1, last_error = $2,
            lease_holder = NULL, lease_until = NULL WHERE state = 'pending'",
    },
    Outbox {
        table: "page_intents",
        select_pending: "SELECT p.kind, i.subject_name AS subject, CAST(NULL AS TEXT) AS channel, '' AS recipient,
                p.created_at
            FROM page_intents p
            JOIN incidents i ON i.organisation_id = p.organisation_id AND i.id = p.incident_id
            WHERE p.settled_at IS NULL",
        cancel_pending: "UPDATE page_intents SET settled_at = $1, outcome = $2 WHERE settled_at IS NULL",
    },
    Outbox {
        table: "status_letters",
        select_pending: "SELECT 'update' AS kind, p.title AS subject, 'its status page' AS channel,
                'subscribers' AS recipient, l.said_at AS created_at
            FROM status_letters l
            JOIN status_posts p ON p.organisation_id = l.organisation_id AND p.id = l.post_id
            GROUP BY p.id, p.title, l.said_at",
        cancel_pending: "DELETE FROM status_letters WHERE $1 > 0 AND $2 <> ''",
    },
    Outbox {
        table: "report_mails",
        select_pending: "SELECT 'report' AS kind, s.name AS subject, 'its schedule' AS channel, m.recipient,
                m.until_at AS created_at
            FROM report_mails m
            JOIN report_schedules s ON s.organisation_id = m.organisation_id AND s.id = m.schedule_id
            WHERE m.next_at IS NOT NULL",
        cancel_pending: "UPDATE report_mails SET next_at = NULL, failure = $2 WHERE next_at IS NOT NULL AND $1 > 0",
    },
];

/// A queued message that has not been sent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnsentMessage {
    /// The message type: `opened`, `widened` or `resolved` for incidents, `update` for status
    /// posts, or `report`.
    pub kind: String,
    /// Name of what the message is about: the resource with the incident, the status post or the
    /// report schedule.
    pub subject: String,
    /// The channel and recipient, or `None` if no delivery has been created yet.
    pub destination: Option<(String, String)>,
    pub created_at: Timestamp,
}

/// Returns the pending messages from all outboxes, oldest first.
pub async fn list_pending(tx: &mut Tx) -> Result<Vec<UnsentMessage>, StoreError> {
    let mut messages = Vec::new();
    for outbox in &OUTBOXES {
        messages.extend(tx.fetch_as(outbox.select_pending, params![], message_from_row).await?);
    }
    messages.sort_by_key(|message| message.created_at);
    Ok(messages)
}

/// Cancels all pending messages. Deliveries become dead letters that can only be replayed manually.
pub async fn cancel_all(tx: &mut Tx, reason: &str, now: Timestamp) -> Result<(), StoreError> {
    const DISABLE_AUTO_REPLAY: &str =
        "UPDATE deliveries SET revivals = 0 WHERE state = 'dead' AND revivals > 0";
    for outbox in &OUTBOXES {
        tx.execute(outbox.cancel_pending, params![now, reason]).await?;
    }
    tx.execute(DISABLE_AUTO_REPLAY, params![]).await.map(drop)
}

fn message_from_row(row: &Row) -> Result<UnsentMessage, StoreError> {
    let channel: Option<String> = row.get("channel")?;
    let recipient: String = row.get("recipient")?;
    Ok(from_row!(row => UnsentMessage {
        get: kind, subject, created_at;
        .. destination: channel.map(|channel| (channel, recipient)),
    }))
}
