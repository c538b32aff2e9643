//! Database errors, classified by how callers should handle them.

use hyperverge_protocol::version::MINIMUM_VERSION;

/// An error from a database operation. The driver's message is available from the source chain
/// rather than from `Display`.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("database URL must start with sqlite:// or postgres://")]
    InvalidUrl,
    #[error("failed to open the database")]
    Open(#[source] sqlx::Error),
    #[error("the database schema is not compatible with this version of HyperVerge")]
    Migrate(#[source] sqlx::migrate::MigrateError),
    #[error(
        "control planes older than {minimum} are still using the database ({0}); stop them, \
         or upgrade them to {minimum} first",
        minimum = MINIMUM_VERSION
    )]
    OlderVersionRunning(String),
    #[error("the migration to this database did not finish; run `migrate-to` again")]
    UnfinishedCopy,
    /// A unique constraint was violated. Callers can infer the constraint from the statement they
    /// ran.
    #[error("a record with this key already exists")]
    Conflict,
    /// Two transactions conflicted. The caller may retry the whole transaction.
    #[error("the transaction conflicted with another and can be retried")]
    Busy(#[source] sqlx::Error),
    /// The disk is full or the server is unreachable. Nothing was stored, and a later retry may
    /// succeed.
    #[error("the database is not available")]
    Unavailable(#[source] sqlx::Error),
    /// No PostgreSQL server accepts writes. The message lists each server and its error.
    #[error("the database is not available: {0}")]
    NoWritableServer(String),
    /// Every PostgreSQL server rejected the initial login, so retrying will not help.
    #[error("the database is not available: {0}")]
    LoginRejected(String),
    /// A string contains a NUL character, which PostgreSQL cannot store.
    #[error("text must not contain the NUL character (U+0000)")]
    NulCharacter,
    #[error("database error")]
    Database(#[source] sqlx::Error),
    #[error("database column {column} contains an invalid value")]
    Column {
        column: &'static str,
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
}

impl StoreError {
    /// Returns `true` if retrying the whole transaction may succeed.
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Busy(_))
    }

    /// Returns `true` if the database is unavailable, in which case the caller should wait before
    /// retrying.
    pub fn is_unavailable(&self) -> bool {
        matches!(self, Self::Unavailable(_) | Self::NoWritableServer(_))
    }
}

impl From<sqlx::Error> for StoreError {
    fn from(error: sqlx::Error) -> Self {
        use sqlx::Error;
        let Some(database_error) = error.as_database_error() else {
            let is_unavailable = matches!(
                error,
                Error::Io(_)
                    | Error::Tls(_)
                    | Error::PoolTimedOut
                    | Error::PoolClosed
                    | Error::WorkerCrashed
            );
            return if is_unavailable { Self::Unavailable(error) } else { Self::Database(error) };
        };

        if database_error.is_unique_violation() {
            return Self::Conflict;
        }

        let code = database_error.code().unwrap_or_default();
        match code.parse::<i32>() {
            // SQLite error codes are numeric, with the primary result code in the low byte.
            Ok(number) if code.len() < 5 => match number & 0xff {
                SQLITE_BUSY | SQLITE_LOCKED => Self::Busy(error),
                SQLITE_NOMEM | SQLITE_READONLY | SQLITE_IOERR | SQLITE_FULL | SQLITE_CANTOPEN
                | SQLITE_PROTOCOL => Self::Unavailable(error),
                _ => Self::Database(error),
            },
            // PostgreSQL uses five-character SQLSTATE codes, whose first two characters are the
            // error class.
            _ => match (&*code, code.get(..2).unwrap_or_default()) {
                ("40001" | "40P01" | "55P03", _) => Self::Busy(error),
                ("22021", _) => Self::NulCharacter,
                // These codes cover statement timeouts, read-only servers, lost connections,
                // exhausted resources (disk, memory or connections), shutdowns and I/O errors.
                ("57014" | "25006" | "25P03" | "57P01" | "57P02" | "57P03" | "57P05", _)
                | (_, "08" | "53" | "58") => Self::Unavailable(error),
                _ => Self::Database(error),
            },
        }
    }
}

const SQLITE_BUSY: i32 = 5;
const SQLITE_LOCKED: i32 = 6;
const SQLITE_NOMEM: i32 = 7;
const SQLITE_READONLY: i32 = 8;
const SQLITE_IOERR: i32 = 10;
const SQLITE_FULL: i32 = 13;
const SQLITE_CANTOPEN: i32 = 14;
const SQLITE_PROTOCOL: i32 = 15;
