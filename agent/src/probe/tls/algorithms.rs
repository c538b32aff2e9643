//! Supported signature algorithms.
//!
//! This extends `ring` with ECDSA variants used by some servers and private CAs: P-521, and SHA-512
//! with any curve.
//!
//! A certificate's signature is only verified once. The handshake's own signature is different every
//! time, so it is never cached.

use super::cache::{self, DigestCache};
use crate::probe::limits;
use p521::ecdsa::signature::hazmat::PrehashVerifier;
use rustls::SignatureScheme;
use rustls::crypto::WebPkiSupportedAlgorithms;
use rustls_pki_types::{
    AlgorithmIdentifier, InvalidSignature, SignatureVerificationAlgorithm, alg_id,
};
use sha2::{Digest, Sha256, Sha384, Sha512};
use std::sync::LazyLock;

type Algorithm = &'static dyn SignatureVerificationAlgorithm;

/// Returns the algorithms used to verify certificate and handshake signatures.
pub(super) fn supported() -> WebPkiSupportedAlgorithms {
    // rustls needs `'static` slices, so build and leak them only once.
    static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> = LazyLock::new(|| {
        let defaults = hyperverge_trust::crypto_provider().signature_verification_algorithms;
        let mut mapping: Vec<(SignatureScheme, &'static [Algorithm])> = defaults.mapping.to_vec();
        // Add P-521 to the existing schemes, because a TLS 1.2 scheme doesn't fix the curve.
        for (scheme, algorithms) in &mut mapping {
            let p521_algorithm: Algorithm = match scheme {
                SignatureScheme::ECDSA_NISTP256_SHA256 => &P521_SHA256,
                SignatureScheme::ECDSA_NISTP384_SHA384 => &P521_SHA384,
                _ => continue,
            };
            *algorithms = [*algorithms, &[p521_algorithm]].concat().leak();
        }
        // Put P-521 with SHA-512 first, because TLS 1.3 uses only the first algorithm listed for a
        // scheme.
        mapping.push((SignatureScheme::ECDSA_NISTP521_SHA512, &EXTRA_ALGORITHMS[..3]));

        // Certificates are verified with `all`, and handshakes with `mapping`.
        let all = defaults.all.iter().copied().chain(EXTRA_ALGORITHMS).enumerate();
        let all = all.map(|(index, inner)| Cached { index, inner }).collect::<Vec<_>>().leak();
        let all = all.iter().map(|algorithm| algorithm as Algorithm).collect::<Vec<_>>().leak();
        WebPkiSupportedAlgorithms { all, mapping: mapping.leak() }
    });
    *ALGORITHMS
}

/// An algorithm that remembers the signatures that it has accepted.
#[derive(Debug)]
struct Cached {
    /// Identifies the algorithm. Its IDs don't, because RSA variants share them.
    index: usize,
    inner: Algorithm,
}

impl SignatureVerificationAlgorithm for Cached {
    fn verify_signature(
        &self,
        public_key: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), InvalidSignature> {
        static VALID_SIGNATURES: DigestCache<()> = DigestCache::new(limits::MAX_CACHED_SIGNATURES);

        let key = cache::digest([&self.index.to_le_bytes()[..], public_key, message, signature]);
        let verify = || self.inner.verify_signature(public_key, message, signature).ok();
        VALID_SIGNATURES.get_or_compute(key, verify).ok_or(InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.inner.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.inner.signature_alg_id()
    }
}

type VerifyFn = fn(&[u8], &[u8], &[u8]) -> Option<()>;

/// An ECDSA verifier for one combination of curve and digest.
#[derive(Debug)]
struct Ecdsa {
    curve: AlgorithmIdentifier,
    id: AlgorithmIdentifier,
    digest: fn(&[u8]) -> Vec<u8>,
    /// Verifies a signature, given the public key, the digest and the signature.
    verify: VerifyFn,
}

macro_rules! ecdsa {
    ($name:ident: $curve:ident, $id:ident, $digest:ident, $curve_crate:ident) => {
        static $name: Ecdsa = Ecdsa {
            curve: alg_id::$curve,
            id: alg_id::$id,
            digest: |message| $digest::digest(message).to_vec(),
            verify: |key, digest, signature| {
                let key = $curve_crate::ecdsa::VerifyingKey::from_sec1_bytes(key).ok()?;
                let signature = $curve_crate::ecdsa::Signature::from_der(signature).ok()?;
                key.verify_prehash(digest, &signature).ok()
            },
        };
    };
}

ecdsa!(P521_SHA512: ECDSA_P521, ECDSA_SHA512, Sha512, p521);
ecdsa!(P521_SHA384: ECDSA_P521, ECDSA_SHA384, Sha384, p521);
ecdsa!(P521_SHA256: ECDSA_P521, ECDSA_SHA256, Sha256, p521);
ecdsa!(P384_SHA512: ECDSA_P384, ECDSA_SHA512, Sha512, p384);
ecdsa!(P256_SHA512: ECDSA_P256, ECDSA_SHA512, Sha512, p256);

static EXTRA_ALGORITHMS: [Algorithm; 5] =
    [&P521_SHA512, &P384_SHA512, &P256_SHA512, &P521_SHA384, &P521_SHA256];

impl SignatureVerificationAlgorithm for Ecdsa {
    fn verify_signature(
        &self,
        public_key: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Result<(), InvalidSignature> {
        (self.verify)(public_key, &(self.digest)(message), signature).ok_or(InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.curve
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.id
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

    #[test]
    fn only_an_identical_valid_signature_skips_verification() {
        static CALLS: AtomicUsize = AtomicUsize::new(0);
        static COUNTING: Ecdsa = Ecdsa {
            curve: alg_id::ECDSA_P256,
            id: alg_id::ECDSA_SHA256,
            digest: <[u8]>::to_vec,
            verify: |_, _, signature| {
                CALLS.fetch_add(1, Relaxed);
                (signature != b"bad").then_some(())
            },
        };
        for (index, key, message, signature, expected_calls) in [
            (100, "key", "message", "good", 1),
            (100, "key", "message", "good", 1),
            (101, "key", "message", "good", 2),
            (100, "other", "message", "good", 3),
            (100, "key", "other", "good", 4),
            (100, "key", "message", "bad", 5),
            (100, "key", "message", "bad", 6),
        ] {
            let [key, message, signature] = [key, message, signature].map(str::as_bytes);
            let result =
                Cached { index, inner: &COUNTING }.verify_signature(key, message, signature);
            assert_eq!(
                (result.is_ok(), CALLS.load(Relaxed)),
                (signature != b"bad", expected_calls)
            );
        }
    }
}
