//! Finds the first PostgreSQL server that accepts writes.

use crate::limits::POSTGRES_CONNECT;
use hyperverge_control_base::settings::postgres_tls;
use hyperverge_control_base::telemetry;
use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions, Connection, PgConnection};

const TOO_MANY_CONNECTIONS: &str = "53300";
/// SQLSTATE returned when `pg_hba.conf` has no matching entry or the user is unknown.
const NOT_ALLOWED: &str = "28000";
/// SQLSTATEs for a rejected login: invalid authorisation, wrong password or unknown database.
const REFUSED_LOGIN: [&str; 3] = [NOT_ALLOWED, "28P01", "3D000"];
/// PgBouncer uses one SQLSTATE for all errors, so login failures must be recognised by their
/// message.
const POOLER: (&str, [&str; 3]) =
    ("08P01", ["authentication failed", "no such user", "no such database"]);

/// The error returned when no server accepts writes.
#[derive(Debug, thiserror::Error)]
#[error("{why}")]
pub struct NoServer {
    /// Describes why each server was unusable.
    pub(super) why: String,
    /// Number of servers that rejected the login.
    pub(super) refusals: usize,
}

/// Returns the first server that accepts writes, or a message describing why each server was
/// unusable.
pub async fn writable(servers: &[PgConnectOptions]) -> Result<PgConnectOptions, NoServer> {
    let (mut causes, mut full, mut refusals) = (Vec::new(), None, 0);
    for server in servers {
        let cause = match tokio::time::timeout(POSTGRES_CONNECT, ask(server)).await {
            Ok((server, Ok(true))) => return Ok(server),
            Ok((_, Ok(false))) => "accepts no writes".to_owned(),
            Ok((server, Err(error))) => {
                full = full.or(has_code(&error, TOO_MANY_CONNECTIONS).then_some(server));
                refusals += usize::from(is_refused_login(&error));
                plain(&error)
            }
            Err(_) => format!("no answer within {POSTGRES_CONNECT:?}"),
        };
        causes.push(format!("{}: {cause}", name(server)));
    }

    // Fall back to a server that is working but has temporarily run out of connections.
    full.ok_or_else(|| NoServer { why: causes.join("; "), refusals })
}

pub(super) fn is_refused_login(error: &sqlx::Error) -> bool {
    let (code, words) = POOLER;
    REFUSED_LOGIN.iter().any(|code| has_code(error, code))
        || (has_code(error, code) && words.iter().any(|words| plain(error).contains(words)))
}

fn has_code(error: &sqlx::Error, code: &str) -> bool {
    error.as_database_error().and_then(|error| error.code()).is_some_and(|it| it == code)
}

/// Checks whether `server` accepts writes, retrying with the fallback TLS mode if authorisation
/// fails. Also returns the options that were used.
async fn ask(server: &PgConnectOptions) -> (PgConnectOptions, Result<bool, sqlx::Error>) {
    let first = accepts_writes(server).await;
    if first.as_ref().is_err_and(|error| has_code(error, NOT_ALLOWED))
        && let Some(other) = postgres_tls::second_choice(server)
        && let Ok(answer) = accepts_writes(&other).await
    {
        return (other, Ok(answer));
    }
    (server.clone(), first)
}

async fn accepts_writes(server: &PgConnectOptions) -> Result<bool, sqlx::Error> {
    const SQL: &str =
        "SELECT NOT pg_is_in_recovery() AND current_setting('transaction_read_only') = 'off'";
    let mut connection: PgConnection = server.connect().await?;
    // Use a transaction, because a pooler could otherwise prepare and execute the statement in
    // different sessions.
    let mut tx = connection.begin().await?;
    let writable = sqlx::query_scalar(SQL).persistent(false).fetch_one(&mut *tx).await?;
    tx.commit().await?;
    connection.close().await?;
    Ok(writable)
}

/// Returns the OS or server error message without the driver's prefix.
fn plain(error: &sqlx::Error) -> String {
    match error {
        sqlx::Error::Io(error) => error.to_string(),
        sqlx::Error::Database(error) => error.message().to_owned(),
        other => telemetry::chain(other),
    }
}

/// Returns a server's address, without credentials.
pub(super) fn name(server: &PgConnectOptions) -> String {
    match server.get_socket() {
        Some(socket) => socket.display().to_string(),
        None => format!("{}:{}", server.get_host(), server.get_port()),
    }
}
