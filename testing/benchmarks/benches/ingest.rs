//! Benchmarks ingesting batches of 1,000 successful results into SQLite, compared with plain
//! inserts.
//!
//! `bare` inserts the same rows into the same table with sqlx, using one prepared `INSERT` per row
//! and one transaction per batch. It skips signatures, validation, batch numbers and monitor state.
//! `one_agent` ingests as a session does: it submits one signed envelope at a time and waits for
//! the commit. `eight_agents` keeps eight batches in flight, so that they share commits. Each
//! variant has its own database file with the same settings (WAL, `synchronous=FULL`), and every
//! iteration is flushed to disk.
//!
//! `correlation_sqlite` measures the mean cost per result of one agent's batches, including the
//! evaluation that runs in the same transaction:
//!
//! | Benchmark | Workload |
//! |---|---|
//! | `no_change` | All monitors stay healthy |
//! | `one_percent` | 1% of results change a region's state and open or resolve an incident |
//! | `all_begin_to_fail` | A shared upstream fails, opening an incident for each of 2,800 monitors |
//! | `all_go_on_failing` | The next slot of that outage, in which nothing changes |
//!
//! Signing and encoding happen on the agent, so they are not measured.
//!
//! Set `DATABASE_URL=postgres://…` to benchmark PostgreSQL instead. This erases the database. In
//! that mode, `bare` only inserts the same rows, with one transaction per batch.

#![expect(clippy::unwrap_used, reason = "a benchmark fails by panicking")]

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use ed25519_dalek::SigningKey;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::ids::{MonitorId, OrganisationId};
use hyperverge_control_core::time::{Micros, TimeDelta, Timestamp};
use hyperverge_control_gateway::ingest::{IngestHandle, Source, ingest_task};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::agents::{self, NewAgent};
use hyperverge_control_store::assignments::{self, Assignment};
use hyperverge_control_store::results::{self, NewResult, Origin};
use hyperverge_control_store::{Store, monitors, organisations, params, regions};
use hyperverge_protocol::envelope::{Purpose, seal};
use hyperverge_protocol::identity::Fingerprint;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::wire::{Envelope, Lane, Outcome, Phases, ResultBatch, ResultRow};
use prost::Message;
use sqlx::sqlite::{SqliteConnectOptions, SqliteJournalMode, SqliteSynchronous};
use sqlx::{Connection, SqliteConnection};
use std::ops::Range;
use std::path::Path;
use std::str::FromStr;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;
use tokio::runtime::Runtime;
use tokio_util::sync::CancellationToken;

/// Number of rows in a batch: one per monitor.
const ROWS_PER_BATCH: usize = 1_000;
const AGENT_COUNT: usize = 8;
/// Number of one-second check intervals by which the schedule starts in the past. This is more than
/// any run can use up.
const PAST_SLOTS: i64 = 200_000;
/// Number of monitors behind the shared upstream. This is more than fit in one batch.
const UPSTREAM_MONITORS: usize = 2_800;
/// Number of monitors that start failing in each batch. The same number recover.
const FAILURES_PER_BATCH: usize = ROWS_PER_BATCH / 200;

struct Agent {
    key: SigningKey,
    source: Source,
    next_number: u64,
}

/// An ingest pipeline with its own database and one agent per region.
struct Fixture {
    _dir: TempDir,
    shared: Arc<Shared>,
    ingest: IngestHandle,
    agents: Vec<Agent>,
    monitors: Vec<MonitorId>,
    first_slot: i64,
    /// Time between consecutive checks of a monitor.
    interval: TimeDelta,
}

fn sqlite_url(dir: &Path) -> String {
    format!("sqlite://{}", dir.join("bench.db").display())
}

/// Erases the PostgreSQL database at `url` and opens it.
async fn reset_postgres(url: &str) -> Store {
    let mut connection = sqlx::PgConnection::connect(url).await.unwrap();
    let sql = "DROP SCHEMA public CASCADE; CREATE SCHEMA public";
    sqlx::raw_sql(sql).execute(&mut connection).await.unwrap();
    connection.close().await.unwrap();
    Store::open(url).await.unwrap()
}

impl Fixture {
    /// Times only the row inserts that ingest performs.
    async fn time_inserts(&mut self, batches: u64) -> Duration {
        let mut total = Duration::ZERO;
        for _ in 0..batches {
            let agent = &mut self.agents[0];
            let slot = self.first_slot + agent.next_number.cast_signed();
            agent.next_number += 1;
            let rows: Vec<NewResult> =
                self.monitors.iter().map(|id| new_result(*id, slot)).collect();
            let origin = Origin {
                organisation_id: agent.source.organisation_id,
                region_id: agent.source.region_id,
                agent_id: agent.source.agent_id.clone(),
                undated: false,
                received_at: Timestamp::from_secs(slot),
                complete_through: None,
            };

            let start = clock::monotonic();
            let mut tx = self.shared.store.begin().await.unwrap();
            assert_eq!(
                results::insert(&mut tx, &origin, &rows).await.unwrap(),
                ROWS_PER_BATCH as u64
            );
            tx.commit().await.unwrap();
            total += start.elapsed();
        }
        total
    }

    /// Creates agents that have been checking once per second for a long time.
    async fn new(agents: usize) -> Self {
        Self::with_options(
            agents,
            ROWS_PER_BATCH,
            TimeDelta::from_secs(1),
            TimeDelta::from_secs(PAST_SLOTS),
        )
        .await
    }

    /// Creates an agent with a very short interval, so that the run ends before its results become
    /// too old to affect the live state.
    async fn with_recent_slots(monitors: usize) -> Self {
        Self::with_options(1, monitors, TimeDelta::from_millis(1), TimeDelta::from_mins(1)).await
    }

    async fn with_options(
        agents: usize,
        monitors: usize,
        interval: TimeDelta,
        history_length: TimeDelta,
    ) -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = match std::env::var("DATABASE_URL") {
            Ok(url) => reset_postgres(&url).await,
            Err(_) => Store::open(&sqlite_url(dir.path())).await.unwrap(),
        };
        let keys = Keys::generate(&mut clock::rng());
        let shared = Arc::new(Shared::new(store, keys, Settings::default()));

        let organisation = clock::new_id();
        let mut tx = shared.store.begin().await.unwrap();
        let first_slot = (tx.now().await.unwrap() - history_length).div_euclid(interval);
        organisations::insert(&mut tx, organisation, "acme", Timestamp::from_millis(1))
            .await
            .unwrap();
        let mut enrolled_agents = Vec::new();
        for index in 0..agents {
            enrolled_agents.push(enrol(&mut tx, organisation, index).await);
        }

        let mut ids = Vec::new();
        for index in 0..monitors {
            let json = format!(
                r#"{{"name": "m-{index}", "target": "https://example.com/", "policy":
                    {{"fail_after": 1, "recover_after": 1, "stale_after": "1h",
                        "flap": {{"changes": 0}}}}}}"#
            );
            let spec = MonitorSpec::from_json(json.as_bytes()).unwrap();
            let id = clock::new_id();
            monitors::insert(
                &mut tx,
                &shared.keys,
                organisation,
                id,
                &spec,
                Timestamp::from_millis(1),
            )
            .await
            .unwrap();
            for agent in &enrolled_agents {
                assign(&mut tx, agent, id, first_slot, interval).await;
            }
            ids.push(id);
        }

        tx.execute("UPDATE monitor_states SET verdict = 'up'", params![]).await.unwrap();
        tx.commit().await.unwrap();

        let (ingest, task) = ingest_task(shared.clone(), CancellationToken::new());
        tokio::spawn(task);
        let monitors = ids;
        Self { _dir: dir, shared, ingest, agents: enrolled_agents, monitors, first_slot, interval }
    }

    /// Returns the agent's next signed batch, in which all checks succeed.
    fn next_healthy_batch(&mut self, agent: usize) -> Envelope {
        let monitors = 0..self.monitors.len();
        self.next_batch(agent, monitors, self.agents[agent].next_number.cast_signed(), |_| false)
    }

    /// Returns the agent's next signed batch, with results for `monitors`. `slot` is the checks'
    /// position in the schedule.
    fn next_batch(
        &mut self,
        agent: usize,
        monitors: Range<usize>,
        slot: i64,
        should_fail: impl Fn(usize) -> bool,
    ) -> Envelope {
        let slot = self.first_slot + slot;
        let check_interval = self.interval;
        let agent = &mut self.agents[agent];
        let number = agent.next_number;
        agent.next_number += 1;

        let fingerprint = Fingerprint::from_key(&agent.source.public_key);
        let rows = monitors.map(|index| {
            let success = success_row(self.monitors[index], slot, check_interval);
            if should_fail(index) { into_failure(success) } else { success }
        });
        let batch = ResultBatch {
            agent_id: bytes::Bytes::copy_from_slice(fingerprint.as_bytes()),
            boot_id: vec![1; 16].into(),
            lane: Lane::Live.into(),
            number,
            complete_through_ms: Some(slot * check_interval.as_millis()),
            rows: rows.collect(),
            ..ResultBatch::default()
        };
        seal(Purpose::ResultBatch, batch.encode_to_vec().into(), &agent.key)
    }

    /// Submits the first agent's batches concurrently and returns the elapsed time.
    async fn submit(&self, envelopes: &[Envelope]) -> Duration {
        let source = &self.agents[0].source;
        let start = clock::monotonic();
        let submissions = envelopes.iter().map(async |envelope| {
            assert_eq!(self.ingest.submit(source, envelope).await.unwrap().rejected_rows, 0);
        });
        futures_util::future::join_all(submissions).await;
        start.elapsed()
    }

    /// Times batches with one result per monitor. In each batch, `changes_per_batch` monitors start
    /// failing and the same number recover.
    async fn time_state_changes(&mut self, batches: u64, changes_per_batch: usize) -> Duration {
        let mut total = Duration::ZERO;
        for _ in 0..batches {
            let slot = self.agents[0].next_number.cast_signed();
            let monitor_count = self.monitors.len();
            let first_failing = slot.unsigned_abs() as usize * changes_per_batch % monitor_count;
            let failing_monitors = first_failing..first_failing + changes_per_batch;
            let envelope = self
                .next_batch(0, 0..monitor_count, slot, |index| failing_monitors.contains(&index));
            total += self.submit(&[envelope]).await;
        }
        total
    }

    /// Repeatedly makes all monitors fail two consecutive checks and then recover. Returns the
    /// total time spent ingesting the first failures and the second failures.
    async fn time_upstream_outage(&mut self, iterations: u64) -> [Duration; 2] {
        let mut total = [Duration::ZERO; 2];
        for _ in 0..iterations {
            for (step, fails) in [(Some(0), true), (Some(1), true), (None, false)] {
                let slot = self.agents[0].next_number.cast_signed();
                let half = UPSTREAM_MONITORS / 2;
                let parts = [0..half, half..UPSTREAM_MONITORS];
                let envelopes = parts.map(|part| self.next_batch(0, part, slot, |_| fails));
                let duration = self.submit(&envelopes).await;
                if let Some(step) = step {
                    total[step] += duration;
                }
            }
        }
        total
    }

    /// Ingests one batch per agent in each round, and returns the total time.
    async fn time_ingest(&mut self, rounds: u64) -> Duration {
        let mut total = Duration::ZERO;
        for _ in 0..rounds {
            let envelopes: Vec<_> =
                (0..self.agents.len()).map(|agent| self.next_healthy_batch(agent)).collect();
            let start = clock::monotonic();
            let submissions = self.agents.iter().zip(&envelopes).map(async |(agent, envelope)| {
                let outcome = self.ingest.submit(&agent.source, envelope).await.unwrap();
                assert_eq!(
                    (outcome.stored_rows, outcome.rejected_rows),
                    (ROWS_PER_BATCH as u32, 0)
                );
            });
            futures_util::future::join_all(submissions).await;
            total += start.elapsed();
        }
        total
    }
}

async fn enrol(
    tx: &mut hyperverge_control_store::Tx,
    organisation_id: OrganisationId,
    index: usize,
) -> Agent {
    let key = SigningKey::from_bytes(&[index as u8 + 1; 32]);
    let public_key = key.verifying_key();
    let region_id = clock::new_id();
    let agent_id = Fingerprint::from_key(&public_key).to_string();
    regions::get_or_insert(
        tx,
        organisation_id,
        region_id,
        &format!("region-{index}"),
        Timestamp::from_millis(1),
    )
    .await
    .unwrap();
    let new_agent = NewAgent {
        organisation_id,
        id: &agent_id,
        public_key: public_key.as_bytes(),
        region_id,
        host_name: "bench",
        version: "0.1.0",
    };
    agents::enroll(tx, &new_agent, Timestamp::from_millis(1)).await.unwrap();
    Agent {
        key,
        source: Source {
            organisation_id,
            agent_id,
            region_id,
            public_key,
            boot: None,
            session_id: None,
            heartbeat_skew: None,
        },
        next_number: 1,
    }
}

async fn assign(
    tx: &mut hyperverge_control_store::Tx,
    agent: &Agent,
    monitor_id: MonitorId,
    first_slot: i64,
    interval: TimeDelta,
) {
    let assignment = Assignment {
        monitor_id,
        region_id: agent.source.region_id,
        agent_id: agent.source.agent_id.clone(),
        revision: 1,
        first_slot,
        anchor_ms: Timestamp::UNIX_EPOCH,
        interval_ms: interval,
        assigned_at: Timestamp::from_millis(1),
        ended_at: None,
        last_slot: None,
        predecessor_through: None,
        able_at: None,
        first_due_ms: None,
        check_revision: None,
        takeover_slot: None,
        is_spread: true,
        refusal: None,
    };
    assignments::assign(tx, agent.source.organisation_id, &[assignment]).await.unwrap();
}

fn into_failure(success: ResultRow) -> ResultRow {
    ResultRow { outcome: Outcome::Fail.into(), reason: "connect_refused".to_owned(), ..success }
}

fn success_row(monitor_id: MonitorId, slot: i64, interval: TimeDelta) -> ResultRow {
    let due_us = slot * interval.as_millis() * 1_000;
    ResultRow {
        monitor_id: bytes::Bytes::copy_from_slice(monitor_id.as_bytes()),
        revision: 1,
        slot,
        due_us,
        started_us: due_us + 1_000,
        ended_us: due_us + 90_000,
        outcome: Outcome::Ok.into(),
        phases: Some(Phases {
            resolve_us: Some(900),
            connect_us: Some(20_000),
            tls_us: Some(41_000),
            processing_us: Some(26_000),
            transfer_us: Some(100),
        }),
        address: "192.0.2.7:443".to_owned(),
        status: 200,
        certificate_expires_s: 1_900_000_000,
        body_bytes: 1_234,
        ..ResultRow::default()
    }
}

/// Returns the stored form of [`success_row`].
fn new_result(monitor_id: MonitorId, slot: i64) -> NewResult {
    let due_at = Timestamp::from_secs(slot).to_micros();
    NewResult {
        monitor_id,
        revision: 1,
        slot,
        due: due_at,
        started: due_at + Micros::from_millis(1),
        ended: due_at + Micros::from_millis(90),
        outcome: 1,
        resolve: Some(Micros::from_micros(900)),
        connect: Some(Micros::from_micros(20_000)),
        tls: Some(Micros::from_micros(41_000)),
        processing: Some(Micros::from_micros(26_000)),
        transfer: Some(Micros::from_micros(100)),
        address: Some("192.0.2.7:443".to_owned()),
        status: Some(200),
        certificate_expires_s: Some(1_900_000_000),
        body_bytes: 1_234,
        ..NewResult::default()
    }
}

/// The baseline, which only inserts rows.
struct InsertBaseline {
    _dir: TempDir,
    connection: SqliteConnection,
    slot: i64,
}

const INSERT_SQL: &str = "INSERT INTO checks (series, due_us, revision, burst_index, slot, agent, outcome, late_us,
        total_us, resolve_us, connect_us, tls_us, processing_us, transfer_us, address, status, body_bytes, arrival_ms,
        certificate_expires_s)
    VALUES (?, ?, 1, 0, ?, 1, 1, 1000, 89000, 900, 20000, 41000, 26000, 100, ?, 200, 1234, ?, 1900000000)";

impl InsertBaseline {
    async fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let store = Store::open(&sqlite_url(dir.path())).await.unwrap();
        store.close().await;
        let options = SqliteConnectOptions::from_str(&sqlite_url(dir.path()))
            .unwrap()
            .journal_mode(SqliteJournalMode::Wal)
            .synchronous(SqliteSynchronous::Full);
        let connection = SqliteConnection::connect_with(&options).await.unwrap();
        Self { _dir: dir, connection, slot: 1 }
    }

    async fn time_inserts(&mut self, batches: u64) -> Duration {
        let start = clock::monotonic();
        for _ in 0..batches {
            let slot = self.slot;
            self.slot += 1;
            let mut tx = self.connection.begin_with("BEGIN IMMEDIATE").await.unwrap();
            for series in 0..ROWS_PER_BATCH as i64 {
                sqlx::query(INSERT_SQL)
                    .bind(series)
                    .bind(slot * 1_000_000)
                    .bind(slot)
                    .bind("192.0.2.7:443")
                    .bind(slot)
                    .execute(&mut *tx)
                    .await
                    .unwrap();
            }
            tx.commit().await.unwrap();
        }
        start.elapsed()
    }
}

fn bench_postgres(criterion: &mut Criterion, runtime: &Runtime) {
    let mut group = criterion.benchmark_group("ingest_postgres");
    group.sample_size(20).throughput(Throughput::Elements(ROWS_PER_BATCH as u64));
    let mut baseline = runtime.block_on(Fixture::new(1));
    group.bench_function(BenchmarkId::new("bare", ROWS_PER_BATCH), |bencher| {
        bencher.iter_custom(|batches| runtime.block_on(baseline.time_inserts(batches)));
    });

    group.throughput(Throughput::Elements((ROWS_PER_BATCH * AGENT_COUNT) as u64));
    let mut eight_agents = runtime.block_on(Fixture::new(AGENT_COUNT));
    group.bench_function(BenchmarkId::new("eight_agents", ROWS_PER_BATCH), |bencher| {
        bencher.iter_custom(|rounds| runtime.block_on(eight_agents.time_ingest(rounds)));
    });
    group.finish();
}

fn bench_ingest(criterion: &mut Criterion) {
    let runtime = Runtime::new().unwrap();
    if std::env::var_os("DATABASE_URL").is_some() {
        return bench_postgres(criterion, &runtime);
    }

    let mut group = criterion.benchmark_group("ingest_sqlite");
    group.sample_size(20).throughput(Throughput::Elements(ROWS_PER_BATCH as u64));
    let mut baseline = runtime.block_on(InsertBaseline::new());
    group.bench_function(BenchmarkId::new("bare", ROWS_PER_BATCH), |bencher| {
        bencher.iter_custom(|batches| runtime.block_on(baseline.time_inserts(batches)));
    });

    let mut one_agent = runtime.block_on(Fixture::new(1));
    group.bench_function(BenchmarkId::new("one_agent", ROWS_PER_BATCH), |bencher| {
        bencher.iter_custom(|batches| runtime.block_on(one_agent.time_ingest(batches)));
    });

    group.throughput(Throughput::Elements((ROWS_PER_BATCH * AGENT_COUNT) as u64));
    let mut eight_agents = runtime.block_on(Fixture::new(AGENT_COUNT));
    group.bench_function(BenchmarkId::new("eight_agents", ROWS_PER_BATCH), |bencher| {
        bencher.iter_custom(|rounds| runtime.block_on(eight_agents.time_ingest(rounds)));
    });
    group.finish();
    bench_correlation(criterion, &runtime);
}

fn bench_correlation(criterion: &mut Criterion, runtime: &Runtime) {
    let mut group = criterion.benchmark_group("correlation_sqlite");
    group.sample_size(10).throughput(Throughput::Elements(ROWS_PER_BATCH as u64));
    for (name, changes_per_batch) in [("no_change", 0), ("one_percent", FAILURES_PER_BATCH)] {
        let mut fixture = runtime.block_on(Fixture::with_recent_slots(ROWS_PER_BATCH));
        group.bench_function(BenchmarkId::new(name, ROWS_PER_BATCH), |bencher| {
            bencher.iter_custom(|batches| {
                runtime.block_on(fixture.time_state_changes(batches, changes_per_batch))
            });
        });
    }

    group.throughput(Throughput::Elements(UPSTREAM_MONITORS as u64));
    for (step, name) in [(0, "all_begin_to_fail"), (1, "all_go_on_failing")] {
        let mut fixture = runtime.block_on(Fixture::with_recent_slots(UPSTREAM_MONITORS));
        group.bench_function(BenchmarkId::new(name, UPSTREAM_MONITORS), |bencher| {
            bencher.iter_custom(|iterations| {
                runtime.block_on(fixture.time_upstream_outage(iterations))[step]
            });
        });
    }
    group.finish();
}

criterion_group!(benches, bench_ingest);
criterion_main!(benches);
