//! Reads the tables and columns of a PostgreSQL database.

use super::rows::ColumnType;
use sqlx::{AssertSqlSafe, PgConnection};

/// A column's name, its type, and whether it is backed by a sequence.
type Column = (String, ColumnType, bool);

/// The schema of a table that exists in both databases.
#[derive(Debug)]
pub struct TableSchema {
    pub name: String,
    pub(super) columns: Vec<Column>,
}

impl TableSchema {
    /// Returns the comma-separated, quoted column names, each preceded by `prefix`.
    pub(super) fn column_list(&self, prefix: &str) -> String {
        let names =
            self.columns.iter().map(|(name, ..)| format!("{prefix}{}", quote_identifier(name)));
        names.collect::<Vec<_>>().join(", ")
    }

    /// Returns a query that selects all rows.
    ///
    /// Columns are qualified with a table alias, because SQLite would otherwise treat a missing
    /// column as a string literal.
    pub(super) fn select_all_sql(&self) -> AssertSqlSafe<String> {
        AssertSqlSafe(format!(
            "SELECT {} FROM {} t",
            self.column_list("t."),
            quote_identifier(&self.name)
        ))
    }
}

pub(super) fn quote_identifier(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

/// Loads the schemas of the named tables, ordered so that each table follows the tables that it
/// references.
pub(super) async fn load_tables(
    conn: &mut PgConnection,
    names: &[String],
) -> sqlx::Result<Vec<TableSchema>> {
    const SQL: &str = "WITH RECURSIVE chains (id, depth) AS (
            SELECT CAST(to_regclass(quote_ident(name)) AS oid), 0 FROM unnest($1) AS name
            UNION SELECT k.conrelid, c.depth + 1 FROM chains c
                JOIN pg_constraint k ON k.confrelid = c.id AND k.conrelid <> c.id
                WHERE c.depth < cardinality($1))
        SELECT CAST(t.relname AS TEXT), CAST(a.attname AS TEXT), format_type(a.atttypid, NULL),
            pg_get_serial_sequence(quote_ident(t.relname), a.attname) IS NOT NULL
        FROM (SELECT id, MAX(depth) AS depth FROM chains GROUP BY id) AS c
        JOIN pg_class t ON t.oid = c.id AND t.relname = ANY($1)
        JOIN pg_attribute a ON a.attrelid = c.id
        WHERE a.attnum > 0 AND NOT a.attisdropped AND a.attgenerated = ''
        ORDER BY c.depth, t.relname, a.attnum";

    let rows: Vec<(String, String, String, bool)> =
        sqlx::query_as(SQL).bind(names).fetch_all(conn).await?;

    let mut tables = Vec::new();
    for rows in rows.chunk_by(|a, b| a.0 == b.0) {
        let columns = rows.iter().map(|(_, name, kind, has_sequence)| {
            let unknown_type_error = |_| sqlx::Error::TypeNotFound { type_name: kind.clone() };
            Ok((name.clone(), kind.parse().map_err(unknown_type_error)?, *has_sequence))
        });
        let columns = columns.collect::<sqlx::Result<_>>()?;
        tables.push(TableSchema { name: rows[0].0.clone(), columns });
    }
    Ok(tables)
}
