//! Reads an Uptime Kuma SQLite database into the JSON backup format.

use crate::upload::{Budget, File, TOO_LARGE};
use anyhow::{Context, Result};
use futures_util::TryStreamExt;
use serde_json::{Value, json};
use sqlx::sqlite::{SqliteConnectOptions, SqliteRow};
use sqlx::{Column, Connection, Row, SqliteConnection};
use std::path::Path;

/// Selects a monitor's tags. The output is truncated because a join can repeat a long string many
/// times, but the limits are far above those for labels.
const TAGS: &str = "(SELECT json_group_array(json_object('name', name, 'value', value)) FROM
    (SELECT substr(tag.name, 1, 1000) AS name, substr(monitor_tag.value, 1, 1000) AS value
    FROM monitor_tag JOIN tag ON tag.id = monitor_tag.tag_id WHERE monitor_tag.monitor_id = monitor.id
    LIMIT 1000))";
const NOTIFIED: &str = "(SELECT json_group_array(notification_id) FROM monitor_notification
    WHERE monitor_id = monitor.id)";
/// Selects status pages with their groups and each group's monitor IDs.
const PAGES: &str = "SELECT json_object('name', slug, 'title', title, 'published', published,
        'host', (SELECT domain FROM status_page_cname c WHERE c.status_page_id = p.id LIMIT 1),
        'groups', (SELECT json_group_array(json_object('name', g.name, 'monitors',
                (SELECT json_group_array(CAST(m.monitor_id AS INTEGER)) FROM
                    (SELECT * FROM monitor_group ORDER BY weight, id) m WHERE m.group_id = g.id)))
            FROM (SELECT * FROM \"group\" ORDER BY weight, id) g WHERE g.status_page_id = p.id)
        ) AS page FROM status_page p ORDER BY id";

/// Maximum number of SQLite instructions per statement when reading an uploaded database.
const INSTRUCTIONS: i32 = 50_000_000;
/// The bytes of the SQLite header that indicate whether the database uses a write-ahead log.
const JOURNAL_VERSIONS: std::ops::Range<usize> = 18..20;
/// Lists the tables that are safe to read. Views and tables with generated columns are excluded,
/// because they execute SQL from the file.
const TABLES: &str = "SELECT name FROM pragma_table_list t WHERE CASE type WHEN 'table'
    THEN NOT EXISTS (SELECT 1 FROM pragma_table_xinfo(t.name) WHERE hidden) END";

pub(super) async fn read(path: &Path) -> Result<Value> {
    let options = SqliteConnectOptions::new().filename(path).read_only(true);
    let connection =
        SqliteConnection::connect_with(&options).await.context("opening the database")?;
    backup(connection, path, |_| true).await
}

/// Reads an uploaded database by opening it in memory.
pub(crate) async fn read_upload(mut file: File, budget: &Budget) -> Result<Value> {
    // Disable the write-ahead log, which in-memory databases don't support.
    file.content.get_mut(JOURNAL_VERSIONS).unwrap_or_default().fill(1);
    let options = SqliteConnectOptions::new().in_memory(true).row_buffer_size(1);
    let options = options.pragma("trusted_schema", "OFF").pragma("cell_size_check", "ON");
    let mut connection = SqliteConnection::connect_with(&options).await?;
    connection.deserialize(None, file.content.as_slice().try_into()?, true).await?;
    connection.lock_handle().await?.set_progress_handler(INSTRUCTIONS, || false);
    backup(connection, Path::new(&file.name), |row| budget.take(row)).await
}

async fn backup(
    mut connection: SqliteConnection,
    path: &Path,
    fits: impl Fn(&Value) -> bool,
) -> Result<Value> {
    let mut rows = async |sql: &str| -> Result<Vec<Value>> {
        let mut stream = sqlx::query(sqlx::AssertSqlSafe(sql)).fetch(&mut connection);
        let mut rows = Vec::new();
        while let Some(row) = stream.try_next().await.context("reading the database")? {
            let row = object(&row);
            anyhow::ensure!(fits(&row), TOO_LARGE);
            rows.push(row);
        }
        Ok(rows)
    };

    // Check which tables exist, because older versions of Uptime Kuma lack some of them.
    let tables = rows(TABLES).await?;
    let has = |names: &[&str]| names.iter().all(|name| tables.contains(&json!({ "name": name })));
    anyhow::ensure!(
        has(&["monitor"]),
        "{} is not a database of Uptime Kuma: it has no table `monitor`",
        path.display()
    );

    let tags = if has(&["tag", "monitor_tag"]) { TAGS } else { "NULL" };
    let notified = if has(&["monitor_notification"]) { NOTIFIED } else { "NULL" };
    let more = format!("{tags} AS tags, {notified} AS notificationIDList");
    let monitors = rows(&format!("SELECT *, {more} FROM monitor ORDER BY id")).await?;

    let (mut pages, mut notifications) = (Vec::<Value>::new(), Vec::new());
    if has(&["status_page", "group", "monitor_group", "status_page_cname"]) {
        for row in rows(PAGES).await? {
            pages.push(serde_json::from_str(row["page"].as_str().unwrap_or_default())?);
        }
    }
    if has(&["notification"]) {
        notifications = rows("SELECT * FROM notification ORDER BY id").await?;
    }

    Ok(json!({ "monitorList": monitors, "notificationList": notifications, "pages": pages }))
}

/// Converts a row to a JSON object. Columns are read dynamically because their number and types
/// vary between versions.
fn object(row: &SqliteRow) -> Value {
    let value = |at: usize| {
        let whole = row.try_get::<Option<i64>, _>(at).map(Value::from);
        let number = whole.or_else(|_| row.try_get::<f64, _>(at).map(Value::from));
        number.or_else(|_| row.try_get::<String, _>(at).map(Value::from)).unwrap_or_default()
    };
    row.columns().iter().map(|column| (column.name(), value(column.ordinal()))).collect()
}
