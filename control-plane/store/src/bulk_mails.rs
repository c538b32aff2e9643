//! Rate limits subscriber and report emails, so that they cannot exhaust the sending quota needed
//! for alerts.

use super::{StoreError, Tx};
use crate::params;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};

const MINUTE_MS: TimeDelta = TimeDelta::from_mins(1);
const DAY_MS: TimeDelta = TimeDelta::from_days(1);

/// Maximum number of emails as `(per minute, per 24 hours)`, or `None` for no limit.
pub type Budget = Option<(u32, u32)>;

/// Returns the number of emails that may be sent now.
pub async fn left(tx: &mut Tx, budget: Budget, now: Timestamp) -> Result<i64, StoreError> {
    const SQL: &str = "SELECT CAST(COALESCE(SUM(mails), 0) AS BIGINT) AS in_day,
            CAST(COALESCE(SUM(CASE WHEN sent_at > $3 THEN mails END), 0) AS BIGINT) AS in_minute
        FROM bulk_mails WHERE organisation_id = $1 AND sent_at > $2";

    let Some((per_minute, per_day)) = budget else { return Ok(i64::MAX) };
    let Some(row) = tx
        .fetch_optional(SQL, params![OrganisationId::nil(), now - DAY_MS, now - MINUTE_MS])
        .await?
    else {
        return Ok(i64::from(per_minute.min(per_day)));
    };

    let (in_minute, in_day) = (row.get::<i64>("in_minute")?, row.get::<i64>("in_day")?);
    Ok((i64::from(per_minute) - in_minute).min(i64::from(per_day) - in_day).max(0))
}

/// Deducts emails that are about to be sent from the budget.
pub async fn spend(
    tx: &mut Tx,
    budget: Budget,
    mails: usize,
    now: Timestamp,
) -> Result<(), StoreError> {
    const OLD: &str = "DELETE FROM bulk_mails WHERE organisation_id = $1 AND sent_at <= $2";
    const NEW: &str = "INSERT INTO bulk_mails (organisation_id, sent_at, mails) VALUES ($1, $2, $3)
        ON CONFLICT (organisation_id, sent_at) DO UPDATE SET mails = bulk_mails.mails + excluded.mails";

    if budget.is_none() || mails == 0 {
        return Ok(());
    }

    tx.execute(OLD, params![OrganisationId::nil(), now - DAY_MS]).await?;
    tx.execute(NEW, params![OrganisationId::nil(), now, mails as i64]).await.map(drop)
}
