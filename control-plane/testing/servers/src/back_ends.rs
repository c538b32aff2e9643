//! Test databases, cloned from a template that each test binary migrates once.

use hyperverge_control_base::clock;
use hyperverge_control_store::{Store, params};
use sqlx::types::Uuid;
use sqlx::{AssertSqlSafe, Connection, PgConnection};
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};
use url::Url;

/// Environment variable containing a PostgreSQL superuser URL, set by `scripts/test-environment`.
const POSTGRES_URL_ENV: &str = "HYPERVERGE_TEST_POSTGRES_URL";
/// Environment variable that `make test-system` sets when it reruns the `make test` suite on
/// PostgreSQL.
const SKIP_SQLITE_ENV: &str = "HYPERVERGE_TEST_SKIP_SQLITE";

/// Runs `test` on a new SQLite database, and again on PostgreSQL if a server is configured.
///
/// `make test-system` always configures one, so CI covers both databases.
pub async fn on_both_databases<F>(test: impl Fn(Store) -> F)
where
    F: Future<Output = ()>,
{
    let skip_sqlite = std::env::var_os(SKIP_SQLITE_ENV).is_some();
    if !skip_sqlite {
        let dir = tempfile::tempdir().unwrap();
        let store = sqlite_store(dir.path()).await;
        test(store.clone()).await;
        store.close().await;
    }

    if skip_sqlite || std::env::var_os(POSTGRES_URL_ENV).is_some() {
        on_postgres(test).await;
    }
}

/// Runs `test` on a new, migrated PostgreSQL database.
pub async fn on_postgres<F: Future>(test: impl FnOnce(Store) -> F) -> F::Output {
    let name = create_database(&postgres_template().await).await;
    let store = Store::open(&database_url(&name)).await.unwrap();
    let output = test(store.clone()).await;
    store.close().await;

    // Drop the database, because hundreds of leftovers would add up to gigabytes.
    execute_as_admin(format!("DROP DATABASE {name} WITH (FORCE)")).await;
    output
}

/// Opens a new, migrated SQLite database in `dir`.
pub async fn sqlite_store(dir: &Path) -> Store {
    let path = dir.join("store.db");
    fs::copy(sqlite_template().await, &path).unwrap();
    open_sqlite(&path).await
}

/// Creates an empty PostgreSQL database, without tables, and returns its URL.
pub async fn fresh_postgres() -> String {
    database_url(&create_database("template1").await)
}

/// Executes an SQL statement in its own transaction.
pub async fn execute(store: &Store, sql: &'static str) {
    let mut tx = store.begin().await.unwrap();
    tx.execute(sql, params![]).await.unwrap();
    tx.commit().await.unwrap();
}

/// Returns the path of the template, which is stored next to the test binary.
async fn sqlite_template() -> PathBuf {
    let binary = std::env::current_exe().unwrap();
    let template = binary.with_extension("template.db");

    // Tests run in parallel threads or processes, and only the first one should migrate.
    let lock = File::create(binary.with_extension("template.lock")).unwrap();
    lock.lock().unwrap();
    if !template.exists() || modified_at(&template) < modified_at(&binary) {
        let dir = tempfile::tempdir_in(binary.parent().unwrap()).unwrap();
        let temp_path = dir.path().join("draft.db");
        let store = open_sqlite(&temp_path).await;
        store.close().await;
        let wal = fs::metadata(dir.path().join("draft.db-wal")).map_or(0, |wal| wal.len());
        assert_eq!(wal, 0, "closing the store must move every page into the database file");
        fs::rename(temp_path, &template).unwrap();
    }
    lock.unlock().unwrap();
    template
}

/// Returns the name of the template database.
async fn postgres_template() -> String {
    // The migrations are compiled into the test binary, so a rebuild needs a new template.
    let build_time =
        modified_at(&std::env::current_exe().unwrap()).duration_since(UNIX_EPOCH).unwrap();
    let template = format!("hv_template_{}", build_time.as_nanos());

    // The lock is released when the connection closes.
    let mut admin = PgConnection::connect(&server_url()).await.unwrap();
    let lock = sqlx::query("SELECT pg_advisory_lock(hashtext($1))").bind(&template);
    lock.execute(&mut admin).await.unwrap();
    let exists_query = sqlx::query("SELECT 1 FROM pg_database WHERE datname = $1").bind(&template);
    if exists_query.fetch_optional(&mut admin).await.unwrap().is_none() {
        let temp_name = create_database("template1").await;
        Store::open(&database_url(&temp_name)).await.unwrap().close().await;
        execute_as_admin(format!("ALTER DATABASE {temp_name} RENAME TO {template}")).await;
    }
    admin.close().await.unwrap();
    template
}

/// Clones `template`, and returns the name of the new database.
async fn create_database(template: &str) -> String {
    let name = format!("hv_{}", clock::new_id::<Uuid>().simple());
    execute_as_admin(format!("CREATE DATABASE {name} TEMPLATE {template}")).await;
    name
}

async fn execute_as_admin(statement: String) {
    let mut admin = PgConnection::connect(&server_url()).await.unwrap();
    sqlx::raw_sql(AssertSqlSafe(statement)).execute(&mut admin).await.unwrap();
    admin.close().await.unwrap();
}

async fn open_sqlite(path: &Path) -> Store {
    Store::open(&format!("sqlite://{}", path.display())).await.unwrap()
}

fn server_url() -> String {
    std::env::var(POSTGRES_URL_ENV).unwrap_or_else(|_| {
        panic!("{POSTGRES_URL_ENV} is not set; run this with `make test-system`")
    })
}

fn database_url(name: &str) -> String {
    let mut url = Url::parse(&server_url()).unwrap();
    url.set_path(name);
    url.into()
}

fn modified_at(path: &Path) -> SystemTime {
    fs::metadata(path).unwrap().modified().unwrap()
}
