//! Rate limits subscriber and report emails, so that they cannot exhaust the sending quota needed
//! for alerts.

use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};

const MINUTE: TimeDelta = TimeDelta::from_mins(1);
const DAY: TimeDelta = TimeDelta::from_days(1);

/// Maximum number of emails as `(per minute, per 24 hours)`, or `None` for no limit.
pub type EmailBudget = Option<(u32, u32)>;

/// Returns the number of emails that may be sent now.
pub async fn remaining_budget(
    tx: &mut Tx,
    budget: EmailBudget,
    now: Timestamp,
) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT CAST(COALESCE(SUM(mails), 0) AS BIGINT) AS in_day,
            CAST(COALESCE(SUM(CASE WHEN sent_at > $3 THEN mails END), 0) AS BIGINT) AS in_minute
        FROM bulk_mails WHERE organisation_id = $1 AND sent_at > $2";

    let Some((per_minute, per_day)) = budget else { return Ok(i64::MAX) };
    let Some(row) =
        tx.fetch_optional(SQL, params![OrganisationId::nil(), now - DAY, now - MINUTE]).await?
    else {
        return Ok(i64::from(per_minute.min(per_day)));
    };

    let sent_last_minute = row.get::<i64>("in_minute")?;
    let sent_last_day = row.get::<i64>("in_day")?;
    Ok((i64::from(per_minute) - sent_last_minute).min(i64::from(per_day) - sent_last_day).max(0))
}

/// Deducts emails that are about to be sent from the budget.
pub async fn consume_budget(
    tx: &mut Tx,
    budget: EmailBudget,
    email_count: usize,
    now: Timestamp,
) -> Result<(), StoreError> {
    const DELETE_EXPIRED: &str =
        "DELETE FROM bulk_mails WHERE organisation_id = $1 AND sent_at <= $2";
    const UPSERT: &str = "INSERT INTO bulk_mails (organisation_id, sent_at, mails) VALUES ($1, $2, $3)
        ON CONFLICT (organisation_id, sent_at) DO UPDATE SET mails = bulk_mails.mails + excluded.mails";

    if budget.is_none() || email_count == 0 {
        return Ok(());
    }

    tx.execute(DELETE_EXPIRED, params![OrganisationId::nil(), now - DAY]).await?;
    tx.execute(UPSERT, params![OrganisationId::nil(), now, email_count as i64]).await.map(drop)
}
