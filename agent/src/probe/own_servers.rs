//! Tracks the configuration and health of the host's name servers.
//!
//! The configuration is reloaded when it changes, because the host's network may change.
//!
//! If the servers ignore, refuse or fail every query, the problem is with the agent's host and not
//! with any target. If only one name is affected, the problem is with that name's zone. To tell
//! these cases apart, all lookups share the time of the last valid response. When that time is
//! stale and a lookup stalls or fails, the agent sends a test query that any server can answer.

use super::failure::Failure;
use super::limits::{
    DNS_TEST_QUERY_DELAY, DNS_TEST_QUERY_TIMEOUT, NAME_SERVER_HEALTH_TTL, RESOLV_CONF_POLL_INTERVAL,
};
use crate::clock;
use hyperverge_protocol::outcome::Reason;
use std::fs;
use std::future::Future;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};

/// Path of the host's resolver configuration. See `resolv.conf(5)`.
pub const RESOLV_CONF: &str = "/etc/resolv.conf";
/// Path of the static host table. See `hosts(5)`.
pub const HOSTS_FILE: &str = "/etc/hosts";

/// Tracks when the host's name servers last gave a valid response, whether positive or negative.
/// Cheap to clone.
#[derive(Debug, Clone)]
pub struct NameServerHealth(Arc<AtomicI64>);

impl Default for NameServerHealth {
    fn default() -> Self {
        Self(Arc::new(AtomicI64::new(i64::MIN)))
    }
}

impl NameServerHealth {
    /// Records that the name servers have just given a valid response.
    pub fn record_response(&self) {
        self.0.fetch_max(clock::boot_ms(), Relaxed);
    }

    /// Runs `lookup`, and also runs `test_query` if the lookup is slow and the servers haven't
    /// responded recently.
    ///
    /// `test_query` must query the same servers and return `true` if they are working.
    pub async fn run_with_health_check<T>(
        &self,
        lookup: impl Future<Output = T>,
        test_query: impl Future<Output = bool>,
    ) -> T {
        let mut lookup = pin!(lookup);
        if let Ok(result) = tokio::time::timeout(DNS_TEST_QUERY_DELAY, lookup.as_mut()).await {
            return result;
        }

        if self.is_stale(clock::boot_ms()) {
            tokio::select! {
                biased;
                result = lookup.as_mut() => return result,
                is_healthy = test_query => if is_healthy { self.record_response() },
            }
        }
        lookup.await
    }

    /// Returns `true` if the servers are generally working, despite having refused or failed a
    /// query. Runs `test_query` with a timeout unless they have responded recently.
    pub async fn check_health(&self, test_query: impl Future<Output = bool>) -> bool {
        if !self.is_stale(clock::boot_ms()) {
            return true;
        }
        let is_healthy =
            tokio::time::timeout(DNS_TEST_QUERY_TIMEOUT, test_query).await.unwrap_or(false);
        if is_healthy {
            self.record_response();
        }
        is_healthy
    }

    /// Returns `true` if the servers haven't responded since shortly before `started_ms` (boot
    /// clock).
    ///
    /// If they have responded, an unanswered lookup is attributed to the name's own servers
    /// instead.
    pub fn is_stale(&self, started_ms: i64) -> bool {
        let ttl_ms = i64::try_from(NAME_SERVER_HEALTH_TTL.as_millis()).unwrap_or(i64::MAX);
        self.0.load(Relaxed) < started_ms.saturating_sub(ttl_ms)
    }
}

/// Returns the failure to report when the host's name servers don't respond at all.
pub fn unresponsive_failure() -> Failure {
    Failure::unsupported(Reason::AgentFault, "the agent's DNS resolvers are not responding")
}

/// Returns the failure to report when the host's name servers refuse or fail every query.
pub fn unhealthy_failure() -> Failure {
    let message = "the agent's DNS resolvers are refusing or failing all queries";
    Failure::unsupported(Reason::AgentFault, message)
}

/// A value loaded from a file, and reloaded when the file changes.
#[derive(Debug)]
pub struct WatchedFile<T> {
    /// The file to watch. If `None`, the value never changes.
    file: Option<PathBuf>,
    load: fn(&Path) -> T,
    state: Mutex<State<T>>,
}

#[derive(Debug)]
struct State<T> {
    last_checked_ms: i64,
    fingerprint: Option<FileFingerprint>,
    value: Arc<T>,
}

/// A file's device, inode, size and modification time. The time alone is insufficient, because a
/// replacement file may have the same modification time.
type FileFingerprint = (u64, u64, u64, i64, i64);

fn fingerprint(file: &Path) -> Option<FileFingerprint> {
    let metadata = fs::metadata(file).ok()?;
    Some((metadata.dev(), metadata.ino(), metadata.size(), metadata.mtime(), metadata.mtime_nsec()))
}

impl<T> WatchedFile<T> {
    /// Loads `file`, and reloads it whenever it changes.
    pub fn new(file: &Path, load: fn(&Path) -> T) -> Self {
        // Take the fingerprint before loading, so that a concurrent change triggers a reload.
        let fingerprint = fingerprint(file);
        let value = Arc::new(load(file));
        let state = State { last_checked_ms: clock::boot_ms(), fingerprint, value };
        Self { file: Some(file.to_owned()), load, state: Mutex::new(state) }
    }

    /// Wraps a value that is never reloaded.
    pub fn fixed(value: T, load: fn(&Path) -> T) -> Self {
        let state = State { last_checked_ms: 0, fingerprint: None, value: Arc::new(value) };
        Self { file: None, load, state: Mutex::new(state) }
    }

    /// Returns the current value. File changes are picked up after a short delay.
    pub fn current(&self) -> Arc<T> {
        self.current_at(clock::boot_ms())
    }

    fn current_at(&self, now_ms: i64) -> Arc<T> {
        // Ignore poisoning: the value is replaced in one step, so a panic leaves the state valid.
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let interval_ms = i64::try_from(RESOLV_CONF_POLL_INTERVAL.as_millis()).unwrap_or(i64::MAX);
        if let Some(file) = &self.file
            && now_ms.saturating_sub(state.last_checked_ms) >= interval_ms
        {
            state.last_checked_ms = now_ms;
            let fingerprint = fingerprint(file);
            if fingerprint != state.fingerprint {
                state.fingerprint = fingerprint;
                state.value = Arc::new((self.load)(file));
            }
        }
        Arc::clone(&state.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn changed_file_is_reloaded_after_poll_interval() {
        let dir = tempfile::tempdir().expect("a directory");
        let file = dir.path().join("resolv.conf");
        let watched_file = WatchedFile::new(&file, |file| fs::read_to_string(file).ok());
        let now = clock::boot_ms();
        let interval_ms =
            i64::try_from(RESOLV_CONF_POLL_INTERVAL.as_millis()).expect("a short time");
        assert_eq!(*watched_file.current_at(now), None);

        fs::write(&file, "nameserver 192.0.2.1").expect("a file");
        assert_eq!(*watched_file.current_at(now), None, "looked at too soon");
        let first_value = watched_file.current_at(now + interval_ms);
        assert_eq!(first_value.as_deref(), Some("nameserver 192.0.2.1"));
        assert!(
            Arc::ptr_eq(&first_value, &watched_file.current_at(now + 2 * interval_ms)),
            "read in vain"
        );

        let replacement = dir.path().join("next");
        fs::write(&replacement, "nameserver 192.0.2.2").expect("a file");
        fs::rename(&replacement, &file).expect("in its place");
        let second_value = watched_file.current_at(now + 3 * interval_ms);
        assert_eq!(second_value.as_deref(), Some("nameserver 192.0.2.2"));
    }

    #[test]
    fn name_servers_count_as_healthy_briefly_after_each_response() {
        let health = NameServerHealth::default();
        let now = clock::boot_ms();
        let ttl_ms = i64::try_from(NAME_SERVER_HEALTH_TTL.as_millis()).expect("a short time");
        assert!(health.is_stale(now), "none was ever heard");
        health.record_response();
        assert!(!health.is_stale(now));
        let recorded_at = health.0.load(Relaxed);
        assert!(!health.is_stale(recorded_at + ttl_ms));
        assert!(health.is_stale(recorded_at + ttl_ms + 1));
    }

    #[tokio::test]
    async fn dns_health_check_is_skipped_after_recent_response() {
        let health = NameServerHealth::default();
        assert!(!health.check_health(std::future::ready(false)).await);
        assert!(health.is_stale(clock::boot_ms()), "nobody was served");
        assert!(health.check_health(std::future::ready(true)).await);
        assert!(health.check_health(async { panic!("asked in vain") }).await);
    }
}
