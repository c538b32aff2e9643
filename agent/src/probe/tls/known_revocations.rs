//! Remembers the revoked certificates that checks have met, also across restarts.
//!
//! A check passes while its revocation list is unavailable, which must not end an outage.

use super::cache::CacheKey;
use crate::probe::limits::MAX_KNOWN_REVOCATIONS;
use hyperverge_platform::atomic_file;
use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// The file holds the digests of the certificates, one after another.
#[derive(Debug, Default)]
pub(super) struct KnownRevocations {
    digests: Mutex<BTreeSet<CacheKey>>,
    /// Locked while the file is written.
    file: Option<Mutex<PathBuf>>,
}

impl KnownRevocations {
    pub(super) fn load(file: Option<PathBuf>) -> Self {
        // The lists replace whatever can't be read.
        let bytes = file.as_ref().and_then(|file| std::fs::read(file).ok()).unwrap_or_default();
        let digests = bytes.as_chunks().0.iter().copied().take(MAX_KNOWN_REVOCATIONS).collect();
        Self { digests: Mutex::new(digests), file: file.map(Mutex::new) }
    }

    pub(super) fn contains(&self, certificate: &CacheKey) -> bool {
        lock(&self.digests).contains(certificate)
    }

    /// Records what a list says. A certificate that was only on hold can leave its list.
    pub(super) fn record(self: &Arc<Self>, certificate: CacheKey, is_revoked: bool) {
        let mut digests = lock(&self.digests);
        if digests.contains(&certificate) == is_revoked {
            return;
        }
        if is_revoked {
            if digests.len() >= MAX_KNOWN_REVOCATIONS {
                digests.pop_first();
            }
            digests.insert(certificate);
        } else {
            digests.remove(&certificate);
        }
        let known = Arc::clone(self);
        tokio::task::spawn_blocking(move || known.save());
    }

    fn save(&self) {
        let Some(file) = self.file.as_ref().map(lock) else { return };
        let bytes = Vec::from_iter(lock(&self.digests).iter().flatten().copied());
        if let Err(error) = atomic_file::replace(&file, &bytes) {
            tracing::warn!(%error, "cannot save the revoked certificates");
        }
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // Ignore poisoning, because every change leaves the value valid.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
