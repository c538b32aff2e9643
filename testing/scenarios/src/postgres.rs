//! Creates a per-test database on the PostgreSQL server at `HYPERVERGE_TEST_POSTGRES_URL`.

use crate::environment::required_env;
use anyhow::{Context, Result};
use hyperverge_cli::fleet::FleetConfig;
use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions, Connection, PgConnection};

/// A temporary PostgreSQL database.
#[derive(Debug)]
pub(crate) struct ScratchDatabase {
    server: PgConnectOptions,
    name: String,
}

impl ScratchDatabase {
    /// Creates a database and configures the control planes in `workspace` to use it.
    pub(crate) async fn create(workspace: &mut FleetConfig) -> Result<Self> {
        let url = required_env("HYPERVERGE_TEST_POSTGRES_URL")?;
        let server: PgConnectOptions = url.parse().context("HYPERVERGE_TEST_POSTGRES_URL")?;
        // Derive the name from the temporary directory's name, which is unique enough.
        let dir_name = workspace.dir.file_name().unwrap_or_default().to_string_lossy();
        let name: String =
            dir_name.chars().map(|c| if c.is_ascii_alphanumeric() { c } else { '_' }).collect();
        let name = name.to_ascii_lowercase();

        let scratch = Self { server, name };
        scratch.execute(&format!("CREATE DATABASE {}", scratch.name)).await?;
        workspace.control_plane_env.push(("HYPERVERGE_DATABASE__URL".to_owned(), scratch.url()));
        Ok(scratch)
    }

    /// Returns the database URL, including the password.
    pub(crate) fn url(&self) -> String {
        self.server.clone().database(&self.name).to_url_lossy().to_string()
    }

    /// Runs SQL statements, such as a dump, in this database.
    pub(crate) async fn run_script(&self, script: &str) -> Result<()> {
        let mut connection = self.connect().await?;
        let statements = sqlx::AssertSqlSafe(script.to_owned());
        sqlx::raw_sql(statements).execute(&mut connection).await.context("running SQL")?;
        Ok(connection.close().await?)
    }

    /// Returns the names of the tables in which a row contains `text`.
    pub(crate) async fn tables_containing(&self, text: &str) -> Result<Vec<String>> {
        const LIST_TABLES_SQL: &str =
            "SELECT quote_ident(tablename) FROM pg_tables WHERE schemaname = 'public'";
        let mut connection = self.connect().await?;
        let tables: Vec<String> =
            sqlx::query_scalar(LIST_TABLES_SQL).fetch_all(&mut connection).await?;

        let mut matching_tables = Vec::new();
        for table in tables {
            let sql = format!("SELECT 1 FROM {table} t WHERE strpos(t::text, $1) > 0 LIMIT 1");
            let query = sqlx::query(sqlx::AssertSqlSafe(sql)).bind(text);
            if query.fetch_optional(&mut connection).await?.is_some() {
                matching_tables.push(table);
            }
        }
        connection.close().await?;
        Ok(matching_tables)
    }

    async fn connect(&self) -> Result<PgConnection> {
        let options = self.server.clone().database(&self.name);
        Ok(PgConnection::connect_with(&options).await?)
    }

    /// Drops the database, even if clients are still connected.
    pub(crate) async fn drop_database(self) -> Result<()> {
        self.execute(&format!("DROP DATABASE {} WITH (FORCE)", self.name)).await
    }

    async fn execute(&self, statement: &str) -> Result<()> {
        let mut connection = PgConnection::connect_with(&self.server)
            .await
            .context("connecting to HYPERVERGE_TEST_POSTGRES_URL")?;
        // Safe because `create` restricts the database name to letters, digits and underscores.
        sqlx::query(sqlx::AssertSqlSafe(statement.to_owned())).execute(&mut connection).await?;
        Ok(connection.close().await?)
    }
}
