//! Chooses one of the PostgreSQL servers, and another one when it fails.
//!
//! A pool belongs to one server. When a connection breaks or the server refuses writes, the pool
//! becomes suspected. The next transaction then looks for the first server that accepts writes, and
//! creates a new pool. This handles a failover, a restart and a changed DNS name. While no server
//! works, callers learn at once which one fails and why.

use crate::StoreError;
use crate::limits::{
    POSTGRES_ACQUIRE, POSTGRES_CONNECT, POSTGRES_CONNECTIONS, POSTGRES_LOOK, POSTGRES_STATEMENT,
};
use hyperverge_control_base::{clock, telemetry};
use hyperverge_logging::{debug, warn};
use sqlx::postgres::{PgConnectOptions, PgPool, PgPoolOptions};
use sqlx::{ConnectOptions, Connection, PgConnection};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{PoisonError, RwLock};
use std::time::Instant;
use tokio::sync::Mutex;

const TOO_MANY_CONNECTIONS: &str = "53300";
/// Unknown user, wrong password, unknown database.
const REFUSED_LOGIN: [&str; 3] = ["28000", "28P01", "3D000"];

#[derive(Debug)]
pub(super) struct Servers {
    options: Vec<PgConnectOptions>,
    current: RwLock<Current>,
    /// The newest suspected pool.
    suspected: AtomicU64,
    /// When the last search for a server failed, and why. Locked during a search.
    failed: Mutex<Option<(Instant, String)>>,
    /// When the server last answered although no connection was free.
    confirmed: Mutex<Option<Instant>>,
}

/// The pool in use. Pools have numbers, so that a late error of an old one does not affect the new
/// one.
#[derive(Debug, Clone)]
pub(super) struct Current {
    pub(super) pool: PgPool,
    pub(super) number: u64,
    server: PgConnectOptions,
}

impl Servers {
    /// Connects to the first server that accepts writes, and also returns its options.
    pub(super) async fn find(
        options: Vec<PgConnectOptions>,
    ) -> Result<(Self, PgConnectOptions), StoreError> {
        let failed = |(why, is_refused)| match is_refused {
            true => StoreError::Refused(why),
            false => StoreError::NoServer(why),
        };
        let server = search(&options).await.map_err(failed)?.clone();
        let current = Current { pool: pool(&server), number: 1, server: server.clone() };
        let servers = Self {
            options,
            current: RwLock::new(current),
            suspected: AtomicU64::new(0),
            failed: Mutex::default(),
            confirmed: Mutex::default(),
        };
        Ok((servers, server))
    }

    pub(super) fn options(&self) -> &[PgConnectOptions] {
        &self.options
    }

    /// The pool from which to take a connection.
    pub(super) async fn current(&self) -> Result<Current, StoreError> {
        let asked = clock::monotonic();
        if let Some(current) = self.trusted() {
            return Ok(current);
        }
        let mut failed = self.failed.lock().await;
        if let Some(current) = self.trusted() {
            return Ok(current);
        }
        if let Some((at, why)) = &*failed
            && (*at >= asked || at.elapsed() < POSTGRES_LOOK)
        {
            return Err(StoreError::NoServer(why.clone()));
        }
        match writable(&self.options).await {
            Ok(server) => {
                *failed = None;
                Ok(self.replace(server))
            }
            Err(why) => {
                *failed = Some((clock::monotonic(), why.clone()));
                Err(StoreError::NoServer(why))
            }
        }
    }

    /// Marks pool `number` as suspected, because a connection broke or its server refuses writes.
    pub(super) fn suspect(&self, number: u64) {
        self.suspected.fetch_max(number, Ordering::Relaxed);
    }

    /// Checks that the server still answers, or returns the cause. Callers at the same time share
    /// one check, because the server may lack connections.
    pub(super) async fn confirm(&self) -> Result<(), StoreError> {
        let asked = clock::monotonic();
        let mut confirmed = self.confirmed.lock().await;
        if confirmed.is_some_and(|at| at >= asked || at.elapsed() < POSTGRES_LOOK) {
            return Ok(());
        }
        let Current { number, server, .. } = self.read();
        if self.trusted().is_some()
            && let Err(why) = writable(&[server]).await
        {
            self.suspect(number);
            return Err(StoreError::NoServer(why));
        }
        *confirmed = Some(clock::monotonic());
        Ok(())
    }

    /// Closes every connection after its transaction.
    pub(super) async fn close(&self) {
        end(self.read().pool).await;
    }

    fn read(&self) -> Current {
        self.current.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn trusted(&self) -> Option<Current> {
        let current = self.read();
        (self.suspected.load(Ordering::Relaxed) < current.number).then_some(current)
    }

    fn replace(&self, server: &PgConnectOptions) -> Current {
        let mut current = self.current.write().unwrap_or_else(PoisonError::into_inner);
        let number = current.number + 1;
        let next = Current { pool: pool(server), number, server: server.clone() };
        let old = std::mem::replace(&mut *current, next.clone());
        warn!(server = name(server), "reconnecting to the database");
        // Open transactions finish on the old connections.
        tokio::spawn(end(old.pool));
        next
    }
}

/// Closes a pool after its transactions. A server that is gone never confirms the end of a
/// connection.
async fn end(pool: PgPool) {
    if tokio::time::timeout(POSTGRES_STATEMENT, pool.close()).await.is_err() {
        debug!("connections to the database were abandoned");
    }
}

fn pool(server: &PgConnectOptions) -> PgPool {
    PgPoolOptions::new()
        .max_connections(POSTGRES_CONNECTIONS)
        .acquire_timeout(POSTGRES_ACQUIRE)
        .test_before_acquire(false)
        .before_acquire(|connection, _| {
            Box::pin(async move {
                // A server that is gone does not refuse the connection. It never answers.
                let pong = tokio::time::timeout(POSTGRES_CONNECT, connection.ping()).await;
                pong.map_err(|_| no_answer(POSTGRES_CONNECT))?.map(|()| true)
            })
        })
        .connect_lazy_with(server.clone())
}

/// The first server that accepts writes, or the cause for each one.
pub async fn writable(servers: &[PgConnectOptions]) -> Result<&PgConnectOptions, String> {
    search(servers).await.map_err(|(why, _)| why)
}

/// The error also says whether every server has refused the login.
async fn search(servers: &[PgConnectOptions]) -> Result<&PgConnectOptions, (String, bool)> {
    let (mut causes, mut full, mut refusals) = (Vec::new(), None, 0);
    for server in servers {
        let answer = tokio::time::timeout(POSTGRES_CONNECT, accepts_writes(server)).await;
        let cause = match answer {
            Ok(Ok(true)) => return Ok(server),
            Ok(Ok(false)) => "accepts no writes".to_owned(),
            Ok(Err(error)) => {
                match error.as_database_error().and_then(|error| error.code()).as_deref() {
                    Some(TOO_MANY_CONNECTIONS) => full = full.or(Some(server)),
                    Some(code) if REFUSED_LOGIN.contains(&code) => refusals += 1,
                    _ => {}
                }
                plain(&error)
            }
            Err(_) => format!("no answer within {POSTGRES_CONNECT:?}"),
        };
        causes.push(format!("{}: {cause}", name(server)));
    }
    // This server works, but has no free connection at the moment.
    full.ok_or_else(|| (causes.join("; "), refusals == servers.len()))
}

async fn accepts_writes(server: &PgConnectOptions) -> Result<bool, sqlx::Error> {
    const SQL: &str =
        "SELECT NOT pg_is_in_recovery() AND current_setting('transaction_read_only') = 'off'";
    let mut connection: PgConnection = server.connect().await?;
    // Outside a transaction, a pooler may send the steps of a statement to different sessions.
    let mut tx = connection.begin().await?;
    let writable = sqlx::query_scalar(SQL).persistent(false).fetch_one(&mut *tx).await?;
    tx.commit().await?;
    connection.close().await?;
    Ok(writable)
}

/// The message of the system or the server, without the driver's text.
fn plain(error: &sqlx::Error) -> String {
    match error {
        sqlx::Error::Io(error) => error.to_string(),
        sqlx::Error::Database(error) => error.message().to_owned(),
        other => telemetry::chain(other),
    }
}

/// The address of a server, without user and password.
fn name(server: &PgConnectOptions) -> String {
    match server.get_socket() {
        Some(socket) => socket.display().to_string(),
        None => format!("{}:{}", server.get_host(), server.get_port()),
    }
}

/// A statement or a connection that took too long.
pub(super) fn no_answer(waited: std::time::Duration) -> sqlx::Error {
    let text = format!("no answer within {waited:?}");
    sqlx::Error::Io(std::io::Error::new(std::io::ErrorKind::TimedOut, text))
}
