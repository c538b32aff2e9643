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
    OWN_SERVERS_DOUBT, OWN_SERVERS_PATIENCE, OWN_SERVERS_WITNESS, RESOLV_CONF_LOOK,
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
pub const HOSTS: &str = "/etc/hosts";

/// Tracks when the host's name servers last gave a valid response, whether positive or negative.
/// Cheap to clone.
#[derive(Debug, Clone)]
pub struct LastAnswer(Arc<AtomicI64>);

impl Default for LastAnswer {
    fn default() -> Self {
        Self(Arc::new(AtomicI64::new(i64::MIN)))
    }
}

impl LastAnswer {
    /// Records that the name servers have just given a valid response.
    pub fn note(&self) {
        self.0.fetch_max(clock::boot_ms(), Relaxed);
    }

    /// Runs `lookup`, and also runs `test_query` if the lookup is slow and the servers haven't
    /// responded recently.
    ///
    /// `test_query` must query the same servers and return `true` if they are working.
    pub async fn accompany<T>(
        &self,
        lookup: impl Future<Output = T>,
        witness: impl Future<Output = bool>,
    ) -> T {
        let mut lookup = pin!(lookup);
        if let Ok(done) = tokio::time::timeout(OWN_SERVERS_DOUBT, lookup.as_mut()).await {
            return done;
        }

        if self.is_long_ago(clock::boot_ms()) {
            tokio::select! {
                biased;
                done = lookup.as_mut() => return done,
                answered = witness => if answered { self.note() },
            }
        }
        lookup.await
    }

    /// Returns `true` if the servers are generally working, despite having refused or failed a
    /// query. Runs `test_query` with a timeout unless they have responded recently.
    pub async fn serve_others(&self, witness: impl Future<Output = bool>) -> bool {
        if !self.is_long_ago(clock::boot_ms()) {
            return true;
        }
        let serve = tokio::time::timeout(OWN_SERVERS_WITNESS, witness).await.unwrap_or(false);
        if serve {
            self.note();
        }
        serve
    }

    /// Returns `true` if the servers haven't responded since shortly before `started_ms` (boot
    /// clock).
    ///
    /// If they have responded, an unanswered lookup is attributed to the name's own servers
    /// instead.
    pub fn is_long_ago(&self, began_ms: i64) -> bool {
        let patience = i64::try_from(OWN_SERVERS_PATIENCE.as_millis()).unwrap_or(i64::MAX);
        self.0.load(Relaxed) < began_ms.saturating_sub(patience)
    }
}

/// Returns the failure to report when the host's name servers don't respond at all.
pub fn silent() -> Failure {
    Failure::unsupported(Reason::AgentFault, "the agent's own name servers do not answer")
}

/// Returns the failure to report when the host's name servers refuse or fail every query.
pub fn useless() -> Failure {
    let message = "the agent's own name servers refuse every question or fail at it";
    Failure::unsupported(Reason::AgentFault, message)
}

/// A value loaded from a file, and reloaded when any of the watched files changes.
#[derive(Debug)]
pub struct Watched<T> {
    /// The files to watch, starting with the file to load. If empty, the value never changes.
    files: Vec<PathBuf>,
    read: fn(&Path) -> T,
    state: Mutex<State<T>>,
}

#[derive(Debug)]
struct State<T> {
    looked_ms: i64,
    marks: Vec<Option<Mark>>,
    value: Arc<T>,
}

/// A file's device, inode, size and modification time. The time alone is insufficient, because a
/// replacement file may have the same modification time.
type Mark = (u64, u64, u64, i64, i64);

fn mark(file: &Path) -> Option<Mark> {
    let of = fs::metadata(file).ok()?;
    Some((of.dev(), of.ino(), of.size(), of.mtime(), of.mtime_nsec()))
}

impl<T> Watched<T> {
    /// Loads the first of `files`, and reloads it whenever any of them changes.
    pub fn new(files: &[&Path], read: fn(&Path) -> T) -> Self {
        let files: Vec<PathBuf> = files.iter().map(|file| (*file).to_owned()).collect();
        // Take the fingerprints before loading, so that a concurrent change triggers a reload.
        let marks = files.iter().map(|file| mark(file)).collect();
        let value = Arc::new(read(files.first().map_or(Path::new(""), PathBuf::as_path)));
        let state = State { looked_ms: clock::boot_ms(), marks, value };
        Self { files, read, state: Mutex::new(state) }
    }

    /// Wraps a value that is never reloaded.
    pub fn fixed(value: T, read: fn(&Path) -> T) -> Self {
        let state = State { looked_ms: 0, marks: Vec::new(), value: Arc::new(value) };
        Self { files: Vec::new(), read, state: Mutex::new(state) }
    }

    /// Returns the current value. File changes are picked up after a short delay.
    pub fn current(&self) -> Arc<T> {
        self.at(clock::boot_ms())
    }

    fn at(&self, now_ms: i64) -> Arc<T> {
        // Ignore poisoning: the value is replaced in one step, so a panic leaves the state valid.
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        let every = i64::try_from(RESOLV_CONF_LOOK.as_millis()).unwrap_or(i64::MAX);
        if let Some(file) = self.files.first()
            && now_ms.saturating_sub(state.looked_ms) >= every
        {
            state.looked_ms = now_ms;
            let marks = self.files.iter().map(|file| mark(file)).collect();
            if marks != state.marks {
                state.marks = marks;
                state.value = Arc::new((self.read)(file));
            }
        }
        Arc::clone(&state.value)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_file_is_read_at_the_next_look() {
        let room = tempfile::tempdir().expect("a directory");
        let file = room.path().join("resolv.conf");
        let other = room.path().join("hosts");
        let watched = Watched::new(&[&file, &other], |file| fs::read_to_string(file).ok());
        let now = clock::boot_ms();
        let every = i64::try_from(RESOLV_CONF_LOOK.as_millis()).expect("a short time");
        assert_eq!(*watched.at(now), None);

        fs::write(&file, "nameserver 192.0.2.1").expect("a file");
        assert_eq!(*watched.at(now), None, "looked at too soon");
        let first = watched.at(now + every);
        assert_eq!(first.as_deref(), Some("nameserver 192.0.2.1"));
        assert!(Arc::ptr_eq(&first, &watched.at(now + 2 * every)), "read in vain");

        let next = room.path().join("next");
        fs::write(&next, "nameserver 192.0.2.2").expect("a file");
        fs::rename(&next, &file).expect("in its place");
        let second = watched.at(now + 3 * every);
        assert_eq!(second.as_deref(), Some("nameserver 192.0.2.2"));

        fs::write(&other, "192.0.2.3 shop").expect("a file");
        assert!(!Arc::ptr_eq(&second, &watched.at(now + 4 * every)), "the other file changed");
    }

    #[test]
    fn an_answer_clears_the_servers_for_a_while() {
        let last = LastAnswer::default();
        let now = clock::boot_ms();
        let patience = i64::try_from(OWN_SERVERS_PATIENCE.as_millis()).expect("a short time");
        assert!(last.is_long_ago(now), "none was ever heard");
        last.note();
        assert!(!last.is_long_ago(now));
        let noted = last.0.load(Relaxed);
        assert!(!last.is_long_ago(noted + patience));
        assert!(last.is_long_ago(noted + patience + 1));
    }

    #[tokio::test]
    async fn a_witness_is_asked_only_in_doubt() {
        let last = LastAnswer::default();
        assert!(!last.serve_others(std::future::ready(false)).await);
        assert!(last.is_long_ago(clock::boot_ms()), "nobody was served");
        assert!(last.serve_others(std::future::ready(true)).await);
        assert!(last.serve_others(async { panic!("asked in vain") }).await);
    }
}
