//! Tests that compacting older checks doesn't change query results.

use hyperverge_control_base::clock;
use hyperverge_control_core::ids::{MonitorId, RegionId};
use hyperverge_control_core::series::DaySegment;
use hyperverge_control_core::time::{Micros, TimeDelta, TimestampMicros};
use hyperverge_control_scheduler::compaction::{self, Progress};
use hyperverge_control_store::results::{
    self, Direction, Filter, NewResult, Origin, OutcomeSet, StoredResult,
};
use hyperverge_control_store::segments::{self, PackedDay};
use hyperverge_control_store::{Tx, charts, params, series};
use hyperverge_protocol::wire::Outcome;
use hyperverge_test_fixtures::fixture::Fixture;
use hyperverge_test_servers::back_ends::on_both_databases;
use std::sync::Mutex;
use uuid::Uuid;

const HOUR: Micros = Micros::from_micros(3_600_000_000);
const DAY: Micros = HOUR.saturating_mul(24);

/// A fixture with a monitor that has been checked every minute up to the current time.
struct CompactionFixture {
    fixture: Fixture,
    monitor: MonitorId,
    region: RegionId,
    now: TimestampMicros,
}

impl CompactionFixture {
    async fn new(store: hyperverge_control_store::Store, hours: i64) -> Self {
        let fixture = Fixture::new(store).await;
        let mut tx = fixture.shared.store.begin().await.unwrap();
        let now = tx.now().await.unwrap().floor(TimeDelta::from_mins(1)).to_micros();
        let region = tx.fetch_all("SELECT region_id FROM agents", params![]).await.unwrap();
        let region = region[0].get("region_id").unwrap();
        tx.commit().await.unwrap();
        let env = Self { fixture, monitor: clock::new_id(), region, now };
        let slots: Vec<i64> = (0..hours * 60).rev().collect();
        env.insert_checks(&slots).await;
        env
    }

    /// Stores a check for each offset in `minutes_ago`, and returns how many were new.
    async fn insert_checks(&self, minutes_ago: &[i64]) -> u64 {
        let rows: Vec<NewResult> = minutes_ago.iter().map(|ago| self.make_check(*ago)).collect();
        let mut tx = self.fixture.shared.store.begin().await.unwrap();
        let origin = Origin {
            organisation_id: self.fixture.organisation,
            region_id: self.region,
            agent_id: self.fixture.agent.clone(),
            undated: false,
            received_at: tx.now().await.unwrap(),
            complete_through: None,
        };
        let stored_count = results::insert(&mut tx, &origin, &rows).await.unwrap();
        tx.commit().await.unwrap();
        stored_count
    }

    fn make_check(&self, minutes_ago: i64) -> NewResult {
        let due = self.now - TimeDelta::from_mins(minutes_ago).to_micros();
        let is_failure = minutes_ago % 50 == 7;
        NewResult {
            monitor_id: self.monitor,
            revision: 1,
            slot: due.div_euclid(Micros::from_secs(60)),
            due,
            started: due + Micros::from_micros(3_000),
            ended: due + Micros::from_micros(53_000),
            outcome: if is_failure { 3 } else { 1 },
            reason: is_failure.then(|| "timeout_connect".to_owned()),
            ..NewResult::default()
        }
    }

    async fn compact(&self) {
        let mut tx = self.fixture.shared.store.begin().await.unwrap();
        tx.execute("UPDATE leases SET held_until = 0", params![]).await.unwrap();
        // Make the series due for compaction immediately.
        tx.execute("UPDATE series SET compacted_at = 0", params![]).await.unwrap();
        tx.commit().await.unwrap();
        let process_id = clock::new_id();
        let progress = Mutex::new(Progress::default());
        while compaction::run_once(&self.fixture.shared, process_id, &progress).await.unwrap() {}
    }

    /// Returns all of the monitor's results, fetched page by page.
    async fn list_results(&self) -> Vec<StoredResult> {
        let mut tx = self.fixture.shared.store.read().await.unwrap();
        let mut all_results = Vec::new();
        let mut cursor = None;
        loop {
            let organisation = self.fixture.organisation;
            let monitor = self.monitor;
            let page =
                results::list_page(&mut tx, organisation, monitor, None, cursor, 97).await.unwrap();
            let Some(last) = page.last() else { return all_results };
            cursor = Some(last.position);
            all_results.extend(page);
        }
    }

    /// Searches for failed checks and returns each page of results.
    async fn failure_pages(&self, limit: usize) -> Vec<Vec<StoredResult>> {
        let mut tx = self.fixture.shared.store.read().await.unwrap();
        let organisation = self.fixture.organisation;
        let outcomes = OutcomeSet::new([Outcome::Fail]);
        let mut pages = Vec::new();
        let mut cursor = None;
        loop {
            let filter = Filter {
                region: None,
                outcomes,
                due_range: TimestampMicros::MIN..=TimestampMicros::MAX,
            };
            let query = results::search(&mut tx, organisation, self.monitor, filter, cursor, limit);
            let page = query.await.unwrap();
            pages.push(page.results);
            assert!(pages.len() < 100, "the search does not end");
            cursor = page.next_cursor;
            if cursor.is_none() {
                return pages;
            }
        }
    }

    async fn row_count(&self, table: &str) -> i64 {
        let sql = match table {
            "checks" => "SELECT COUNT(*) AS n FROM checks",
            "segments" => "SELECT COUNT(*) AS n FROM segments",
            _ => "SELECT COUNT(*) AS n FROM results",
        };
        let mut tx = self.fixture.shared.store.read().await.unwrap();
        tx.fetch_optional(sql, params![]).await.unwrap().unwrap().get("n").unwrap()
    }
}

fn summarise(results: &[StoredResult]) -> Vec<(TimestampMicros, i64, Option<&str>)> {
    results.iter().map(|result| (result.due_at, result.outcome, result.reason.as_deref())).collect()
}

#[tokio::test]
async fn search_finds_failures_in_compacted_and_uncompacted_results() {
    on_both_databases(async |store| {
        let env = CompactionFixture::new(store, 3).await;
        // Store a failure, followed by one success per day for 250 days.
        let days: Vec<i64> = (1..=250).map(|day| day * 1_440).chain([250 * 1_440 + 7]).collect();
        env.insert_checks(&days).await;
        let mut expected = env.list_results().await;
        expected.retain(|result| result.reason.is_some());
        assert_eq!(summarise(&env.failure_pages(3).await.concat()), summarise(&expected));

        let mut tx = env.fixture.shared.store.begin().await.unwrap();
        let organisation = env.fixture.organisation;
        let monitor = env.monitor;
        let series = series::list_for_monitor(&mut tx, organisation, monitor, None).await.unwrap();
        let old_range = TimestampMicros::MIN..=env.now - DAY;
        let checks = results::load_range(
            &mut tx,
            &series[0],
            old_range.clone(),
            Direction::OldestFirst,
            999,
        );
        for checks in checks
            .await
            .unwrap()
            .chunk_by(|a, b| a.sort_key().0.div_euclid(DAY) == b.sort_key().0.div_euclid(DAY))
        {
            let mut day = DaySegment::default();
            day.add(checks.to_vec());
            let packed = PackedDay::new(checks[0].sort_key().0.div_euclid(DAY), &day);
            segments::upsert(&mut tx, series[0].id, packed).await.unwrap();
        }
        tx.execute("DELETE FROM checks WHERE due_us <= $1", params![*old_range.end()])
            .await
            .unwrap();
        tx.commit().await.unwrap();

        let pages = env.failure_pages(3).await;
        assert_eq!(summarise(&pages.concat()), summarise(&expected));
        assert!(pages[..pages.len() - 1].iter().any(Vec::is_empty), "a page has limited work");
    })
    .await;
}

#[tokio::test]
async fn compaction_preserves_query_results() {
    on_both_databases(async |store| {
        let env = CompactionFixture::new(store, 50).await;
        let results_before = env.list_results().await;
        assert_eq!(results_before.len(), 3_000);

        env.compact().await;
        assert!(env.row_count("checks").await <= 62, "only the last hour is left as rows");
        assert!(env.row_count("segments").await >= 2);
        let results_after = env.list_results().await;
        assert_eq!(summarise(&results_after), summarise(&results_before));

        let mut tx = env.fixture.shared.store.read().await.unwrap();
        let organisation = env.fixture.organisation;
        let monitor = env.monitor;
        let range = env.now - 30 * HOUR..=env.now;
        assert_eq!(results::count(&mut tx, organisation, monitor, &range).await.unwrap(), 1_801);
        let series = series::list_for_monitor(&mut tx, organisation, monitor, None).await.unwrap();
        let from = env.now - 24 * HOUR;
        let chart = charts::load_chart(&mut tx, &series[0], from, HOUR, 24).await.unwrap();
        assert!(chart.into_points().iter().all(|point| point.checks == 60));
    })
    .await;
}

#[tokio::test]
async fn late_results_merge_into_compacted_data_without_duplicates() {
    on_both_databases(async |store| {
        let env = CompactionFixture::new(store, 30).await;
        let late_offsets: Vec<i64> = (0..100).map(|number| 1_800 + number).collect();
        env.compact().await;
        let initial_count = env.list_results().await.len();
        assert_eq!(env.insert_checks(&late_offsets).await, 100);

        // These checks are already compacted, so inserting them again must not produce duplicates.
        env.insert_checks(&[1_000, 1_001]).await;
        assert_eq!(env.list_results().await.len(), initial_count + 100);
        env.compact().await;
        assert_eq!(env.list_results().await.len(), initial_count + 100);
        assert!(env.row_count("checks").await <= 62);
    })
    .await;
}

#[tokio::test]
async fn compaction_deletes_results_past_retention() {
    on_both_databases(async |store| {
        let env = CompactionFixture::new(store, 2).await;
        env.insert_checks(&[91 * 1_440, 89 * 1_440]).await;
        env.compact().await;
        assert_eq!(env.list_results().await.len(), 121);
        let mut tx = env.fixture.shared.store.read().await.unwrap();
        let rows = tx.fetch_all("SELECT day FROM summaries ORDER BY day", params![]).await.unwrap();
        let oldest_day: i64 = rows[0].get("day").unwrap();
        assert_eq!(oldest_day, (env.now - 91 * DAY).div_euclid(DAY), "uptime is kept longer");
    })
    .await;
}

/// Inserts one result per minute into the legacy `results` table.
async fn insert_legacy_results(tx: &mut Tx, env: &CompactionFixture, minutes: i64) {
    const SQL: &str = "INSERT INTO results (organisation_id, monitor_id, region_id, revision, slot,
            burst_id, burst_index, agent_id, lane, batch_number, due_us, started_us, ended_us,
            outcome, reason, redirects, body_bytes, undated, received_at)
        VALUES ($1, $2, $3, 1, $4, $5, 0, $6, 1, 1, $7, $8, $9, $10, $11, 0, 0, FALSE, $12)";
    for minutes_ago in 0..minutes {
        let row = env.make_check(minutes_ago);
        let values = params![
            env.fixture.organisation,
            env.monitor,
            env.region,
            row.slot,
            Uuid::nil(),
            &env.fixture.agent,
            row.due,
            row.started,
            row.ended,
            row.outcome,
            row.reason,
            row.due.to_millis()
        ];
        tx.execute(SQL, values).await.unwrap();
    }
}

#[tokio::test]
async fn legacy_results_stay_readable_during_conversion() {
    on_both_databases(async |store| {
        let env = CompactionFixture::new(store, 1).await;
        let mut tx = env.fixture.shared.store.begin().await.unwrap();
        tx.execute("DELETE FROM checks", params![]).await.unwrap();
        insert_legacy_results(&mut tx, &env, 2_500).await;
        tx.commit().await.unwrap();
        let results_before = env.list_results().await;
        assert_eq!(results_before.len(), 2_500);

        let process_id = clock::new_id();
        let progress = Mutex::new(Progress::default());
        assert!(compaction::run_once(&env.fixture.shared, process_id, &progress).await.unwrap());
        assert_eq!(
            summarise(&env.list_results().await),
            summarise(&results_before),
            "in the middle of it"
        );
        env.compact().await;
        assert_eq!(env.row_count("results").await, 0);
        assert_eq!(summarise(&env.list_results().await), summarise(&results_before));
    })
    .await;
}
