//! Generates the history of a heartbeat monitor whose job has always succeeded.

use super::subject::{ensure_labelled, interval};
use anyhow::{Context, Result, bail, ensure};
use hyperverge_control_base::clock;
use hyperverge_control_core::correlation::Verdict;
use hyperverge_control_core::heartbeat::PingKind;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_store::heartbeats::{self, JobReport};
use hyperverge_control_store::{Store, Tx, generated, history, monitors, states, uptime};
use hyperverge_protocol::monitor::Kind;

/// Number of recent pings to generate. Uptime comes from verdicts, so older pings aren't needed.
const PING_COUNT: i64 = 10;
const PING_LOG: &str = "Job completed (generated).\n";

/// A heartbeat monitor for which history will be generated.
pub(super) struct PlannedHeartbeat {
    organisation_id: OrganisationId,
    monitor_id: MonitorId,
    revision: i64,
    interval: TimeDelta,
}

impl PlannedHeartbeat {
    /// Looks up and validates the monitor called `name`.
    pub(super) async fn load(
        tx: &mut Tx,
        organisation_id: OrganisationId,
        name: &str,
    ) -> Result<Self> {
        let monitor = monitors::find_by_name(tx, organisation_id, name).await?;
        let monitor_id = monitor.context("not found")?.id;
        let now = tx.now().await?;
        let revisions = history::load_revisions(tx, organisation_id, monitor_id, now).await?;
        let [revision] = revisions.as_slice() else { bail!("must not have been edited") };

        let spec = &revision.spec;
        ensure_labelled(spec)?;
        ensure!(
            spec.kind == Kind::Heartbeat && spec.enabled,
            "must be an enabled heartbeat monitor"
        );
        Ok(Self {
            organisation_id,
            monitor_id,
            revision: revision.number,
            interval: interval(spec),
        })
    }

    /// Stores the history from `start` until now.
    pub(super) async fn write(self, store: &Store, start: Timestamp) -> Result<()> {
        let Self { organisation_id, monitor_id, revision, interval } = self;
        let mut tx = store.begin().await?;
        states::lock_only(&mut tx, organisation_id, vec![monitor_id]).await?;
        let now = tx.now().await?;
        generated::backdate_revision(&mut tx, organisation_id, monitor_id, revision, start).await?;

        let mut jobs = heartbeats::load_states(&mut tx, organisation_id, vec![monitor_id]).await?;
        let mut job = jobs.remove(&monitor_id).context("the heartbeat monitor was deleted")?;
        job.watched_since = start;
        let ping_times = (1..=PING_COUNT).rev().map(|runs_ago| now - interval * runs_ago);
        for at in ping_times.filter(|at| *at >= start) {
            let ping = JobReport {
                id: clock::new_id(),
                at,
                kind: PingKind::Success,
                exit_code: None,
                log: PING_LOG.to_owned(),
            };
            job.ended_at = Some(at);
            heartbeats::insert_report(&mut tx, (organisation_id, monitor_id), &ping, &job).await?;
        }

        let span = history::MonitorSpan { organisation_id, monitor_id, from: start, until: now };
        uptime::replace(&mut tx, organisation_id, &[(span, &[(start, Some(Verdict::Up))])]).await?;
        Ok(tx.commit().await?)
    }
}
