//! A cache of recently parsed certificate chains.
//!
//! Servers send the same certificates in every handshake. Chains are verified every time, but their
//! details are only extracted again if their bytes change.

use super::facts::ChainInfo;
use crate::probe::limits;
use hyperverge_protocol::outcome::TlsFacts;
use rustls_pki_types::CertificateDer;
use std::fmt;
use std::sync::{Mutex, PoisonError};

/// A direct-mapped cache of parsed chains, indexed by the last bytes of the leaf's signature.
/// Chains that map to the same slot evict each other.
pub(super) struct ChainCache(Mutex<Vec<Option<CacheEntry>>>);

struct CacheEntry {
    /// The concatenated DER of the leaf and intermediate certificates.
    bytes: Box<[u8]>,
    lengths: Box<[usize]>,
    info: ChainInfo,
}

impl Default for ChainCache {
    fn default() -> Self {
        Self(Mutex::new((0..limits::MAX_CACHED_CHAINS).map(|_| None).collect()))
    }
}

impl fmt::Debug for ChainCache {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("ChainCache").finish_non_exhaustive()
    }
}

impl ChainCache {
    /// A cached equivalent of [`ChainInfo::parse`] followed by [`ChainInfo::facts`].
    pub(super) fn facts(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        path: Option<&[usize]>,
    ) -> Option<TlsFacts> {
        // Ignore poisoning, because nothing panics while holding this lock.
        let mut entries = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let tail = leaf.last_chunk::<8>().map_or(0, |tail| u64::from_le_bytes(*tail));
        let index = usize::try_from(tail % limits::MAX_CACHED_CHAINS as u64).unwrap_or(0);
        let slot = entries.get_mut(index)?;
        if let Some(entry) = slot.as_ref().filter(|entry| entry.matches(leaf, intermediates)) {
            return Some(entry.info.facts(path));
        }

        let info = ChainInfo::parse(leaf, intermediates)?;
        let facts = info.facts(path);
        *slot = CacheEntry::new(leaf, intermediates, info);
        Some(facts)
    }
}

impl CacheEntry {
    /// Creates an entry, or returns `None` if the chain is too large to cache.
    fn new(
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        info: ChainInfo,
    ) -> Option<Self> {
        let certificates = || std::iter::once(leaf).chain(intermediates);
        let lengths: Box<[usize]> = certificates().map(|cert| cert.len()).collect();
        if lengths.iter().sum::<usize>() > limits::MAX_CACHED_CHAIN_BYTES {
            return None;
        }
        let bytes = certificates().flat_map(|cert| cert.iter().copied()).collect();
        Some(Self { bytes, lengths, info })
    }

    fn matches(&self, leaf: &CertificateDer<'_>, intermediates: &[CertificateDer<'_>]) -> bool {
        if self.lengths.len() != 1 + intermediates.len() {
            return false;
        }
        let mut rest = &self.bytes[..];
        std::iter::once(leaf).chain(intermediates).zip(&self.lengths).all(|(cert, length)| {
            let Some((cached, tail)) = rest.split_at_checked(*length) else { return false };
            rest = tail;
            cached == cert.as_ref()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certificate(name: &str) -> CertificateDer<'static> {
        let generated = rcgen::generate_simple_self_signed(vec![name.to_owned()]).expect("made");
        generated.cert.der().clone()
    }

    #[test]
    fn cached_certificate_details_match_uncached_details() {
        let cache = ChainCache::default();
        let certificates: Vec<_> =
            ["a.test", "b.test", "c.test"].map(certificate).into_iter().collect();
        // Make several passes, combining each leaf with different intermediates.
        for _ in 0..3 {
            for leaf in &certificates {
                for intermediates in [&certificates[..], &certificates[1..], &[]] {
                    let info = ChainInfo::parse(leaf, intermediates).expect("certificates");
                    for path in [None, Some(&[][..]), Some(&[0]), Some(&[1, 0])] {
                        let expected = Some(info.facts(path));
                        assert_eq!(cache.facts(leaf, intermediates, path), expected);
                        assert_eq!(cache.facts(leaf, intermediates, path), expected);
                    }
                }
            }
        }
    }

    #[test]
    fn cache_entry_matches_only_identical_chain() {
        let leaf = certificate("a.test");
        let other = certificate("b.test");
        let info = ChainInfo::parse(&leaf, &[]).expect("certificates");
        let chain = [leaf.clone(), other.clone()];
        let entry = CacheEntry::new(&leaf, &chain, info.clone()).expect("small enough");
        assert!(entry.matches(&leaf, &chain));
        assert!(!entry.matches(&leaf, &chain[..1]));
        assert!(!entry.matches(&leaf, &[other.clone(), leaf.clone()]));

        for offset in 0..other.len() {
            let mut bytes = other.to_vec();
            bytes[offset] ^= 1;
            assert!(!entry.matches(&leaf, &[leaf.clone(), bytes.into()]), "{offset}");
        }

        // The same bytes with different certificate boundaries must not match.
        let (head, tail) = other.split_at(10);
        let head = CertificateDer::from(head);
        let tail = CertificateDer::from(tail);
        let entry = CacheEntry::new(&leaf, std::slice::from_ref(&other), info.clone())
            .expect("small enough");
        assert!(!entry.matches(&leaf, &[head, tail]));

        let oversized_chain = vec![leaf.clone(); limits::MAX_CACHED_CHAIN_BYTES / leaf.len() + 1];
        assert!(CacheEntry::new(&leaf, &oversized_chain, info).is_none());
    }

    #[test]
    fn malformed_certificate_is_not_cached() {
        let cache = ChainCache::default();
        for bytes in [&b""[..], b"\x30", &[0x30; 64]] {
            assert_eq!(cache.facts(&CertificateDer::from(bytes), &[], None), None);
        }
    }
}
