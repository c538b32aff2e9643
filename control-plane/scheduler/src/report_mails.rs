//! Emails scheduled reports. After downtime, a report is sent for each missed period.

use crate::limits::{REPORT_MAIL, REPORT_MAIL_BYTES};
use hyperverge_control_core::ids::ReportScheduleId;
use hyperverge_control_core::notification::AttemptResult;
use hyperverge_control_core::report::{ScheduleSpec, retry_at};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_services::notify::ReportEmail;
use hyperverge_control_services::reports::{self, ReportRequest};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::definitions::Spec;
use hyperverge_control_store::report_mails::{self, QueuedEmail};
use hyperverge_control_store::{StoreError, bulk_mails, record};
use hyperverge_logging::warn;
use std::ops::Range;

/// Maximum time that a report waits for the results of its period to be complete.
const RECORD_WAIT_MS: TimeDelta = TimeDelta::from_hours(1);
/// How often a waiting report checks whether its results are complete.
const RECORD_LOOK_MS: TimeDelta = TimeDelta::from_secs(10);

/// The most recently rendered report, keyed by schedule ID, revision and period so that it can be
/// reused for the next recipient.
type LastLetter = Option<((ReportScheduleId, i64, Range<Timestamp>), ReportEmail)>;

/// Queues the reports that are due, and makes one delivery attempt for each due email.
pub async fn round(shared: &Shared) -> Result<(), StoreError> {
    let (began, mut last) = (shared.store.now().await?, None);
    if !report_mails::any_due(&mut shared.store.read().await?, began).await? {
        return Ok(());
    }

    loop {
        let mut tx = shared.store.begin().await?;
        report_mails::enqueue_next_due(&mut tx, began).await?;
        let (budget, now) = (shared.settings().mail.bulk_budget(), tx.now().await?);
        if bulk_mails::remaining_budget(&mut tx, budget, now).await? == 0 {
            return tx.commit().await;
        }

        let until = now + 2 * TimeDelta::from_std( REPORT_MAIL);
        let mail = report_mails::claim(&mut tx, began, until).await?;
        let Some(mail) = mail else { return tx.commit().await };
        let may_wait = began - mail.queued_at() < RECORD_WAIT_MS;
        if may_wait && record::is_incomplete(&mut tx, mail.organisation_id, mail.period.end).await?
        {
            report_mails::postpone(&mut tx, &mail, began + RECORD_LOOK_MS).await?;
            tx.commit().await?;
            continue;
        }
        bulk_mails::consume_budget(&mut tx, budget, 1, now).await?;
        tx.commit().await?;

        let result = tokio::time::timeout(REPORT_MAIL, attempt(shared, &mail, &mut last)).await;
        let mut tx = shared.store.begin().await?;
        let now = tx.now().await?;
        let retry = |why: String| Err((why, retry_at(mail.attempts, now)));
        let sent = match result {
            Ok(Ok(AttemptResult::Accepted)) => Ok(now),
            Ok(Ok(
                AttemptResult::Rejected { error: why }
                | AttemptResult::Undeliverable { error: why }
                | AttemptResult::Gone { error: why },
            )) => Err((why, None)),
            Ok(Ok(AttemptResult::Failed { error: why, .. } | AttemptResult::Unknown { error: why })) => {
                retry(why)
            }
            Ok(Err(error)) => retry(error.to_string()),
            Err(_) => retry("the mail server did not answer in time".to_owned()),
        };

        if let Err((reason, _)) = &sent { warn!(schedule = %mail.schedule_id, why = reason, "a report was not mailed"); }
        report_mails::finish_attempt(&mut tx, &mail, sent).await?;
        tx.commit().await?;
    }
}

async fn attempt(
    shared: &Shared,
    mail: &QueuedEmail,
    last: &mut LastLetter,
) -> anyhow::Result<AttemptResult> {
    let organisation = mail.organisation_id;
    let schedule = ScheduleSpec::TABLE
        .get(&mut shared.store.read().await?, organisation, mail.schedule_id)
        .await?;
    let Some(schedule) = schedule.filter(|it| it.spec.to.contains(&mail.recipient)) else {
        return Ok(AttemptResult::Gone { error: "the recipient was removed".to_owned() });
    };

    let key = (schedule.id, schedule.revision, mail.period.clone());
    let letter = match last.take().filter(|(known, _)| *known == key) {
        Some((_, letter)) => letter,
        None => {
            let request = ReportRequest::from_schedule(schedule.spec, mail.period.clone());
            ReportEmail::new(&reports::build(&shared.store, organisation, &request).await?)
        }
    };

    if letter.attachment_bytes() > REPORT_MAIL_BYTES {
        let why = "the report is too large for a mail; select fewer monitors".to_owned();
        return Ok(AttemptResult::Rejected { error: why });
    }
    last.insert((key, letter)).1.send(shared, mail).await
}
