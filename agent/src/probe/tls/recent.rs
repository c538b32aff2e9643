//! A cache of recently parsed certificate chains.
//!
//! Servers send the same certificates in every handshake. Chains are verified every time, but their
//! details are only extracted again if their bytes change.

use super::facts::Sent;
use crate::probe::limits;
use hyperverge_protocol::outcome::TlsFacts;
use rustls_pki_types::CertificateDer;
use std::fmt;
use std::sync::{Mutex, PoisonError};

/// A direct-mapped cache of parsed chains, indexed by the last bytes of the leaf's signature.
/// Chains that map to the same slot evict each other.
pub(super) struct Recent(Mutex<Vec<Option<Known>>>);

struct Known {
    /// The concatenated DER of the leaf and intermediate certificates.
    bytes: Box<[u8]>,
    lengths: Box<[usize]>,
    sent: Sent,
}

impl Default for Recent {
    fn default() -> Self {
        Self(Mutex::new((0..limits::TLS_CHAINS).map(|_| None).collect()))
    }
}

impl fmt::Debug for Recent {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Recent").finish_non_exhaustive()
    }
}

impl Recent {
    /// A cached equivalent of [`ChainInfo::parse`] followed by [`ChainInfo::facts`].
    pub(super) fn facts(
        &self,
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        path: Option<&[usize]>,
    ) -> Option<TlsFacts> {
        // Ignore poisoning, because nothing panics while holding this lock.
        let mut known = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let end = leaf.last_chunk::<8>().map_or(0, |end| u64::from_le_bytes(*end));
        let place = usize::try_from(end % limits::TLS_CHAINS as u64).unwrap_or(0);
        let place = known.get_mut(place)?;
        if let Some(known) = place.as_ref().filter(|known| known.is(leaf, intermediates)) {
            return Some(known.sent.facts(path));
        }

        let sent = Sent::read(leaf, intermediates)?;
        let facts = sent.facts(path);
        *place = Known::new(leaf, intermediates, sent);
        Some(facts)
    }
}

impl Known {
    /// Creates an entry, or returns `None` if the chain is too large to cache.
    fn new(
        leaf: &CertificateDer<'_>,
        intermediates: &[CertificateDer<'_>],
        sent: Sent,
    ) -> Option<Self> {
        let all = || std::iter::once(leaf).chain(intermediates);
        let lengths: Box<[usize]> = all().map(|one| one.len()).collect();
        if lengths.iter().sum::<usize>() > limits::TLS_CHAIN_BYTES {
            return None;
        }
        let bytes = all().flat_map(|one| one.iter().copied()).collect();
        Some(Self { bytes, lengths, sent })
    }

    fn is(&self, leaf: &CertificateDer<'_>, intermediates: &[CertificateDer<'_>]) -> bool {
        if self.lengths.len() != 1 + intermediates.len() {
            return false;
        }
        let mut rest = &self.bytes[..];
        std::iter::once(leaf).chain(intermediates).zip(&self.lengths).all(|(one, length)| {
            let Some((here, beyond)) = rest.split_at_checked(*length) else { return false };
            rest = beyond;
            here == one.as_ref()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn certificate(name: &str) -> CertificateDer<'static> {
        let made = rcgen::generate_simple_self_signed(vec![name.to_owned()]).expect("made");
        made.cert.der().clone()
    }

    #[test]
    fn what_is_remembered_is_what_would_be_read() {
        let recent = Recent::default();
        let certificates: Vec<_> =
            ["a.test", "b.test", "c.test"].map(certificate).into_iter().collect();
        // Make several passes, combining each leaf with different intermediates.
        for _ in 0..3 {
            for leaf in &certificates {
                for others in [&certificates[..], &certificates[1..], &[]] {
                    let sent = Sent::read(leaf, others).expect("certificates");
                    for path in [None, Some(&[][..]), Some(&[0]), Some(&[1, 0])] {
                        let expected = Some(sent.facts(path));
                        assert_eq!(recent.facts(leaf, others, path), expected);
                        assert_eq!(recent.facts(leaf, others, path), expected);
                    }
                }
            }
        }
    }

    #[test]
    fn a_chain_is_known_by_every_byte_of_it() {
        let (leaf, other) = (certificate("a.test"), certificate("b.test"));
        let sent = Sent::read(&leaf, &[]).expect("certificates");
        let chain = [leaf.clone(), other.clone()];
        let known = Known::new(&leaf, &chain, sent.clone()).expect("small enough");
        assert!(known.is(&leaf, &chain));
        assert!(!known.is(&leaf, &chain[..1]));
        assert!(!known.is(&leaf, &[other.clone(), leaf.clone()]));

        for at in 0..other.len() {
            let mut bytes = other.to_vec();
            bytes[at] ^= 1;
            assert!(!known.is(&leaf, &[leaf.clone(), bytes.into()]), "{at}");
        }

        // The same bytes with different certificate boundaries must not match.
        let (head, tail) = other.split_at(10);
        let (head, tail) = (CertificateDer::from(head), CertificateDer::from(tail));
        let known =
            Known::new(&leaf, std::slice::from_ref(&other), sent.clone()).expect("small enough");
        assert!(!known.is(&leaf, &[head, tail]));

        let endless = vec![leaf.clone(); limits::TLS_CHAIN_BYTES / leaf.len() + 1];
        assert!(Known::new(&leaf, &endless, sent).is_none());
    }

    #[test]
    fn what_cannot_be_read_is_not_remembered() {
        let recent = Recent::default();
        for bytes in [&b""[..], b"\x30", &[0x30; 64]] {
            assert_eq!(recent.facts(&CertificateDer::from(bytes), &[], None), None);
        }
    }
}
