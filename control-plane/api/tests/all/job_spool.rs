//! Tests that heartbeat pings are spooled rather than blocked while a bulk request holds SQLite's
//! write lock.

use super::heartbeats::{create_heartbeat_monitor, send_ping};
use hyperverge_control_base::clock;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_control_scheduler::{job_reports, liveness};
use hyperverge_control_store::{BulkWrites, params};
use hyperverge_test_fixtures::app::TestApp;
use serde_json::Value;
use std::sync::Arc;

struct HeartbeatFixture {
    app: TestApp,
    bulk_writes: Arc<BulkWrites>,
    owner_token: String,
    monitor_path: String,
    ping_path: String,
}

impl HeartbeatFixture {
    async fn new() -> Self {
        let bulk_writes = Arc::new(BulkWrites::default());
        let app = TestApp::new().await.with_bulk_writes(bulk_writes.clone());
        let (_, owner_token) = app.create_organisation().await;
        let (monitor_path, ping_path) = create_heartbeat_monitor(&app, &owner_token).await;
        Self { app, bulk_writes, owner_token, monitor_path, ping_path }
    }

    async fn ping(&self, suffix: &str) -> u16 {
        send_ping(&self.app, &format!("{}/{suffix}", self.ping_path), "").await
    }

    async fn get_json(&self, path: &str) -> Value {
        self.app.get(path, &self.owner_token).await.assert_status(200).json()
    }

    /// Returns the kind of each stored ping, newest first.
    async fn ping_kinds(&self) -> Vec<Value> {
        let job = self.get_json(&format!("{}/heartbeat", self.monitor_path)).await;
        job["reports"].as_array().unwrap().iter().map(|entry| entry["kind"].clone()).collect()
    }

    async fn verdict(&self) -> Value {
        self.get_json(&self.monitor_path).await["state"]["verdict"].clone()
    }

    /// Spools a ping for each suffix, and then moves them and the stored pings into the past.
    async fn spool_backdated(
        &self,
        suffixes: &[&str],
        spooled_age: TimeDelta,
        stored_age: TimeDelta,
    ) {
        let store = &self.app.shared.store;
        let (_bulk_permit, mut tx) = self.bulk_writes.begin(store).await.unwrap();
        for suffix in suffixes {
            assert_eq!(self.ping(suffix).await, 200);
        }

        let spool = store.job_spool().unwrap();
        for mut spooled_ping in spool.read_oldest().await.unwrap() {
            spooled_ping.report.at -= spooled_age;
            assert!(spool.add(spooled_ping).await.unwrap());
        }
        for sql in [
            "UPDATE heartbeats SET ended_at = ended_at - $1, watched_since = watched_since - $1,
                look_at = look_at - $1",
            "UPDATE monitor_states SET since = since - $1",
            "UPDATE verdicts SET since = since - $1",
            "UPDATE incidents SET started_at = started_at - $1, opened_at = opened_at - $1",
        ] {
            tx.execute(sql, params![stored_age]).await.unwrap();
        }
        tx.commit().await.unwrap();
    }

    async fn check_deadlines(&self) {
        let mut cursor = liveness::Cursor::default();
        liveness::run_once(&self.app.shared, clock::new_id(), &mut cursor).await.unwrap();
    }

    async fn drain_spool(&self) {
        while job_reports::run_once(&self.app.shared).await.unwrap() {}
    }
}

#[tokio::test]
async fn pings_during_bulk_write_are_accepted_in_order() {
    let fixture = HeartbeatFixture::new().await;
    let writer = fixture.bulk_writes.begin(&fixture.app.shared.store).await.unwrap();
    assert_eq!((fixture.ping("start").await, fixture.ping("0").await), (200, 200));
    drop(writer);
    assert_eq!(fixture.ping("fail").await, 200);

    fixture.drain_spool().await;
    assert_eq!(fixture.ping_kinds().await, ["failure", "success", "start"]);
    assert_eq!(fixture.verdict().await, "down");
    assert_eq!(fixture.ping("0").await, 200);
    assert_eq!(fixture.verdict().await, "up");
}

#[tokio::test]
async fn on_time_ping_that_is_processed_late_opens_no_incident() {
    let fixture = HeartbeatFixture::new().await;
    assert_eq!(fixture.ping("0").await, 200);
    let (_bulk_permit, mut tx) =
        fixture.bulk_writes.begin(&fixture.app.shared.store).await.unwrap();
    assert_eq!(fixture.ping("0").await, 200);

    // Simulate a bulk request that lasted 50 minutes and started 50 minutes after the previous
    // ping.
    let spool = fixture.app.shared.store.job_spool().unwrap();
    let mut spooled_ping = spool.read_oldest().await.unwrap().remove(0);
    spooled_ping.report.at -= TimeDelta::from_mins(50);
    assert!(spool.add(spooled_ping).await.unwrap());
    for sql in [
        "UPDATE heartbeats SET ended_at = ended_at - 6000000, watched_since = watched_since - 6000000",
        "DELETE FROM presence",
        "INSERT INTO presence (role, run, since, heard_at)
            SELECT 'api', monitor_id, 0, ended_at + 9000000 FROM heartbeats",
    ] {
        tx.execute(sql, params![]).await.unwrap();
    }
    tx.commit().await.unwrap();

    fixture.drain_spool().await;
    assert_eq!(fixture.verdict().await, "up");
    assert_eq!(fixture.get_json("/api/v1/incidents").await["items"], Value::Array(Vec::new()));
}

#[tokio::test]
async fn deadline_that_passes_while_pings_are_spooled_opens_no_incident() {
    let fixture = HeartbeatFixture::new().await;
    assert_eq!(fixture.ping("0").await, 200);
    // The pings arrived after 60 minutes, and the deadline passed five minutes later.
    fixture
        .spool_backdated(&["log", "0"], TimeDelta::from_mins(10), TimeDelta::from_mins(70))
        .await;

    fixture.check_deadlines().await;
    assert_eq!(fixture.verdict().await, "up");
    fixture.drain_spool().await;
    assert_eq!(fixture.verdict().await, "up");
    assert_eq!(fixture.get_json("/api/v1/incidents").await["items"], Value::Array(Vec::new()));
}

#[tokio::test]
async fn late_spooled_ping_ends_outage_at_its_arrival() {
    let fixture = HeartbeatFixture::new().await;
    assert_eq!(fixture.ping("0").await, 200);
    // The ping arrived five minutes after the deadline, and has been waiting for ten minutes.
    fixture.spool_backdated(&["0"], TimeDelta::from_mins(10), TimeDelta::from_mins(80)).await;

    fixture.check_deadlines().await;
    assert_eq!(fixture.verdict().await, "down");
    fixture.drain_spool().await;

    let mut tx = fixture.app.shared.store.read().await.unwrap();
    let sql = "SELECT i.recovered_at, s.since, h.ended_at FROM incidents i, monitor_states s, heartbeats h";
    let row = tx.fetch_optional(sql, params![]).await.unwrap().unwrap();
    let time = |column| row.get::<Timestamp>(column).unwrap();
    assert_eq!([time("recovered_at"), time("since")], [time("ended_at"); 2]);
}

#[tokio::test]
async fn crash_after_commit_does_not_duplicate_pings() {
    let fixture = HeartbeatFixture::new().await;
    let writer = fixture.bulk_writes.begin(&fixture.app.shared.store).await.unwrap();
    assert_eq!(fixture.ping("fail").await, 200);
    drop(writer);
    let spool = fixture.app.shared.store.job_spool().unwrap();
    let leftover_entry = spool.read_oldest().await.unwrap().remove(0);
    fixture.drain_spool().await;

    assert!(spool.add(leftover_entry).await.unwrap());
    fixture.drain_spool().await;
    assert_eq!(fixture.ping_kinds().await, ["failure"]);
}

#[tokio::test]
async fn queued_ping_limit_applies_per_monitor() {
    let fixture = HeartbeatFixture::new().await;
    let (_, other_token) = fixture.app.create_organisation().await;
    let (_, other_ping) = create_heartbeat_monitor(&fixture.app, &other_token).await;
    let _writer = fixture.bulk_writes.begin(&fixture.app.shared.store).await.unwrap();
    for _ in 0..100 {
        assert_eq!(fixture.ping("log").await, 200);
    }
    assert_eq!(fixture.ping("log").await, 503);
    assert_eq!(send_ping(&fixture.app, &other_ping, "").await, 200);
}
