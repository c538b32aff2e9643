//! Errors of the database, as far as callers must tell them apart.

/// A failed operation. `Display` leaves the driver's message to the source chain.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("database url must begin with sqlite:// or postgres://")]
    Url,
    #[error("the database cannot be opened")]
    Open(#[source] sqlx::Error),
    #[error("the database is of another version than this program")]
    Migrate(#[source] sqlx::migrate::MigrateError),
    #[error(
        "control planes of an older version use the database ({0}); stop them, since this version encrypts the secrets in it"
    )]
    Older(String),
    #[error("the database is an unfinished copy; run `migrate-to` again")]
    UnfinishedCopy,
    /// A unique key is taken. The caller knows which one from its statement.
    #[error("a row with this key exists")]
    Conflict,
    /// Two transactions conflicted. The caller may run the whole transaction again.
    #[error("the transaction conflicted with another and can be retried")]
    Busy(#[source] sqlx::Error),
    /// The disk is full, or the server does not answer. Nothing was stored, and a later attempt may
    /// succeed.
    #[error("the database is not available")]
    Unavailable(#[source] sqlx::Error),
    /// No PostgreSQL server accepts writes. The text names each with its cause.
    #[error("the database is not available: {0}")]
    NoServer(String),
    /// Every PostgreSQL server has refused the first login, so waiting does not help.
    #[error("the database is not available: {0}")]
    Refused(String),
    /// PostgreSQL stores every character but this one.
    #[error("a text contains the character U+0000")]
    Nul,
    #[error("the database failed")]
    Database(#[source] sqlx::Error),
    #[error("column {column} has a value that this program cannot read")]
    Column {
        column: &'static str,
        #[source]
        source: Box<dyn std::error::Error + Send + Sync>,
    },
}

impl StoreError {
    /// Whether running the whole transaction again may help.
    pub fn is_transient(&self) -> bool {
        matches!(self, Self::Busy(_))
    }

    /// Whether the database is away, so that only waiting helps.
    pub fn is_unavailable(&self) -> bool {
        matches!(self, Self::Unavailable(_) | Self::NoServer(_))
    }
}

impl From<sqlx::Error> for StoreError {
    fn from(error: sqlx::Error) -> Self {
        use sqlx::Error;
        let Some(database) = error.as_database_error() else {
            let away = matches!(
                error,
                Error::Io(_)
                    | Error::Tls(_)
                    | Error::PoolTimedOut
                    | Error::PoolClosed
                    | Error::WorkerCrashed
            );
            return if away { Self::Unavailable(error) } else { Self::Database(error) };
        };
        if database.is_unique_violation() {
            return Self::Conflict;
        }
        let code = database.code().unwrap_or_default();
        match code.parse::<i32>() {
            // SQLite has numbers. The low byte is the kind of error.
            Ok(number) if code.len() < 5 => match number & 0xff {
                SQLITE_BUSY | SQLITE_LOCKED => Self::Busy(error),
                SQLITE_NOMEM | SQLITE_READONLY | SQLITE_IOERR | SQLITE_FULL | SQLITE_CANTOPEN
                | SQLITE_PROTOCOL => Self::Unavailable(error),
                _ => Self::Database(error),
            },
            // PostgreSQL has five characters. The first two are the class.
            _ => match (&*code, code.get(..2).unwrap_or_default()) {
                ("40001" | "40P01" | "55P03", _) => Self::Busy(error),
                ("22021", _) => Self::Nul,
                // Statement took too long; read-only server; connection lost; no disk, memory or
                // connections; shut down; I/O error.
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
