//! Selects a PostgreSQL server and fails over when it becomes unusable.
//!
//! Each connection pool targets one server. A pool is marked as suspect when a connection breaks or
//! the server rejects writes. The next transaction then finds the first writable server and creates
//! a new pool, which handles failovers, restarts and DNS changes.
//!
//! While no server is usable, callers fail fast with the error from each server. If a login is
//! rejected, the configuration is reloaded in case the password was rotated.

use super::discovery::{DiscoveryError, display_address, find_writable};
use super::session;
use crate::StoreError;
use crate::limits::{
    MAX_POSTGRES_CONNECTIONS, MAX_PREPARED_STATEMENTS, POSTGRES_ACQUIRE_TIMEOUT,
    POSTGRES_CONNECT_TIMEOUT, POSTGRES_CREDENTIALS_RELOAD_INTERVAL, POSTGRES_DISCOVERY_TTL,
    POSTGRES_STATEMENT_TIMEOUT,
};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::postgres_urls;
use sqlx::Connection;
use sqlx::postgres::{PgConnectOptions, PgPool, PgPoolOptions};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, OnceLock, PoisonError, RwLock};
use std::time::Instant;
use tokio::sync::Mutex;
use tracing::{debug, info, warn};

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
    pub(super) url_source: OnceLock<UrlSource>,
    /// When `url_source` was last called.
    last_reload_at: Mutex<Option<Instant>>,
    current_pool: RwLock<ActivePool>,
    /// Generation of the latest pool that had a broken connection or a rejected write, and so must
    /// be replaced.
    suspect_generation: AtomicU64,
    /// Time and error of the last failed server discovery. This lock is held while discovery runs.
    last_failure: Mutex<Option<(Instant, String)>>,
    /// When the server was last confirmed to be reachable while the pool was exhausted.
    last_confirmed_at: Mutex<Option<Instant>>,
}

/// The active connection pool.
///
/// Each pool has a generation number, so that a late error from an old pool cannot invalidate its
/// replacement.
#[derive(Debug, Clone)]
pub(super) struct ActivePool {
    pub(super) pool: PgPool,
    pub(super) generation: u64,
    /// Set once a connection is found to go through a pooler, such as PgBouncer.
    pub(super) has_pooler: Arc<AtomicBool>,
    server: PgConnectOptions,
}

impl ActivePool {
    fn new(server: &PgConnectOptions, generation: u64) -> Self {
        Self {
            pool: create_pool(server),
            generation,
            has_pooler: Arc::default(),
            server: server.clone(),
        }
    }
}

impl Servers {
    /// Connects to the first server that accepts writes, and also returns its options.
    pub(super) async fn connect(
        options: Vec<PgConnectOptions>,
    ) -> Result<(Self, PgConnectOptions), StoreError> {
        let to_store_error = |DiscoveryError { message, rejected_logins }| {
            if rejected_logins == options.len() {
                StoreError::LoginRejected(message)
            } else {
                StoreError::NoWritableServer(message)
            }
        };
        let server = find_writable(&options).await.map_err(to_store_error)?;

        let initial_pool = ActivePool::new(&server, 1);
        let servers = Self {
            options: RwLock::new(options),
            url_source: OnceLock::new(),
            last_reload_at: Mutex::default(),
            current_pool: RwLock::new(initial_pool),
            suspect_generation: AtomicU64::new(0),
            last_failure: Mutex::default(),
            last_confirmed_at: Mutex::default(),
        };
        Ok((servers, server))
    }

    pub(super) fn options(&self) -> Vec<PgConnectOptions> {
        self.options.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Reloads credentials from the configuration, returning `Some` on success. Switching to a
    /// different database requires a restart.
    async fn reload_credentials(&self) -> Option<()> {
        let UrlSource(source) = self.url_source.get()?.clone();
        let mut last_reload_at = self.last_reload_at.lock().await;
        if last_reload_at.is_some_and(|at| at.elapsed() < POSTGRES_CREDENTIALS_RELOAD_INTERVAL) {
            return None;
        }

        let url = tokio::task::spawn_blocking(move || source()).await;
        *last_reload_at = Some(clock::monotonic());
        let new_options = postgres_urls::parse_servers(&url.ok()??).ok()?;
        if !postgres_urls::are_same_databases(&new_options, &self.options()) {
            return None;
        }

        info!("database authentication failed; reloaded the credentials from the configuration");
        *self.options.write().unwrap_or_else(PoisonError::into_inner) = new_options;
        Some(())
    }

    /// Returns the active pool, first reconnecting if it has had a broken connection or a rejected
    /// write.
    pub(super) async fn active_pool(&self) -> Result<ActivePool, StoreError> {
        let requested_at = clock::monotonic();
        if let Some(pool) = self.healthy_pool() {
            return Ok(pool);
        }

        let mut last_failure = self.last_failure.lock().await;
        if let Some(pool) = self.healthy_pool() {
            return Ok(pool);
        }
        if let Some((failed_at, message)) = &*last_failure
            && (*failed_at >= requested_at || failed_at.elapsed() < POSTGRES_DISCOVERY_TTL)
        {
            return Err(StoreError::NoWritableServer(message.clone()));
        }

        let mut result = find_writable(&self.options()).await;
        if result.as_ref().is_err_and(|error| error.rejected_logins > 0)
            && self.reload_credentials().await.is_some()
        {
            result = find_writable(&self.options()).await;
        }
        match result {
            Ok(server) => {
                *last_failure = None;
                Ok(self.replace_pool(&server))
            }
            Err(DiscoveryError { message: reason, .. }) => {
                *last_failure = Some((clock::monotonic(), reason.clone()));
                Err(StoreError::NoWritableServer(reason))
            }
        }
    }

    /// Marks a pool for replacement after a connection breaks or its server rejects writes.
    pub(super) fn mark_suspect(&self, generation: u64) {
        self.suspect_generation.fetch_max(generation, Ordering::Relaxed);
    }

    /// Checks that the server is still reachable.
    ///
    /// Concurrent callers share one check, because the server may be short of connections.
    pub(super) async fn check_reachable(&self) -> Result<(), StoreError> {
        let requested_at = clock::monotonic();
        let mut last_confirmed_at = self.last_confirmed_at.lock().await;
        if last_confirmed_at
            .is_some_and(|at| at >= requested_at || at.elapsed() < POSTGRES_DISCOVERY_TTL)
        {
            return Ok(());
        }

        let ActivePool { generation, server, .. } = self.clone_pool();
        if self.healthy_pool().is_some()
            && let Err(DiscoveryError { message, .. }) = find_writable(&[server]).await
        {
            self.mark_suspect(generation);
            return Err(StoreError::NoWritableServer(message));
        }

        *last_confirmed_at = Some(clock::monotonic());
        Ok(())
    }

    /// Closes all connections once their transactions finish.
    pub(super) async fn close(&self) {
        close_pool(self.clone_pool().pool).await;
    }

    fn clone_pool(&self) -> ActivePool {
        self.current_pool.read().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn healthy_pool(&self) -> Option<ActivePool> {
        let pool = self.clone_pool();
        (self.suspect_generation.load(Ordering::Relaxed) < pool.generation).then_some(pool)
    }

    fn replace_pool(&self, server: &PgConnectOptions) -> ActivePool {
        let mut pool_guard = self.current_pool.write().unwrap_or_else(PoisonError::into_inner);
        let generation = pool_guard.generation + 1;
        let new_pool = ActivePool::new(server, generation);
        let old_pool = std::mem::replace(&mut *pool_guard, new_pool.clone());
        warn!(server = display_address(server), "reconnecting to the database");
        // Open transactions finish on the old connections.
        tokio::spawn(close_pool(old_pool.pool));
        new_pool
    }
}

/// Closes a pool once its transactions finish. A timeout is needed because an unreachable server
/// never acknowledges the close.
async fn close_pool(pool: PgPool) {
    if tokio::time::timeout(POSTGRES_STATEMENT_TIMEOUT, pool.close()).await.is_err() {
        debug!("dropped unresponsive database connections");
    }
}

fn create_pool(server: &PgConnectOptions) -> PgPool {
    let options =
        session::with_startup_parameters(server).statement_cache_capacity(MAX_PREPARED_STATEMENTS);
    PgPoolOptions::new()
        .max_connections(MAX_POSTGRES_CONNECTIONS)
        .acquire_timeout(POSTGRES_ACQUIRE_TIMEOUT)
        .test_before_acquire(false)
        .before_acquire(|connection, _| {
            Box::pin(async move {
                // Ping with a timeout, because an unreachable server hangs rather than returning an
                // error.
                let pong = tokio::time::timeout(POSTGRES_CONNECT_TIMEOUT, connection.ping()).await;
                pong.map_err(|_| timeout_error(POSTGRES_CONNECT_TIMEOUT))?.map(|()| true)
            })
        })
        .connect_lazy_with(options)
}

/// Creates the error for a statement or connection attempt that timed out.
pub(super) fn timeout_error(timeout: std::time::Duration) -> sqlx::Error {
    let text = format!("timed out after {timeout:?}");
    sqlx::Error::Io(std::io::Error::new(std::io::ErrorKind::TimedOut, text))
}
