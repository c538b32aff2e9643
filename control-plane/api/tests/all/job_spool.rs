//! Tests that heartbeat pings are spooled rather than blocked while a bulk request holds SQLite's
//! write lock.

use super::heartbeats::{report, with_job};
use hyperverge_control_core::time::TimeDelta;
use hyperverge_control_scheduler::job_reports;
use hyperverge_control_store::{BulkWrites, params};
use hyperverge_test_fixtures::app::App;
use serde_json::Value;
use std::sync::Arc;

struct Job {
    app: App,
    bulk_writes: Arc<BulkWrites>,
    owner: String,
    monitor: String,
    ping: String,
}

impl Job {
    async fn new() -> Self {
        let bulk_writes = Arc::new(BulkWrites::default());
        let app = App::new().await.with_bulk_writes(bulk_writes.clone());
        let (_, owner) = app.organisation().await;
        let (monitor, ping) = with_job(&app, &owner).await;
        Self { app, bulk_writes, owner, monitor, ping }
    }

    async fn report(&self, ending: &str) -> u16 {
        report(&self.app, &format!("{}/{ending}", self.ping), "").await
    }

    async fn read(&self, path: &str) -> Value {
        self.app.get(path, &self.owner).await.expect(200).json()
    }

    /// Returns the kind of each stored ping, newest first.
    async fn kinds(&self) -> Vec<Value> {
        let job = self.read(&format!("{}/heartbeat", self.monitor)).await;
        job["reports"].as_array().unwrap().iter().map(|one| one["kind"].clone()).collect()
    }

    async fn verdict(&self) -> Value {
        self.read(&self.monitor).await["state"]["verdict"].clone()
    }

    async fn drain(&self) {
        while job_reports::run_once(&self.app.shared).await.unwrap() {}
    }
}

#[tokio::test]
async fn reports_during_bulk_write_are_accepted_and_keep_their_order() {
    let job = Job::new().await;
    let writer = job.bulk_writes.begin(&job.app.shared.store).await.unwrap();
    assert_eq!((job.report("start").await, job.report("0").await), (200, 200));
    drop(writer);
    assert_eq!(job.report("fail").await, 200);

    job.drain().await;
    assert_eq!(job.kinds().await, ["failure", "success", "start"]);
    assert_eq!(job.verdict().await, "down");
    assert_eq!(job.report("0").await, 200);
    assert_eq!(job.verdict().await, "up");
}

#[tokio::test]
async fn report_that_came_in_time_opens_no_incident_after_its_wait() {
    let job = Job::new().await;
    assert_eq!(job.report("0").await, 200);
    let (_bulk, mut tx) = job.bulk_writes.begin(&job.app.shared.store).await.unwrap();
    assert_eq!(job.report("0").await, 200);

    // Simulate a bulk request that lasted 50 minutes and started 50 minutes after the previous
    // ping.
    let spool = job.app.shared.store.job_spool().unwrap();
    let mut waiting = spool.read_oldest().await.unwrap().remove(0);
    waiting.report.at -= TimeDelta::from_mins(50);
    assert!(spool.add(waiting).await.unwrap());
    for sql in [
        "UPDATE heartbeats SET ended_at = ended_at - 6000000, watched_since = watched_since - 6000000",
        "DELETE FROM presence",
        "INSERT INTO presence (role, run, since, heard_at)
            SELECT 'api', monitor_id, 0, ended_at + 9000000 FROM heartbeats",
    ] {
        tx.execute(sql, params![]).await.unwrap();
    }
    tx.commit().await.unwrap();

    job.drain().await;
    assert_eq!(job.verdict().await, "up");
    assert_eq!(job.read("/api/v1/incidents").await["items"], Value::Array(Vec::new()));
}

#[tokio::test]
async fn crash_after_commit_stores_no_report_twice() {
    let job = Job::new().await;
    let writer = job.bulk_writes.begin(&job.app.shared.store).await.unwrap();
    assert_eq!(job.report("fail").await, 200);
    drop(writer);
    let spool = job.app.shared.store.job_spool().unwrap();
    let left_behind = spool.read_oldest().await.unwrap().remove(0);
    job.drain().await;

    assert!(spool.add(left_behind).await.unwrap());
    job.drain().await;
    assert_eq!(job.kinds().await, ["failure"]);
}

#[tokio::test]
async fn flood_of_one_job_is_refused_and_other_jobs_are_not() {
    let job = Job::new().await;
    let (_, neighbour) = job.app.organisation().await;
    let (_, other_ping) = with_job(&job.app, &neighbour).await;
    let _writer = job.bulk_writes.begin(&job.app.shared.store).await.unwrap();
    for _ in 0..100 {
        assert_eq!(job.report("log").await, 200);
    }
    assert_eq!(job.report("log").await, 503);
    assert_eq!(report(&job.app, &other_ping, "").await, 200);
}
