//! Schedules and queues report emails.

use super::definitions::{self, Definition};
use super::{Row, StoreError, Tx};
use crate::{from_row, params};
use hyperverge_api_types::{ReportMail, Timestamp as ApiTimestamp};
use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{DeliveryId, OrganisationId, ReportScheduleId};
use hyperverge_control_core::report::ScheduleSpec;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use std::ops::Range;

pub type StoredSchedule = Definition<ScheduleSpec>;

/// A report email that has been claimed for sending.
#[derive(Debug, Clone)]
pub struct QueuedEmail {
    pub organisation_id: OrganisationId,
    pub schedule_id: ReportScheduleId,
    pub id: DeliveryId,
    pub recipient: String,
    pub period: Range<Timestamp>,
    /// Number of delivery attempts, including the current attempt.
    pub attempts: i64,
}

impl QueuedEmail {
    /// Returns when the email was queued.
    pub fn queued_at(&self) -> Timestamp {
        // The first 48 bits of the ID are its creation timestamp.
        Timestamp::from_millis((self.id.as_uuid().as_u64_pair().0 >> 16).cast_signed())
    }
}

/// Returns `true` if any report schedule or queued email is due.
pub async fn any_due(tx: &mut Tx, now: Timestamp) -> Result<bool, StoreError> {
    const SQL: &str = "SELECT id FROM report_schedules WHERE due_at <= $1
        UNION ALL SELECT id FROM report_mails WHERE next_at <= $1 LIMIT 1";
    Ok(tx.fetch_optional(SQL, params![now]).await?.is_some())
}

/// Queues the report for one due schedule. Returns `false` if no schedule is due.
pub async fn enqueue_next_due(tx: &mut Tx, now: Timestamp) -> Result<bool, StoreError> {
    const SELECT: &str = "SELECT * FROM report_schedules WHERE due_at <= $1 LIMIT 1";
    const SELECT_FOR_UPDATE: &str =
        "SELECT * FROM report_schedules WHERE due_at <= $1 LIMIT 1 FOR UPDATE SKIP LOCKED";
    let sql = tx.for_update(SELECT, SELECT_FOR_UPDATE);
    let Some(row) = tx.fetch_optional(sql, params![now]).await? else { return Ok(false) };

    let schedule: StoredSchedule = definitions::read(&row)?;
    let organisation = row.get("organisation_id")?;
    let (period, due_at) =
        schedule.spec.next_report(row.get::<Timestamp>("due_at")? - TimeDelta::MILLISECOND);
    // After a long shutdown or with a wrong clock, most overdue periods have nothing to report.
    let is_latest = schedule.spec.next_report(due_at).1 > now;
    if is_latest || period.start <= crate::retention::now(tx).await? {
        enqueue(tx, organisation, &schedule, &period, now).await?;
    }
    schedule_next(tx, organisation, &schedule, due_at).await?;
    Ok(true)
}

/// Corrects the schedules that are due later than their next occurrence, as after a wrong clock.
pub(crate) async fn reschedule_future_reports(
    tx: &mut Tx,
    now: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "SELECT * FROM report_schedules WHERE due_at > $1";
    for row in tx.fetch_all(SQL, params![now + crate::limits::MAX_POSTPONEMENT]).await? {
        let schedule: StoredSchedule = definitions::read(&row)?;
        // The margin keeps a small step backwards from repeating the last report.
        let (_, latest_due_at) = schedule.spec.next_report(now + crate::limits::MAX_POSTPONEMENT);
        if row.get::<Timestamp>("due_at")? > latest_due_at {
            schedule_next(tx, row.get("organisation_id")?, &schedule, now).await?;
        }
    }
    Ok(())
}

/// Sets the schedule's due time to its first occurrence later than `after`.
pub async fn schedule_next(
    tx: &mut Tx,
    organisation: OrganisationId,
    schedule: &StoredSchedule,
    after: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str =
        "UPDATE report_schedules SET due_at = $3 WHERE organisation_id = $1 AND id = $2";
    let (_, due_at) = schedule.spec.next_report(after);
    tx.execute(SQL, params![organisation, schedule.id, due_at]).await.map(drop)
}

/// Queues an email to each of a schedule's recipients, replacing any earlier emails for the same
/// period.
///
/// The caller must have locked the schedule.
pub async fn enqueue(
    tx: &mut Tx,
    organisation: OrganisationId,
    schedule: &StoredSchedule,
    period: &Range<Timestamp>,
    now: Timestamp,
) -> Result<(), StoreError> {
    const DELETE: &str = "DELETE FROM report_mails WHERE organisation_id = $1 AND schedule_id = $2
        AND (next_at IS NULL OR (from_at = $3 AND until_at = $4))";
    const INSERT: &str =
        "INSERT INTO report_mails (organisation_id, schedule_id, from_at, until_at,
        id, recipient, next_at, attempts) VALUES ($1, $2, $3, $4, $5, $6, $7, 0)";

    let key_params = || params![organisation, schedule.id, period.start, period.end];
    tx.execute(DELETE, key_params()).await?;
    for recipient in &schedule.spec.to {
        let mut values = key_params();
        values.extend(params![clock::new_id::<DeliveryId>(), recipient, now]);
        tx.execute(INSERT, values).await?;
    }
    Ok(())
}

/// Claims the most overdue email. If this process exits, the email becomes due again at
/// `lease_until`.
pub async fn claim(
    tx: &mut Tx,
    now: Timestamp,
    lease_until: Timestamp,
) -> Result<Option<QueuedEmail>, StoreError> {
    const SQL: &str = "UPDATE report_mails SET next_at = $2, attempts = attempts + 1
        WHERE next_at <= $1 AND id = (SELECT id FROM report_mails WHERE next_at <= $1
            ORDER BY next_at, id LIMIT 1) RETURNING *";
    let Some(row) = tx.fetch_optional(SQL, params![now, lease_until]).await? else {
        return Ok(None);
    };
    Ok(Some(from_row!(row => QueuedEmail {
        get: organisation_id, schedule_id, id, recipient, attempts;
        .. period: row.get("from_at")?..row.get("until_at")?
    })))
}

/// Postpones a claimed email until `retry_at`, without counting a delivery attempt.
pub async fn postpone(
    tx: &mut Tx,
    email: &QueuedEmail,
    retry_at: Timestamp,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE report_mails SET next_at = $4, attempts = attempts - 1
        WHERE organisation_id = $1 AND schedule_id = $2 AND id = $3";
    tx.execute(SQL, params![email.organisation_id, email.schedule_id, email.id, retry_at])
        .await
        .map(drop)
}

/// Records the outcome of sending an email: either the send time, or the error and an optional
/// retry time.
pub async fn finish_attempt(
    tx: &mut Tx,
    email: &QueuedEmail,
    outcome: Result<Timestamp, (String, Option<Timestamp>)>,
) -> Result<(), StoreError> {
    const SQL: &str = "UPDATE report_mails SET sent_at = $4, failure = $5, next_at = $6
        WHERE organisation_id = $1 AND schedule_id = $2 AND id = $3";
    let (sent_at, failure, next_at) = match outcome {
        Ok(at) => (Some(at), None, None),
        Err((error, next_at)) => (None, Some(error), next_at),
    };
    let values =
        params![email.organisation_id, email.schedule_id, email.id, sent_at, failure, next_at];
    tx.execute(SQL, values).await.map(drop)
}

/// Returns the latest email for each of a schedule's recipients.
pub async fn latest_per_recipient(
    tx: &mut Tx,
    organisation: OrganisationId,
    schedule: &StoredSchedule,
) -> Result<Vec<ReportMail>, StoreError> {
    const SQL: &str = "SELECT * FROM report_mails WHERE organisation_id = $1 AND schedule_id = $2 ORDER BY id DESC";
    let parse_row = |row: &Row| {
        let read_time =
            |column| row.get::<Option<Timestamp>>(column).map(|at| at.map(ApiTimestamp::from));
        Ok(from_row!(row => ReportMail {
            get: recipient, failure;
            .. from: ApiTimestamp(row.get("from_at")?), to: ApiTimestamp(row.get("until_at")?),
            sent_at: read_time("sent_at")?, next_at: read_time("next_at")?
        }))
    };

    let rows = tx.fetch_all(SQL, params![organisation, schedule.id]).await?;
    let emails = rows.iter().map(parse_row).collect::<Result<Vec<_>, StoreError>>()?;
    let latest_email_for =
        |recipient: &String| emails.iter().find(|email| email.recipient == *recipient).cloned();
    Ok(schedule.spec.to.iter().filter_map(latest_email_for).collect())
}
