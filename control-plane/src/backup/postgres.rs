//! Builds `pg_dump` and `pg_restore` command lines, and connects to PostgreSQL. Unlike
//! [`hyperverge_control_store::Store::open`], connecting here doesn't create any tables.

use super::{BackupError, database_error};
use hyperverge_control_base::settings::postgres_urls;
use hyperverge_control_store::writable_postgres;
use sqlx::Connection;
use sqlx::postgres::PgConnection;
use std::path::Path;
use url::Url;

/// Returns the `pg_dump` command line for the database. The password is omitted, so `pg_dump`
/// prompts for it.
pub(super) fn dump_command(urls: &str, file: &Path) -> String {
    let dump = shell_quote(&dump_file_name(file));
    format!("pg_dump --format=custom --file={dump} {}", shell_quote(&without_password(urls)))
}

/// Returns the `pg_restore` command line that loads the dump into an empty database.
pub(super) fn restore_command(urls: &str, file: &Path) -> String {
    let dump = shell_quote(&dump_file_name(file));
    let url = shell_quote(&without_password(urls));
    format!("pg_restore --no-owner --exit-on-error --single-transaction --dbname={url} {dump}")
}

fn dump_file_name(file: &Path) -> String {
    format!("{}.pgdump", file.display())
}

/// Returns the first URL in `urls`, with the password removed.
fn without_password(urls: &str) -> String {
    let first_url = postgres_urls::server_urls(urls).into_iter().next().unwrap_or_default();
    let Ok(mut url) = Url::parse(&first_url) else { return "postgres://…".to_owned() };
    // Ignore the error, which only occurs for URLs that can't have a password.
    url.set_password(None).ok();

    let params: Vec<(String, String)> = url
        .query_pairs()
        .filter_map(|(key, value)| Some((libpq_param_name(&key)?.to_owned(), value.into())))
        .collect();
    url.set_query(None);
    if !params.is_empty() {
        url.query_pairs_mut().extend_pairs(params);
    }
    url.into()
}

/// Translates a URL parameter name for `pg_dump` and `pg_restore`. Returns `None` if the parameter
/// must be omitted.
fn libpq_param_name(key: &str) -> Option<&str> {
    match key {
        "password" | "statement-cache-capacity" => None,
        "ssl-mode" => Some("sslmode"),
        "ssl-root-cert" | "ssl-ca" => Some("sslrootcert"),
        "ssl-cert" => Some("sslcert"),
        "ssl-key" => Some("sslkey"),
        other => Some(other),
    }
}

/// Quotes `word` for a POSIX shell.
fn shell_quote(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}

/// Connects to the primary server, because a standby doesn't list the control planes' sessions.
pub(super) async fn connect(urls: &str) -> Result<PgConnection, BackupError> {
    let to_error = || database_error("database.url");
    let servers = postgres_urls::parse_servers(urls).map_err(to_error())?;
    let server = writable_postgres(&servers).await;
    let server =
        server.map_err(|reason| BackupError::Rejected(format!("database.url: {reason}")))?;
    PgConnection::connect_with(&server).await.map_err(to_error())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_omit_password_and_are_shell_quoted() {
        let urls =
            "postgres://hv:hunter2@db.example/hv?ssl-mode=require&password=x,postgres://b/hv";
        let dump = dump_command(urls, Path::new("/srv/it's.backup"));
        assert_eq!(
            dump,
            r"pg_dump --format=custom --file='/srv/it'\''s.backup.pgdump' 'postgres://hv@db.example/hv?sslmode=require'"
        );
        assert!(!restore_command(urls, Path::new("b")).contains("hunter2"));
    }
}
