//! Checks leaf certificates against their CAs' revocation lists (CRLs).
//!
//! A handshake only looks in memory, and queues a download if its list is new or an hour old. So a
//! list that is missing, stale, blocked or too large can't fail or delay a check. Of each list, only
//! short digests of its serial numbers are kept, which also answer for certificates seen later.

use super::cache::{self, CacheKey, DigestCache};
use super::certificate;
use super::known_revocations::KnownRevocations;
use super::path::IssuedBy;
use super::verifier::TrustStore;
use crate::clock;
use crate::probe::{ProbeContext, http, limits};
use rustls_pki_types::{CertificateDer, UnixTime};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokio::sync::Semaphore;
use webpki::BorrowedCertRevocationList;

/// Even with a million entries, only one in 280 million other certificates matches by chance.
type SerialDigest = [u8; 6];
/// The size of a list entry with a one-byte serial number.
const MIN_ENTRY_BYTES: usize = 20;

/// The revocation lists of all of an agent's checks.
#[derive(Debug)]
pub(in crate::probe) struct Revocations {
    state: Mutex<State>,
    downloads: Semaphore,
    known: Arc<KnownRevocations>,
}

#[derive(Debug, Default)]
struct State {
    lists: BTreeMap<Arc<str>, List>,
    queue: Vec<Job>,
}

#[derive(Debug, Default)]
struct List {
    /// When the last download was queued or, once it has ended, when it did.
    fetched_at: Option<Instant>,
    /// The key that signed the list. It says nothing about the certificates of other CAs.
    issuer_key: Option<CacheKey>,
    /// Sorted.
    revoked: Vec<SerialDigest>,
}

/// A list to download, and a verified chain with which to check that it is genuine.
#[derive(Debug)]
struct Job {
    url: Arc<str>,
    trust: Arc<TrustStore>,
    leaf: CertificateDer<'static>,
    intermediates: Vec<CertificateDer<'static>>,
    issuer_key: CacheKey,
}

impl Revocations {
    /// Keeps the revoked certificates that checks meet in `file`.
    pub(super) fn new(file: Option<PathBuf>) -> Self {
        Self {
            state: Mutex::default(),
            downloads: Semaphore::new(limits::MAX_CRL_DOWNLOADS),
            known: Arc::new(KnownRevocations::load(file)),
        }
    }

    /// Returns `true` if `leaf`, which `trust` has verified, is known to be revoked.
    pub(super) fn is_revoked(
        &self,
        trust: &Arc<TrustStore>,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        IssuedBy { key: issuer_key, path }: &IssuedBy,
    ) -> bool {
        let Some((url, serial)) = find_entry(leaf) else { return false };
        let now = clock::monotonic();
        let State { lists, queue } = &mut *self.lock();
        if lists.len() >= limits::MAX_CRLS && !lists.contains_key(&url) {
            return false;
        }

        let list = lists.entry(Arc::clone(&url)).or_default();
        if list.is_older_than(limits::CRL_REFRESH_INTERVAL, now) {
            list.fetched_at = Some(now);
            queue.push(Job {
                url,
                trust: Arc::clone(trust),
                leaf: leaf.clone().into_owned(),
                intermediates: path
                    .iter()
                    .map(|at| intermediates[*at].clone().into_owned())
                    .collect(),
                issuer_key: *issuer_key,
            });
        }

        let certificate = cache::digest([&issuer_key[..], &serial]);
        if list.issuer_key == Some(*issuer_key) {
            self.known.record(certificate, list.revoked.binary_search(&serial).is_ok());
        }
        self.known.contains(&certificate)
    }

    /// Starts the downloads that handshakes have queued, in the background.
    pub(in crate::probe) fn start_downloads(self: &Arc<Self>, context: &ProbeContext) {
        for job in std::mem::take(&mut self.lock().queue) {
            let (revocations, context) = (Arc::clone(self), context.clone());
            tokio::spawn(async move {
                let url = Arc::clone(&job.url);
                if let Err(error) = Arc::clone(&revocations).refresh(&context, job).await {
                    tracing::info!(%url, error, "cannot use a certificate revocation list");
                }

                let now = clock::monotonic();
                let lists = &mut revocations.lock().lists;
                lists.entry(url).or_default().fetched_at = Some(now);
                lists.retain(|_, list| !list.is_older_than(limits::CRL_IDLE_TIMEOUT, now));
            });
        }
    }

    async fn refresh(self: Arc<Self>, context: &ProbeContext, job: Job) -> Result<(), String> {
        let _permit = self.downloads.acquire().await;
        let download =
            http::download(context, &job.url).await.map_err(|failure| failure.message)?;
        let unix_secs = u64::try_from(context.0.time.unix_ms() / 1_000).unwrap_or_default();
        let now = UnixTime::since_unix_epoch(Duration::from_secs(unix_secs));
        let revocations = Arc::clone(&self);
        let task =
            tokio::task::spawn_blocking(move || revocations.store(&job, download.body(), now));
        task.await.map_err(|error| error.to_string())?
    }

    fn store(&self, job: &Job, der: &[u8], now: UnixTime) -> Result<(), String> {
        let parse = || BorrowedCertRevocationList::from_der(der).map_err(|error| error.to_string());
        job.trust
            .verify_list(&job.leaf, &job.intermediates, &parse()?.into(), now)
            .map_err(|error| error.to_string())?;

        // Free the old entries first, so that both never have to fit beside a large download.
        let room = {
            let lists = &mut self.lock().lists;
            let list = lists.entry(Arc::clone(&job.url)).or_default();
            (list.issuer_key, list.revoked) = (None, Vec::new());
            let stored: usize = lists.values().map(|list| list.revoked.len()).sum();
            limits::MAX_REVOKED_SERIALS.saturating_sub(stored)
        };
        let mut revoked = Vec::with_capacity(der.len() / MIN_ENTRY_BYTES);
        for entry in &parse()? {
            revoked.push(digest(entry.map_err(|error| error.to_string())?.serial_number));
        }
        if revoked.len() > room {
            return Err("the agent's lists have too many entries".to_owned());
        }
        revoked.sort_unstable();
        revoked.shrink_to_fit();

        let lists = &mut self.lock().lists;
        let list = lists.entry(Arc::clone(&job.url)).or_default();
        (list.issuer_key, list.revoked) = (Some(job.issuer_key), revoked);
        Ok(())
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        // Ignore poisoning, because every change leaves the state valid.
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl List {
    fn is_older_than(&self, age: Duration, now: Instant) -> bool {
        self.fetched_at.is_none_or(|at| now.saturating_duration_since(at) >= age)
    }
}

/// Returns the URL of the list that covers `leaf`, and the entry that would revoke it.
fn find_entry(leaf: &CertificateDer<'_>) -> Option<(Arc<str>, SerialDigest)> {
    static ENTRIES: DigestCache<Option<(Arc<str>, SerialDigest)>> =
        DigestCache::new(limits::MAX_CACHED_CHAINS);
    ENTRIES.get_or_compute(cache::digest([leaf.as_ref()]), || {
        let (_, leaf) = x509_parser::parse_x509_certificate(leaf).ok()?;
        Some(certificate::crl_url(&leaf).map(|url| (url.into(), digest(leaf.raw_serial()))))
    })?
}

fn digest(serial: &[u8]) -> SerialDigest {
    cache::digest([serial]).first_chunk().copied().unwrap_or_default()
}
