//! Reads an Uptime Kuma SQLite database into the JSON backup format.

use crate::upload::{File, MemoryBudget, TOO_LARGE_MESSAGE};
use anyhow::{Context, Result};
use futures_util::TryStreamExt;
use serde_json::{Value, json};
use sqlx::sqlite::{SqliteConnectOptions, SqliteRow};
use sqlx::{Column, Connection, Row, SqliteConnection};
use std::path::Path;

/// Selects a monitor's tags. The output is truncated because a join can repeat a long string many
/// times, but the limits are far above those for labels.
const TAGS_SQL: &str = "(SELECT json_group_array(json_object('name', name, 'value', value)) FROM
    (SELECT substr(tag.name, 1, 1000) AS name, substr(monitor_tag.value, 1, 1000) AS value
    FROM monitor_tag JOIN tag ON tag.id = monitor_tag.tag_id WHERE monitor_tag.monitor_id = monitor.id
    LIMIT 1000))";
const NOTIFICATION_IDS_SQL: &str =
    "(SELECT json_group_array(notification_id) FROM monitor_notification
    WHERE monitor_id = monitor.id)";
/// Selects status pages with their groups and each group's monitor IDs.
const PAGES_SQL: &str = "SELECT json_object('name', slug, 'title', title, 'published', published,
        'host', (SELECT domain FROM status_page_cname c WHERE c.status_page_id = p.id LIMIT 1),
        'groups', json((SELECT json_group_array(json(json_object('name', g.name, 'monitors',
                json((SELECT json_group_array(CAST(m.monitor_id AS INTEGER) ORDER BY m.weight, m.id)
                    FROM monitor_group m WHERE m.group_id = g.id)))) ORDER BY g.weight, g.id)
            FROM \"group\" g WHERE g.status_page_id = p.id))
        ) AS page FROM status_page p ORDER BY id";

/// Maximum number of SQLite instructions per statement when reading an uploaded database.
const MAX_INSTRUCTIONS: i32 = 50_000_000;
/// The bytes of the SQLite header that indicate whether the database uses a write-ahead log.
const JOURNAL_MODE_RANGE: std::ops::Range<usize> = 18..20;
/// Lists the tables that are safe to read. Views and tables with generated columns are excluded,
/// because they execute SQL from the file.
const TABLES_SQL: &str = "SELECT name FROM pragma_table_list t WHERE CASE type WHEN 'table'
    THEN NOT EXISTS (SELECT 1 FROM pragma_table_xinfo(t.name) WHERE hidden) END";

pub(super) async fn read(path: &Path) -> Result<Value> {
    let options = SqliteConnectOptions::new().filename(path).read_only(true);
    let connection =
        SqliteConnection::connect_with(&options).await.context("cannot open the database")?;
    read_as_backup(connection, path, |_| true).await
}

/// Reads an uploaded database by opening it in memory.
pub(crate) async fn read_upload(mut file: File, budget: &MemoryBudget) -> Result<Value> {
    // Disable the write-ahead log, which in-memory databases don't support.
    file.content.get_mut(JOURNAL_MODE_RANGE).unwrap_or_default().fill(1);
    let options = SqliteConnectOptions::new().in_memory(true).row_buffer_size(1);
    let options = options.pragma("trusted_schema", "OFF").pragma("cell_size_check", "ON");
    let mut connection = SqliteConnection::connect_with(&options).await?;
    connection.deserialize(None, file.content.as_slice().try_into()?, true).await?;
    connection.lock_handle().await?.set_progress_handler(MAX_INSTRUCTIONS, || false);
    read_as_backup(connection, Path::new(&file.name), |row| budget.consume(row)).await
}

async fn read_as_backup(
    mut connection: SqliteConnection,
    path: &Path,
    fits_budget: impl Fn(&Value) -> bool,
) -> Result<Value> {
    let mut fetch_rows = async |sql: &str| -> Result<Vec<Value>> {
        let mut stream = sqlx::query(sqlx::AssertSqlSafe(sql)).fetch(&mut connection);
        let mut rows = Vec::new();
        while let Some(row) = stream.try_next().await.context("cannot read the database")? {
            let row = row_to_json(&row);
            anyhow::ensure!(fits_budget(&row), TOO_LARGE_MESSAGE);
            rows.push(row);
        }
        Ok(rows)
    };

    // Check which tables exist, because older versions of Uptime Kuma lack some of them.
    let tables = fetch_rows(TABLES_SQL).await?;
    let has_tables =
        |names: &[&str]| names.iter().all(|name| tables.contains(&json!({ "name": name })));
    anyhow::ensure!(
        has_tables(&["monitor"]),
        "{} is not an Uptime Kuma database: the `monitor` table is missing",
        path.display()
    );

    let tags = if has_tables(&["tag", "monitor_tag"]) { TAGS_SQL } else { "NULL" };
    let notification_ids =
        if has_tables(&["monitor_notification"]) { NOTIFICATION_IDS_SQL } else { "NULL" };
    let extra_columns = format!("{tags} AS tags, {notification_ids} AS notificationIDList");
    let monitors =
        fetch_rows(&format!("SELECT *, {extra_columns} FROM monitor ORDER BY id")).await?;

    let mut pages = Vec::<Value>::new();
    let mut notifications = Vec::new();
    if has_tables(&["status_page", "group", "monitor_group", "status_page_cname"]) {
        for row in fetch_rows(PAGES_SQL).await? {
            pages.push(serde_json::from_str(row["page"].as_str().unwrap_or_default())?);
        }
    }
    if has_tables(&["notification"]) {
        notifications = fetch_rows("SELECT * FROM notification ORDER BY id").await?;
    }

    Ok(json!({ "monitorList": monitors, "notificationList": notifications, "pages": pages }))
}

/// Converts a row to a JSON object. Columns are read dynamically because their number and types
/// vary between versions.
fn row_to_json(row: &SqliteRow) -> Value {
    let column_value = |index: usize| {
        let integer = row.try_get::<Option<i64>, _>(index).map(Value::from);
        let number = integer.or_else(|_| row.try_get::<f64, _>(index).map(Value::from));
        number.or_else(|_| row.try_get::<String, _>(index).map(Value::from)).unwrap_or_default()
    };
    row.columns().iter().map(|column| (column.name(), column_value(column.ordinal()))).collect()
}
