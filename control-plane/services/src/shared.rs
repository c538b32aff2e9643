//! What every part of the control plane shares, in an `Arc`.
//!
//! Only public pages are cached here. Replicas share nothing but the database, so everything else
//! must be read from the store.

use crate::limits::{BACKTESTS, CHANNEL_TESTS};
use crate::metrics::Metrics;
use crate::spans::Exporter;
use crate::status::PageCache;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_store::Store;
use hyperverge_control_store::status_subscribers::Queue;
use hyperverge_trust::Roots;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use tokio::sync::{Notify, Semaphore, watch};

/// The shared services of a process.
#[derive(Debug)]
pub struct Shared {
    /// Identifies this run of the process, as the holder of its leases.
    pub run: ProcessId,
    /// The file of this program, for child processes. It stays valid after an upgrade has replaced the file.
    pub program: PathBuf,
    pub store: Store,
    pub keys: Keys,
    pub metrics: Metrics,
    pub wake: Wake,
    pub status_pages: PageCache,
    /// Set at the start, if spans are exported.
    pub spans: OnceLock<Exporter>,
    /// Limits concurrent backtests. Requests beyond the limit are rejected.
    pub backtest_permits: Semaphore,
    /// Limits concurrent test notifications in the same way.
    pub(crate) channel_test_permits: Semaphore,
    settings: watch::Sender<Arc<Settings>>,
    roots: watch::Sender<Arc<Roots>>,
}

impl Shared {
    /// Creates the services with new metrics. Only the built-in authorities are trusted until
    /// [`Self::change_roots`].
    pub fn new(store: Store, keys: Keys, settings: Settings) -> Self {
        let settings = watch::Sender::new(Arc::new(settings));
        let (metrics, wake, roots) = (Metrics::new(), Wake::default(), watch::Sender::default());
        let (run, status_pages) = (clock::new_id(), PageCache::default());
        Self {
            run,
            program: PathBuf::from("/proc/self/exe"),
            store,
            keys,
            metrics,
            wake,
            status_pages,
            spans: OnceLock::new(),
            backtest_permits: Semaphore::new(BACKTESTS),
            channel_test_permits: Semaphore::new(CHANNEL_TESTS),
            settings,
            roots,
        }
    }

    /// The present settings. A reload may change them at any time, so read them once for each piece
    /// of work.
    pub fn settings(&self) -> Arc<Settings> {
        self.settings.borrow().clone()
    }

    /// For a part that must rebuild something when settings change.
    pub fn follow_settings(&self) -> watch::Receiver<Arc<Settings>> {
        self.settings.subscribe()
    }

    /// Replaces the settings.
    pub fn change_settings(&self, settings: Settings) {
        self.settings.send_replace(Arc::new(settings));
    }

    /// The certificate authorities that all outgoing TLS connections trust.
    pub fn roots(&self) -> Arc<Roots> {
        self.roots.borrow().clone()
    }

    /// Replaces the trusted authorities. Parts that follow the settings rebuild their connections
    /// at the next [`Self::change_settings`].
    pub fn change_roots(&self, roots: Roots) {
        self.roots.send_replace(Arc::new(roots));
    }
}

/// Signals that wake the background tasks of this process. Call `notify_one` *after* the commit.
///
/// Each task also has a timer, because the change may come from another replica. So a signal may
/// get lost without harm.
#[derive(Debug, Default)]
pub struct Wake {
    /// Monitors, regions or agents changed.
    pub planner: Notify,
    /// Results were stored, or a notification became due.
    pub correlator: Notify,
    /// Confirmation checks were asked for.
    pub confirmations: Notify,
    /// Somebody waits for a trial check.
    pub trials: Notify,
    /// Somebody waits for a route trace, or an agent has room for the next one.
    pub traces: Notify,
    /// Objectives or corrections changed.
    pub objectives: Notify,
    /// The report of a job waits on the disk.
    pub job_reports: Notify,
    /// A report waits to be mailed.
    pub report_mails: Notify,
    /// There are deliveries in the outbox.
    pub delivery: Notify,
    /// There are messages for subscribers of status pages, with one signal for each queue.
    pub(crate) letters: [Notify; Queue::ALL.len()],
    /// There are new assignment sets, orders or revocations.
    pub gateway: Notify,
}

impl Wake {
    /// Signals that there are messages for subscribers.
    pub fn tell_subscribers(&self) {
        self.letters.iter().for_each(Notify::notify_one);
    }
}
