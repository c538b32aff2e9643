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
use hyperverge_test_servers::back_ends::on_both;
use std::sync::Mutex;
use uuid::Uuid;

const HOUR_US: Micros = Micros::from_micros(3_600_000_000);
const DAY_US: Micros = HOUR_US.saturating_mul(24);

/// A fixture with a monitor that has been checked every minute up to the current time.
struct Watched {
    fixture: Fixture,
    monitor: MonitorId,
    region: RegionId,
    now_us: TimestampMicros,
}

impl Watched {
    async fn new(store: hyperverge_control_store::Store, hours: i64) -> Self {
        let fixture = Fixture::new(store).await;
        let mut tx = fixture.shared.store.begin().await.unwrap();
        let now_us = tx.now().await.unwrap().floor(TimeDelta::from_mins(1)).to_micros();
        let region = tx.fetch_all("SELECT region_id FROM agents", params![]).await.unwrap();
        let region = region[0].get("region_id").unwrap();
        tx.commit().await.unwrap();
        let watched = Self { fixture, monitor: clock::new_id(), region, now_us };
        let slots: Vec<i64> = (0..hours * 60).rev().collect();
        watched.arrive(&slots).await;
        watched
    }

    /// Stores a check for each offset in `minutes_ago`, and returns how many were new.
    async fn arrive(&self, minutes_ago: &[i64]) -> u64 {
        let rows: Vec<NewResult> = minutes_ago.iter().map(|ago| self.check(*ago)).collect();
        let mut tx = self.fixture.shared.store.begin().await.unwrap();
        let origin = Origin {
            organisation_id: self.fixture.organisation,
            region_id: self.region,
            agent_id: self.fixture.agent.clone(),
            undated: false,
            received_at: tx.now().await.unwrap(),
            complete_through: None,
        };
        let stored = results::insert(&mut tx, &origin, &rows).await.unwrap();
        tx.commit().await.unwrap();
        stored
    }

    fn check(&self, minutes_ago: i64) -> NewResult {
        let due_us = self.now_us - TimeDelta::from_mins(minutes_ago).to_micros();
        let failed = minutes_ago % 50 == 7;
        NewResult {
            monitor_id: self.monitor,
            revision: 1,
            slot: due_us.div_euclid(Micros::from_secs(60)),
            due: due_us,
            started: due_us + Micros::from_micros(3_000),
            ended: due_us + Micros::from_micros(53_000),
            outcome: if failed { 3 } else { 1 },
            reason: failed.then(|| "timeout_connect".to_owned()),
            ..NewResult::default()
        }
    }

    async fn compact(&self) {
        let mut tx = self.fixture.shared.store.begin().await.unwrap();
        tx.execute("UPDATE leases SET held_until = 0", params![]).await.unwrap();
        // Make the series due for compaction immediately.
        tx.execute("UPDATE series SET compacted_at = 0", params![]).await.unwrap();
        tx.commit().await.unwrap();
        let (holder, progress) = (clock::new_id(), Mutex::new(Progress::default()));
        while compaction::round(&self.fixture.shared, holder, &progress).await.unwrap() {}
    }

    /// Returns all of the monitor's results, fetched page by page.
    async fn listed(&self) -> Vec<StoredResult> {
        let mut tx = self.fixture.shared.store.read().await.unwrap();
        let (mut seen, mut before) = (Vec::new(), None);
        loop {
            let (organisation, monitor) = (self.fixture.organisation, self.monitor);
            let page =
                results::list_page(&mut tx, organisation, monitor, None, before, 97).await.unwrap();
            let Some(last) = page.last() else { return seen };
            before = Some(last.position);
            seen.extend(page);
        }
    }

    /// Searches for failed checks and returns each page of results.
    async fn failures(&self, limit: usize) -> Vec<Vec<StoredResult>> {
        let mut tx = self.fixture.shared.store.read().await.unwrap();
        let (organisation, outcomes) = (self.fixture.organisation, OutcomeSet::new([Outcome::Fail]));
        let (mut pages, mut before) = (Vec::new(), None);
        loop {
            let filter = Filter {
                region: None,
                outcomes,
                due: TimestampMicros::MIN..=TimestampMicros::MAX,
            };
            let found = results::search(&mut tx, organisation, self.monitor, filter, before, limit);
            let found = found.await.unwrap();
            pages.push(found.results);
            assert!(pages.len() < 100, "the search does not end");
            before = found.next;
            if before.is_none() {
                return pages;
            }
        }
    }

    async fn count(&self, table: &str) -> i64 {
        let sql = match table {
            "checks" => "SELECT COUNT(*) AS n FROM checks",
            "segments" => "SELECT COUNT(*) AS n FROM segments",
            _ => "SELECT COUNT(*) AS n FROM results",
        };
        let mut tx = self.fixture.shared.store.read().await.unwrap();
        tx.fetch_optional(sql, params![]).await.unwrap().unwrap().get("n").unwrap()
    }
}

fn described(results: &[StoredResult]) -> Vec<(TimestampMicros, i64, Option<&str>)> {
    results.iter().map(|one| (one.due, one.outcome, one.reason.as_deref())).collect()
}

#[tokio::test]
async fn search_finds_every_failure_in_rows_and_packed_days_over_empty_pages() {
    on_both(async |store| {
        let watched = Watched::new(store, 3).await;
        // Store a failure, followed by one success per day for 250 days.
        let days: Vec<i64> = (1..=250).map(|day| day * 1_440).chain([250 * 1_440 + 7]).collect();
        watched.arrive(&days).await;
        let mut expected = watched.listed().await;
        expected.retain(|result| result.reason.is_some());
        assert_eq!(described(&watched.failures(3).await.concat()), described(&expected));

        let mut tx = watched.fixture.shared.store.begin().await.unwrap();
        let (organisation, monitor) = (watched.fixture.organisation, watched.monitor);
        let series = series::list_for_monitor(&mut tx, organisation, monitor, None).await.unwrap();
        let old = TimestampMicros::MIN..=watched.now_us - DAY_US;
        let checks = results::load_range(&mut tx, &series[0], old.clone(), Direction::OldestFirst, 999);
        for checks in checks
            .await
            .unwrap()
            .chunk_by(|a, b| a.sort_key().0.div_euclid(DAY_US) == b.sort_key().0.div_euclid(DAY_US))
        {
            let mut day = DaySegment::default();
            day.add(checks.to_vec());
            let packed = PackedDay::new(checks[0].sort_key().0.div_euclid(DAY_US), &day);
            segments::upsert(&mut tx, series[0].id, packed).await.unwrap();
        }
        tx.execute("DELETE FROM checks WHERE due_us <= $1", params![*old.end()]).await.unwrap();
        tx.commit().await.unwrap();

        let pages = watched.failures(3).await;
        assert_eq!(described(&pages.concat()), described(&expected));
        assert!(pages[..pages.len() - 1].iter().any(Vec::is_empty), "a page has limited work");
    })
    .await;
}

#[tokio::test]
async fn results_read_the_same_before_and_after() {
    on_both(async |store| {
        let watched = Watched::new(store, 50).await;
        let before = watched.listed().await;
        assert_eq!(before.len(), 3_000);

        watched.compact().await;
        assert!(watched.count("checks").await <= 62, "only the last hour is left as rows");
        assert!(watched.count("segments").await >= 2);
        let after = watched.listed().await;
        assert_eq!(described(&after), described(&before));

        let mut tx = watched.fixture.shared.store.read().await.unwrap();
        let (organisation, monitor) = (watched.fixture.organisation, watched.monitor);
        let range = watched.now_us - 30 * HOUR_US..=watched.now_us;
        assert_eq!(results::count(&mut tx, organisation, monitor, &range).await.unwrap(), 1_801);
        let series = series::list_for_monitor(&mut tx, organisation, monitor, None).await.unwrap();
        let from = watched.now_us - 24 * HOUR_US;
        let chart = charts::load_chart(&mut tx, &series[0], from, HOUR_US, 24).await.unwrap();
        assert!(chart.into_points().iter().all(|point| point.checks == 60));
    })
    .await;
}

#[tokio::test]
async fn a_late_result_finds_its_day_and_a_second_copy_is_not_shown() {
    on_both(async |store| {
        let watched = Watched::new(store, 30).await;
        let missing: Vec<i64> = (0..100).map(|number| 1_800 + number).collect();
        watched.compact().await;
        let before = watched.listed().await.len();
        assert_eq!(watched.arrive(&missing).await, 100);

        // These checks are already compacted, so inserting them again must not produce duplicates.
        watched.arrive(&[1_000, 1_001]).await;
        assert_eq!(watched.listed().await.len(), before + 100);
        watched.compact().await;
        assert_eq!(watched.listed().await.len(), before + 100);
        assert!(watched.count("checks").await <= 62);
    })
    .await;
}

#[tokio::test]
async fn what_is_older_than_the_retention_goes() {
    on_both(async |store| {
        let watched = Watched::new(store, 2).await;
        watched.arrive(&[91 * 1_440, 89 * 1_440]).await;
        watched.compact().await;
        assert_eq!(watched.listed().await.len(), 121);
        let mut tx = watched.fixture.shared.store.read().await.unwrap();
        let rows = tx.fetch_all("SELECT day FROM summaries ORDER BY day", params![]).await.unwrap();
        let first: i64 = rows[0].get("day").unwrap();
        assert_eq!(
            first,
            (watched.now_us - 91 * DAY_US).div_euclid(DAY_US),
            "uptime is kept longer"
        );
    })
    .await;
}

/// Inserts one result per minute into the legacy `results` table.
async fn as_older_version(tx: &mut Tx, watched: &Watched, minutes: i64) {
    const SQL: &str = "INSERT INTO results (organisation_id, monitor_id, region_id, revision, slot,
            burst_id, burst_index, agent_id, lane, batch_number, due_us, started_us, ended_us,
            outcome, reason, redirects, body_bytes, undated, received_at)
        VALUES ($1, $2, $3, 1, $4, $5, 0, $6, 1, 1, $7, $8, $9, $10, $11, 0, 0, FALSE, $12)";
    for ago in 0..minutes {
        let row = watched.check(ago);
        let values = params![
            watched.fixture.organisation,
            watched.monitor,
            watched.region,
            row.slot,
            Uuid::nil(),
            &watched.fixture.agent,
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
async fn results_of_an_older_version_are_read_and_converted() {
    on_both(async |store| {
        let watched = Watched::new(store, 1).await;
        let mut tx = watched.fixture.shared.store.begin().await.unwrap();
        tx.execute("DELETE FROM checks", params![]).await.unwrap();
        as_older_version(&mut tx, &watched, 2_500).await;
        tx.commit().await.unwrap();
        let before = watched.listed().await;
        assert_eq!(before.len(), 2_500);

        let (holder, progress) = (clock::new_id(), Mutex::new(Progress::default()));
        assert!(compaction::round(&watched.fixture.shared, holder, &progress).await.unwrap());
        assert_eq!(described(&watched.listed().await), described(&before), "in the middle of it");
        watched.compact().await;
        assert_eq!(watched.count("results").await, 0);
        assert_eq!(described(&watched.listed().await), described(&before));
    })
    .await;
}
