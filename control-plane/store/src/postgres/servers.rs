//! Selects a PostgreSQL server and fails over when it becomes unusable.
//!
//! Each connection pool targets one server. A pool is marked as suspect when a connection breaks or
//! the server rejects writes. The next transaction then finds the first writable server and creates
//! a new pool, which handles failovers, restarts and DNS changes.
//!
//! While no server is usable, callers fail fast with the error from each server. If a login is
//! rejected, the configuration is reloaded in case the password was rotated.

use super::search::{NoServer, name, writable};
use crate::StoreError;
use crate::limits::{
    POSTGRES_ACQUIRE, POSTGRES_CONNECT, POSTGRES_CONNECTIONS, POSTGRES_LOGIN_READ, POSTGRES_LOOK,
    POSTGRES_STATEMENT,
};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::postgres_urls;
use hyperverge_logging::{debug, info, warn};
use sqlx::Connection;
use sqlx::postgres::{PgConnectOptions, PgPool, PgPoolOptions};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, PoisonError, RwLock};
use std::time::Instant;
use tokio::sync::Mutex;

/// A callback that reloads `database.url` from the configuration. It may block.
#[derive(Clone)]
pub struct UrlSource(pub Arc<dyn Fn() -> Option<String> + Send + Sync>);

impl std::fmt::Debug for UrlSource {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("UrlSource")
    }
}

#[derive(Debug)]
pub(super) struct Servers {
    options: RwLock<Vec<PgConnectOptions>>,
    pub(super) source: OnceLock<UrlSource>,
    /// When `url_source` was last called.
    read_at: Mutex<Option<Instant>>,
    current: RwLock<Current>,
    /// Generation of the latest pool that was marked as suspect.
    suspected: AtomicU64,
    /// Time and error of the last failed server discovery. This lock is held while discovery runs.
    failed: Mutex<Option<(Instant, String)>>,
    /// When the server was last confirmed to be reachable while the pool was exhausted.
    confirmed: Mutex<Option<Instant>>,
}

/// The active connection pool.
///
/// Each pool has a generation number, so that a late error from an old pool cannot invalidate its
/// replacement.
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
        let failed = |NoServer { why, refusals }| match refusals == options.len() {
            true => StoreError::Refused(why),
            false => StoreError::NoServer(why),
        };
        let server = writable(&options).await.map_err(failed)?;

        let current = Current { pool: pool(&server), number: 1, server: server.clone() };
        let servers = Self {
            options: RwLock::new(options),
            source: OnceLock::new(),
            read_at: Mutex::default(),
            current: RwLock::new(current),
            suspected: AtomicU64::new(0),
            failed: Mutex::default(),
            confirmed: Mutex::default(),
        };
        Ok((servers, server))
    }

    pub(super) fn options(&self) -> Vec<PgConnectOptions> {
        self.options.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Reloads credentials from the configuration, returning `Some` on success. Switching to a
    /// different database requires a restart.
    async fn read_login(&self) -> Option<()> {
        let (UrlSource(source), mut read_at) =
            (self.source.get()?.clone(), self.read_at.lock().await);
        if read_at.is_some_and(|at| at.elapsed() < POSTGRES_LOGIN_READ) {
            return None;
        }

        let url = tokio::task::spawn_blocking(move || source()).await;
        *read_at = Some(clock::monotonic());
        let new = postgres_urls::servers(&url.ok()??).ok()?;
        if !postgres_urls::are_same_databases(&new, &self.options()) {
            return None;
        }

        info!("the database refuses the login, so it was read from the configuration again");
        *self.options.write().unwrap_or_else(PoisonError::into_inner) = new;
        Some(())
    }

    /// Returns the active pool, first reconnecting if it is suspect.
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

        let mut found = writable(&self.options()).await;
        if found.as_ref().is_err_and(|it| it.refusals > 0) && self.read_login().await.is_some() {
            found = writable(&self.options()).await;
        }
        match found {
            Ok(server) => {
                *failed = None;
                Ok(self.replace(&server))
            }
            Err(NoServer { why, .. }) => {
                *failed = Some((clock::monotonic(), why.clone()));
                Err(StoreError::NoServer(why))
            }
        }
    }

    /// Marks a pool as suspect after a connection breaks or its server rejects writes.
    pub(super) fn suspect(&self, number: u64) {
        self.suspected.fetch_max(number, Ordering::Relaxed);
    }

    /// Checks that the server is still reachable.
    ///
    /// Concurrent callers share one check, because the server may be short of connections.
    pub(super) async fn confirm(&self) -> Result<(), StoreError> {
        let asked = clock::monotonic();
        let mut confirmed = self.confirmed.lock().await;
        if confirmed.is_some_and(|at| at >= asked || at.elapsed() < POSTGRES_LOOK) {
            return Ok(());
        }

        let Current { number, server, .. } = self.read();
        if self.trusted().is_some()
            && let Err(NoServer { why, .. }) = writable(&[server]).await
        {
            self.suspect(number);
            return Err(StoreError::NoServer(why));
        }

        *confirmed = Some(clock::monotonic());
        Ok(())
    }

    /// Closes all connections once their transactions finish.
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

/// Closes a pool once its transactions finish. A timeout is needed because an unreachable server
/// never acknowledges the close.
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
                // Ping with a timeout, because an unreachable server hangs rather than returning an
                // error.
                let pong = tokio::time::timeout(POSTGRES_CONNECT, connection.ping()).await;
                pong.map_err(|_| no_answer(POSTGRES_CONNECT))?.map(|()| true)
            })
        })
        .connect_lazy_with(server.clone())
}

/// Creates the error for a statement or connection attempt that timed out.
pub(super) fn no_answer(waited: std::time::Duration) -> sqlx::Error {
    let text = format!("no answer within {waited:?}");
    sqlx::Error::Io(std::io::Error::new(std::io::ErrorKind::TimedOut, text))
}
