//! Emails scheduled reports. After downtime, a report is sent for each missed period.

use crate::limits::{MAX_REPORT_ATTACHMENT_BYTES, REPORT_EMAIL_TIMEOUT};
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
use std::ops::Range;
use tracing::warn;

/// Maximum time that a report waits for the results of its period to be complete.
const MAX_HISTORY_WAIT: TimeDelta = TimeDelta::from_hours(1);
/// How often a waiting report checks whether it can be sent.
const WAIT_POLL_INTERVAL: TimeDelta = TimeDelta::from_secs(10);

/// The most recently rendered report, keyed by schedule ID, revision and period so that it can be
/// reused for the next recipient.
type CachedReport = Option<((ReportScheduleId, i64, Range<Timestamp>), ReportEmail)>;

/// Queues the reports that are due, and makes one delivery attempt for each due email.
pub async fn run_once(shared: &Shared) -> Result<(), StoreError> {
    let started_at = shared.store.now().await?;
    let mut cache = None;
    if !report_mails::any_due(&mut shared.store.read().await?, started_at).await? {
        return Ok(());
    }

    loop {
        let mut tx = shared.store.begin().await?;
        report_mails::enqueue_next_due(&mut tx, started_at).await?;
        let now = tx.now().await?;
        let claim_until = now + 2 * TimeDelta::from_std(REPORT_EMAIL_TIMEOUT);
        let email = report_mails::claim(&mut tx, started_at, claim_until).await?;
        let Some(email) = email else { return tx.commit().await };

        // Skip an email that must wait, because other organisations may have their own budgets.
        let organisation = email.organisation_id;
        let mail = &shared.settings().mail;
        let budget = bulk_mails::load_budget(&mut tx, &shared.keys, mail, organisation).await?;
        let may_wait = started_at - email.queued_at() < MAX_HISTORY_WAIT;
        if bulk_mails::remaining_budget(&mut tx, budget, now).await? == 0
            || (may_wait && record::is_incomplete(&mut tx, organisation, email.period.end).await?)
        {
            report_mails::postpone(&mut tx, &email, started_at + WAIT_POLL_INTERVAL).await?;
            tx.commit().await?;
            continue;
        }
        bulk_mails::consume_budget(&mut tx, budget, 1, now).await?;
        tx.commit().await?;

        let result =
            tokio::time::timeout(REPORT_EMAIL_TIMEOUT, send_report(shared, &email, &mut cache))
                .await;
        let mut tx = shared.store.begin().await?;
        let now = tx.now().await?;
        let retry = |reason: String| Err((reason, retry_at(email.attempts, now)));
        let outcome = match result {
            Ok(Ok(AttemptResult::Accepted)) => Ok(now),
            Ok(Ok(
                AttemptResult::Rejected { error: why }
                | AttemptResult::Undeliverable { error: why }
                | AttemptResult::Gone { error: why },
            )) => Err((why, None)),
            Ok(Ok(
                AttemptResult::Failed { error: why, .. } | AttemptResult::Unknown { error: why },
            )) => retry(why),
            Ok(Err(error)) => retry(error.to_string()),
            Err(_) => retry("timed out waiting for the SMTP server".to_owned()),
        };

        if let Err((reason, _)) = &outcome {
            warn!(schedule = %email.schedule_id, why = reason, "failed to email a report");
        }
        report_mails::finish_attempt(&mut tx, &email, outcome).await?;
        tx.commit().await?;
    }
}

async fn send_report(
    shared: &Shared,
    email: &QueuedEmail,
    cache: &mut CachedReport,
) -> anyhow::Result<AttemptResult> {
    let organisation = email.organisation_id;
    let schedule = ScheduleSpec::TABLE
        .get(&mut shared.store.read().await?, organisation, email.schedule_id)
        .await?;
    let Some(schedule) = schedule.filter(|schedule| schedule.spec.to.contains(&email.recipient))
    else {
        return Ok(AttemptResult::Gone { error: "the recipient was removed".to_owned() });
    };

    let key = (schedule.id, schedule.revision, email.period.clone());
    let report = match cache.take().filter(|(cached_key, _)| *cached_key == key) {
        Some((_, report)) => report,
        None => {
            let mut tx = shared.store.read().await?;
            if let Some(reason) = reports::describe_empty_selection(
                &mut tx,
                organisation,
                &schedule.spec,
                &email.period,
            )
            .await?
            {
                return Ok(AttemptResult::Rejected { error: reason.to_owned() });
            }
            drop(tx);
            let request = ReportRequest::from_schedule(schedule.spec, email.period.clone());
            ReportEmail::new(&reports::build(&shared.store, organisation, &request).await?)
        }
    };

    if report.attachment_bytes() > MAX_REPORT_ATTACHMENT_BYTES {
        let reason = "the report is too large to email; select fewer monitors".to_owned();
        return Ok(AttemptResult::Rejected { error: reason });
    }
    cache.insert((key, report)).1.send(shared, email).await
}
