//! State shared by all components of a control plane process.
//!
//! Only public pages are cached here. Replicas share nothing but the database, so all other data
//! must be read from the store.

use crate::idle::IdleMode;
use crate::limits::{MAX_CONCURRENT_BACKTESTS, MAX_CONCURRENT_CHANNEL_TESTS};
use crate::metrics::Metrics;
use crate::spans::Exporter;
use crate::status::PageCache;
use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;
use hyperverge_control_base::settings::Settings;
use hyperverge_control_core::hosting::CertificateStatus;
use hyperverge_control_core::ids::ProcessId;
use hyperverge_control_store::Store;
use hyperverge_control_store::status_subscribers::Queue;
use hyperverge_trust::Roots;
use std::path::PathBuf;
use std::sync::{Arc, OnceLock};
use tokio::sync::{Notify, Semaphore, watch};

/// Process-wide services, shared through an `Arc`.
#[derive(Debug)]
pub struct Shared {
    /// Unique ID of this process instance, used to identify the holder of a lease.
    pub instance_id: ProcessId,
    /// Path to the running binary, for spawning child processes. Remains valid after an upgrade
    /// replaces the file.
    pub executable: PathBuf,
    pub store: Store,
    pub keys: Keys,
    pub metrics: Metrics,
    pub wake_signals: WakeSignals,
    pub idle: IdleMode,
    pub status_pages: PageCache,
    /// The certificates that this process serves, starting with the console's.
    pub certificates: watch::Sender<Vec<CertificateStatus>>,
    /// The span exporter, set at startup if trace export is enabled.
    pub span_exporter: OnceLock<Exporter>,
    /// Limits concurrent backtests. Requests beyond the limit are rejected.
    pub backtest_permits: Arc<Semaphore>,
    /// Limits concurrent test notifications. Requests beyond the limit are rejected.
    pub(crate) channel_test_permits: Semaphore,
    settings: watch::Sender<Arc<Settings>>,
    roots: watch::Sender<Arc<Roots>>,
}

impl Shared {
    /// Creates the shared state with fresh metrics. Only the built-in CAs are trusted until
    /// [`Self::set_roots`] is called.
    pub fn new(store: Store, keys: Keys, settings: Settings) -> Self {
        let settings = watch::Sender::new(Arc::new(settings));
        let metrics = Metrics::new();
        let wake_signals = WakeSignals::default();
        let roots = watch::Sender::default();
        let instance_id = clock::new_id();
        let status_pages = PageCache::default();
        Self {
            instance_id,
            executable: hyperverge_platform::os::current_executable(),
            store,
            keys,
            metrics,
            wake_signals,
            idle: IdleMode::default(),
            status_pages,
            certificates: watch::Sender::default(),
            span_exporter: OnceLock::new(),
            backtest_permits: Arc::new(Semaphore::new(MAX_CONCURRENT_BACKTESTS)),
            channel_test_permits: Semaphore::new(MAX_CONCURRENT_CHANNEL_TESTS),
            settings,
            roots,
        }
    }

    /// Returns the current settings.
    ///
    /// A reload can replace the settings at any time, so call this once per unit of work.
    pub fn settings(&self) -> Arc<Settings> {
        self.settings.borrow().clone()
    }

    /// Returns a receiver that is notified whenever the settings change.
    pub fn watch_settings(&self) -> watch::Receiver<Arc<Settings>> {
        self.settings.subscribe()
    }

    /// Replaces the settings. A drill remains a drill.
    pub fn set_settings(&self, settings: Settings) {
        let is_drill = self.settings().is_drill;
        self.settings.send_replace(Arc::new(Settings { is_drill, ..settings }));
        self.idle.wake();
    }

    /// Replaces [`Self::certificates`], and updates their metrics.
    pub fn set_certificates(&self, certificates: Vec<CertificateStatus>) {
        let expiry = certificates.iter().filter_map(|certificate| certificate.expires_at).min();
        let failing = certificates.iter().filter(|certificate| certificate.error.is_some()).count();
        self.metrics.https_expiry_timestamp_seconds.set(expiry.map_or(0, |time| time.as_secs()));
        self.metrics.acme_domains_failing.set(failing as i64);
        self.certificates.send_replace(certificates);
    }

    /// Returns the root CAs trusted by all outgoing TLS connections.
    pub fn roots(&self) -> Arc<Roots> {
        self.roots.borrow().clone()
    }

    /// Replaces the trusted root CAs. Components that watch the settings rebuild their connections
    /// on the next call to [`Self::set_settings`].
    pub fn set_roots(&self, roots: Roots) {
        self.roots.send_replace(Arc::new(roots));
    }
}

/// Signals that wake this process's background tasks. Call `notify_one` *after* committing.
///
/// Each task also runs on a timer to pick up changes from other replicas, so a lost signal is
/// harmless.
#[derive(Debug, Default)]
pub struct WakeSignals {
    /// Signalled when monitors, regions or agents change.
    pub planner: Notify,
    /// Signalled when results are stored or a notification becomes due.
    pub correlator: Notify,
    /// Signalled when confirmation checks are requested.
    pub confirmations: Notify,
    /// Signalled when a test run is requested.
    pub test_runs: Notify,
    /// Signalled when a traceroute is requested, or an agent has capacity for another.
    pub traceroutes: Notify,
    /// Signalled when SLOs or corrections change.
    pub objectives: Notify,
    /// Signalled when a status page changes.
    pub page_domains: Notify,
    /// Signalled when a heartbeat ping is spooled to disk.
    pub heartbeat_pings: Notify,
    /// Signalled when a report is ready to be emailed.
    pub report_emails: Notify,
    /// Signalled when deliveries are added to the outbox.
    pub delivery: Notify,
    /// Signalled when messages are queued for status page subscribers. One signal per queue.
    pub(crate) subscriber_queues: [Notify; Queue::ALL.len()],
    /// Signalled when there are new monitor assignments, on-demand check requests or revocations to
    /// send to agents.
    pub gateway: Notify,
}

impl WakeSignals {
    /// Wakes the tasks that deliver messages to status page subscribers.
    pub fn notify_subscriber_queues(&self) {
        self.subscriber_queues.iter().for_each(Notify::notify_one);
    }
}
