//! Benchmarks the disk usage of stored checks, and chart and uptime queries on a large database.
//!
//! Run `cargo bench -p hyperverge-benchmarks --bench storage -- sizes` (or `charts` or
//! `compaction`). Set `DATABASE_URL` to use an empty PostgreSQL database instead of a new SQLite
//! file.
//!
//! The checks are synthetic: phase durations are log-normal around means that are fixed for each
//! day, and 20% of the monitors have varying body sizes.

#![expect(
    clippy::unwrap_used,
    clippy::print_stdout,
    reason = "a benchmark fails by panicking, and prints"
)]

use hyperverge_control_base::clock;
use hyperverge_control_core::history::BatchWatermark;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::results::NewResult;
use hyperverge_control_core::series::{DAY_US, DaySegment, StoredCheck, epoch_day};
use hyperverge_control_core::time::{Micros, TimeDelta, Timestamp, TimestampMicros};
use hyperverge_control_core::uptime::Timeline;
use hyperverge_control_store::results::{self, Origin};
use hyperverge_control_store::segments::{self, PackedDay};
use hyperverge_control_store::{
    Dialect, Store, Tx, charts, compaction, params, regions, series, uptime,
};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use sqlx::sqlite::{SqliteConnectOptions, SqliteSynchronous};
use sqlx::{AssertSqlSafe, Connection};
use std::time::{Duration, Instant};

const MONITORS: usize = 10_000;
const REGIONS: usize = 5;
const DAYS: i64 = 90;
/// Number of monitors with compacted results for every day. The rest only have two days.
const WITH_RESULTS: usize = 200;
/// Number of series used to measure disk usage.
const SERIES: i64 = 100;
/// Number of distinct series to generate. All other series are copies of these.
const DIFFERENT: usize = 20;

/// Generates one day of checks, `interval` seconds apart.
fn day(random: &mut StdRng, day: i64, interval: i64) -> Vec<StoredCheck> {
    let means: [f64; 5] = [900.0, 18_000.0, 39_000.0, 60_000.0, 400.0]
        .map(|mean| mean * random.random_range(0.3..3.0));
    let body = random.random_range(200..90_000);
    let varies = random.random_ratio(1, 5);
    let agent_id = format!("{:064x}", random.random::<u128>());
    let normal = move |random: &mut StdRng| {
        (0..12).map(|_| random.random_range(0.0..1.0)).sum::<f64>() - 6.0
    };
    let anchor = random.random_range(0..interval * 1_000) * 1_000;

    (0..86_400 / interval)
        .map(|slot| {
            let due_us = day * DAY_US.as_micros() + anchor + slot * interval * 1_000_000;
            let phases = means.map(|mean| (mean * (0.2 * normal(random)).exp()) as i64);
            let started_us = due_us + random.random_range(0..4) * 1_000;
            let ended_us = started_us + phases.iter().sum::<i64>() + random.random_range(20..90);
            let received_at =
                Timestamp::from_millis(ended_us / 1_000 + random.random_range(5..1_100));
            let [resolve_us, connect_us, tls_us, processing_us, transfer_us] =
                phases.map(Micros::from_micros).map(Some);
            StoredCheck {
                agent_id: agent_id.clone(),
                received_at,
                complete_through: BatchWatermark::Reported(
                    received_at - TimeDelta::from_millis(random.random_range(100..1_500)),
                ),
                row: NewResult {
                    revision: 1,
                    slot: due_us / (interval * 1_000_000),
                    due: TimestampMicros::from_micros(due_us),
                    started: TimestampMicros::from_micros(started_us),
                    ended: TimestampMicros::from_micros(ended_us),
                    outcome: 1,
                    resolve: resolve_us,
                    connect: connect_us,
                    tls: tls_us,
                    processing: processing_us,
                    transfer: transfer_us,
                    address: Some("192.0.2.7:443".to_owned()),
                    status: Some(200),
                    certificate_expires_s: Some(2_000_000_000),
                    body_bytes: if varies { body + random.random_range(0..500) } else { body },
                    details: Some(vec![9; 120]),
                    ..NewResult::default()
                },
            }
        })
        .collect()
}

fn packed(random: &mut StdRng, number: i64, interval: i64) -> PackedDay {
    let mut content = DaySegment::default();
    content.add(day(random, number, interval));
    PackedDay::new(number, &content)
}

async fn open(dir: &std::path::Path, name: &str) -> Store {
    match std::env::var("DATABASE_URL") {
        Ok(url) => Store::open(&url).await.unwrap(),
        Err(_) => Store::open(&format!("sqlite://{}", dir.join(name).display())).await.unwrap(),
    }
}

/// Returns the database space used by compacted results, in bytes.
async fn bytes(store: &Store) -> i64 {
    let sql = match store.dialect() {
        Dialect::Sqlite => {
            "SELECT page_count * page_size AS n FROM pragma_page_count, pragma_page_size"
        }
        Dialect::Postgres => {
            "SELECT CAST(pg_total_relation_size('segments') + pg_total_relation_size('summaries') AS BIGINT) AS n"
        }
    };
    let row = store.read().await.unwrap().fetch_optional(sql, params![]).await.unwrap();
    row.unwrap().get("n").unwrap()
}

async fn sizes(dir: &std::path::Path) {
    println!("| interval | bytes for a check, keys and summary included |\n|---|---|");
    for interval in [10, 30, 60, 300] {
        let store = open(dir, &format!("{interval}.db")).await;
        let mut random = StdRng::seed_from_u64(1);
        let empty = bytes(&store).await;
        let days = 30;
        for series in 0..SERIES {
            let mut tx = store.begin().await.unwrap();
            for number in 0..days {
                let packed = packed(&mut random, 20_000 + number, interval);
                segments::upsert(&mut tx, series + interval * 1_000, packed).await.unwrap();
            }
            tx.commit().await.unwrap();
        }

        let checks = SERIES * days * 86_400 / interval;
        let each = (bytes(&store).await - empty) as f64 / checks as f64;
        println!("| {interval} s | {each:.2} |");
    }
}

struct Timed(&'static str, Vec<Duration>);

impl Timed {
    fn print(mut self) {
        self.1.sort_unstable();
        let at = |share: usize| self.1[self.1.len() * share / 100].as_secs_f64() * 1e3;
        println!("| {} | {:.1} | {:.1} |", self.0, at(50), at(95));
    }
}

/// Populates the database by generating template days and copying them to all series.
async fn fill(
    store: &Store,
    dir: &std::path::Path,
    organisation: OrganisationId,
    monitors: &[MonitorId],
    today: i64,
) {
    let mut random = StdRng::seed_from_u64(7);
    let mut tx = store.begin().await.unwrap();
    let mut regions = Vec::new();
    for index in 0..REGIONS {
        let (id, name) = (clock::new_id(), format!("region-{index}"));
        regions::insert(&mut tx, organisation, id, &name, Timestamp::from_millis(1)).await.unwrap();
        regions.push(id);
    }

    for monitor in monitors {
        for region in &regions {
            series::get_or_insert(&mut tx, organisation, *monitor, *region).await.unwrap();
        }
        let state = "INSERT INTO monitor_states (organisation_id, monitor_id, generation, verdict, scope, since)
            VALUES ($1, $2, 1, 'up', NULL, 1)";
        tx.execute(state, params![organisation, *monitor]).await.unwrap();
        let verdicts = (0..100i64).map(|change| {
            let since = (today - DAYS) * 86_400_000 + change * 77_000_000;
            let verdict = if change % 2 == 0 { "up" } else { "down" };
            serde_json::json!({ "since": since, "verdict": verdict })
        });
        let rows = serde_json::Value::Array(verdicts.collect()).to_string();
        let sql = hyperverge_control_store::listed!(tx, "$3", [since bigint, verdict text],
            "INSERT INTO verdicts (organisation_id, monitor_id, since, verdict)
            SELECT $1, $2, l.since, l.verdict FROM listed l WHERE TRUE");
        tx.execute(sql, params![organisation, *monitor, rows]).await.unwrap();
    }

    for number in today - DAYS..today {
        for different in 0..DIFFERENT as i64 {
            let packed = packed(&mut random, number, 30);
            segments::upsert(&mut tx, -1 - different, packed).await.unwrap();
        }
    }
    tx.commit().await.unwrap();

    for number in today - DAYS..today {
        let all = if number >= today - 2 { MONITORS } else { WITH_RESULTS };
        copy(dir, number, all * REGIONS).await;
    }
}

/// Copies a day's template segments to the first `series_count` series, and its summaries to all
/// series.
async fn copy(dir: &std::path::Path, day: i64, series: usize) {
    let sql = format!(
        "INSERT INTO segments (series, day, checks, body) SELECT s.id, t.day, t.checks, t.body
            FROM series s JOIN segments t ON t.series = -1 - s.id % {DIFFERENT} AND t.day = {day} WHERE s.id <= {series};
        INSERT INTO summaries (series, day, body) SELECT s.id, t.day, t.body
            FROM series s JOIN summaries t ON t.series = -1 - s.id % {DIFFERENT} AND t.day = {day} WHERE s.id > 0"
    );
    match std::env::var("DATABASE_URL") {
        Ok(url) => {
            let mut connection = sqlx::PgConnection::connect(&url).await.unwrap();
            sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut connection).await.unwrap();
        }
        Err(_) => {
            // Disable syncing, because only reads are measured.
            let options = SqliteConnectOptions::new()
                .filename(dir.join("charts.db"))
                .synchronous(SqliteSynchronous::Off);
            let mut connection = sqlx::SqliteConnection::connect_with(&options).await.unwrap();
            sqlx::raw_sql(AssertSqlSafe(sql)).execute(&mut connection).await.unwrap();
            connection.close().await.unwrap();
        }
    }
}

async fn chart(
    tx: &mut Tx,
    organisation: OrganisationId,
    monitor: MonitorId,
    until_us: TimestampMicros,
    step_us: Micros,
    points: usize,
) {
    let from_us = (until_us - step_us * points as i64).floor(step_us);
    for series in series::list_for_monitor(tx, organisation, monitor, None).await.unwrap() {
        let chart = charts::load_chart(tx, &series, from_us, step_us, points).await.unwrap();
        assert!(chart.success_and_total_counts().1 > 0);
        std::hint::black_box(chart.into_points());
    }
}

async fn charts_of_many(dir: &std::path::Path) {
    let store = open(dir, "charts.db").await;
    let organisation = clock::new_id();
    let monitors: Vec<MonitorId> = (0..MONITORS).map(|_| clock::new_id()).collect();
    let today = epoch_day(store.now().await.unwrap().to_micros());
    let began = clock::monotonic();
    fill(&store, dir, organisation, &monitors, today).await;
    println!(
        "filled {} MB in {:.0} s",
        bytes(&store).await / 1_000_000,
        began.elapsed().as_secs_f64()
    );

    println!("| | p50 ms | p95 ms |\n|---|---|---|");
    let until_us = TimestampMicros::UNIX_EPOCH + today * DAY_US;
    for (name, step_us, points) in [
        ("24 hours", DAY_US / 288, 288),
        ("7 days", DAY_US / 48, 336),
        ("90 days", DAY_US / 4, 360),
    ] {
        let mut timed = Timed(name, Vec::new());
        // The first round only warms the cache.
        for round in 0..2 {
            for monitor in &monitors[..WITH_RESULTS] {
                let mut tx = store.read().await.unwrap();
                let began = clock::monotonic();
                chart(&mut tx, organisation, *monitor, until_us, step_us, points).await;
                timed.1.extend((round > 0).then(|| began.elapsed()));
            }
        }
        timed.print();
    }

    let mut timed = Timed("uptime of 100 monitors, 90 days", Vec::new());
    for some in monitors.chunks(100) {
        let mut tx = store.read().await.unwrap();
        let until = until_us.to_millis();
        let from = until - TimeDelta::from_days(DAYS);
        let began = clock::monotonic();
        let changes =
            uptime::load_changes(&mut tx, organisation, some.to_vec(), &(from..until)).await.unwrap();
        for changes in changes.values() {
            for day in 0..DAYS {
                let begin = from + TimeDelta::from_days(day);
                std::hint::black_box(
                    Timeline::from_verdicts(changes).time_spent(begin..begin + TimeDelta::from_days(1)),
                );
            }
        }
        timed.1.push(began.elapsed());
    }
    timed.print();
}

/// Returns the CPU time used by this process.
fn cpu() -> Duration {
    let time = rustix::time::clock_gettime(rustix::time::ClockId::ProcessCPUTime);
    Duration::new(time.tv_sec.unsigned_abs(), u32::try_from(time.tv_nsec).unwrap())
}

async fn compaction_speed(dir: &std::path::Path) {
    let store = open(dir, "compaction.db").await;
    let mut tx = store.begin().await.unwrap();
    let (organisation, region) = (clock::new_id(), clock::new_id());
    let now = tx.now().await.unwrap();
    let agent_id = "a".repeat(64);
    let agent =
        "INSERT INTO agents (organisation_id, id, public_key, region_id, state, host_name, version,
            capabilities, enrolled_at) VALUES ($1, $2, $3, $4, 'enrolled', 'bench', '1', '[]', 1)";
    tx.execute(agent, params![organisation, &agent_id, vec![0u8; 32], region]).await.unwrap();

    let mut random = StdRng::seed_from_u64(3);
    let mut checks = 0;
    for _ in 0..300 {
        let origin = Origin {
            organisation_id: organisation,
            region_id: region,
            agent_id: agent_id.clone(),
            undated: false,
            received_at: now,
            complete_through: None,
        };
        let monitor_id = clock::new_id();
        let made = day(&mut random, epoch_day(now.to_micros()) - 2, 30);
        let rows: Vec<NewResult> =
            made.into_iter().take(1_440).map(|one| NewResult { monitor_id, ..one.row }).collect();
        checks += results::insert(&mut tx, &origin, &rows).await.unwrap();
    }
    tx.execute("UPDATE series SET compacted_at = 0", params![]).await.unwrap();
    tx.commit().await.unwrap();

    let (began, before) = (clock::monotonic(), cpu());
    let (mut longest, mut packed_checks) = (Duration::ZERO, 0);
    loop {
        let mut tx = store.read().await.unwrap();
        let due = compaction::list_due(&mut tx, now, 50).await.unwrap();
        if due.is_empty() {
            break;
        }

        let mut packed = Vec::new();
        let mut checks = 0;
        for series in &due {
            let one = compaction::pack(&mut tx, series, now.to_micros(), 5_000).await.unwrap();
            checks += one.check_count;
            packed.push(one);
            if checks >= 5_000 {
                break;
            }
        }
        packed_checks += checks;
        drop(tx);

        let mut tx = store.begin().await.unwrap();
        let turn: Instant = clock::monotonic();
        for one in packed {
            compaction::write(&mut tx, one, now).await.unwrap();
        }
        tx.commit().await.unwrap();
        longest = longest.max(turn.elapsed());
    }

    let (spent, took) = ((cpu() - before).as_secs_f64(), began.elapsed().as_secs_f64());
    println!(
        "{packed_checks} of {checks} checks packed in {took:.1} s and {spent:.1} s of CPU: {:.0} for each second of \
         CPU; the longest turn of the writer took {:.0} ms",
        packed_checks as f64 / spent,
        longest.as_secs_f64() * 1e3
    );
}

fn main() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let dir = tempfile::tempdir().unwrap();
    let asked: Vec<String> = std::env::args().skip(1).filter(|one| !one.starts_with('-')).collect();
    let is_asked = |case: &str| asked.iter().any(|one| one == case);
    runtime.block_on(async {
        if is_asked("sizes") {
            sizes(dir.path()).await;
        }
        if is_asked("compaction") {
            compaction_speed(dir.path()).await;
        }
        if is_asked("charts") {
            charts_of_many(dir.path()).await;
        }
    });
}
