//! Computes SSH host key fingerprints and verifies host key signatures.

use super::packet::part;
use base64::Engine;
use base64::engine::general_purpose::STANDARD_NO_PAD;
use p521::ecdsa::signature::Verifier;
use ring::digest::{SHA256, digest};
use ring::signature::{
    ECDSA_P256_SHA256_FIXED, ECDSA_P384_SHA384_FIXED, ED25519,
    RSA_PKCS1_1024_8192_SHA256_FOR_LEGACY_USE_ONLY, RSA_PKCS1_1024_8192_SHA512_FOR_LEGACY_USE_ONLY,
    RsaPublicKeyComponents, UnparsedPublicKey, VerificationAlgorithm,
};

/// A host key type, represented by its signature algorithms.
pub(super) type KeyType = &'static [&'static str];

/// Supported host key types, in order of preference.
pub(super) const KEY_TYPES: [KeyType; 5] = [
    &["ssh-ed25519"],
    &["ecdsa-sha2-nistp256"],
    &["rsa-sha2-512", "rsa-sha2-256"],
    &["ecdsa-sha2-nistp384"],
    &["ecdsa-sha2-nistp521"],
];

/// Returns the key's fingerprint in the format used by `ssh-keygen -l`.
pub(super) fn fingerprint(key: &[u8]) -> String {
    format!("SHA256:{}", STANDARD_NO_PAD.encode(digest(&SHA256, key)))
}

/// Returns `true` if `signature` is a valid signature of `message` for the public `key`.
pub(super) fn has_signed(key: &[u8], signature: &[u8], text: &[u8]) -> bool {
    verify(key, signature, text).is_some()
}

fn verify(mut key: &[u8], mut signature: &[u8], text: &[u8]) -> Option<()> {
    let (kind, way) = (part(&mut key)?, part(&mut signature)?);
    let signed = part(&mut signature)?;
    let by = |algorithm: &'static dyn VerificationAlgorithm, key: &[u8], signed: &[u8]| {
        UnparsedPublicKey::new(algorithm, key).verify(text, signed).ok()
    };
    // The key's fields are the curve and point for ECDSA, or the exponent and modulus for RSA.
    let (first, second) = (part(&mut key)?, part(&mut key));
    match (kind, way) {
        (b"ssh-rsa", b"rsa-sha2-256" | b"rsa-sha2-512") => {
            // Use the legacy algorithms, because OpenSSH accepts RSA keys as small as 1024 bits.
            let algorithm = match way {
                b"rsa-sha2-256" => &RSA_PKCS1_1024_8192_SHA256_FOR_LEGACY_USE_ONLY,
                _ => &RSA_PKCS1_1024_8192_SHA512_FOR_LEGACY_USE_ONLY,
            };
            let (e, n) = (without_zeros(first), without_zeros(second?));
            RsaPublicKeyComponents { n, e }.verify(algorithm, text, &padded(signed, n.len())?).ok()
        }
        _ if kind != way => None,
        (b"ssh-ed25519", _) => by(&ED25519, first, signed),
        (b"ecdsa-sha2-nistp256", _) => by(&ECDSA_P256_SHA256_FIXED, second?, &pair(signed, 32)?),
        (b"ecdsa-sha2-nistp384", _) => by(&ECDSA_P384_SHA384_FIXED, second?, &pair(signed, 48)?),
        (b"ecdsa-sha2-nistp521", _) => {
            let signature = p521::ecdsa::Signature::from_slice(&pair(signed, 66)?).ok()?;
            p521::ecdsa::VerifyingKey::from_sec1_bytes(second?).ok()?.verify(text, &signature).ok()
        }
        _ => None,
    }
}

/// Converts an SSH ECDSA signature to fixed-width `r || s` form, with `width` bytes per integer.
fn pair(mut signed: &[u8], bytes: usize) -> Option<Vec<u8>> {
    Some([padded(part(&mut signed)?, bytes)?, padded(part(&mut signed)?, bytes)?].concat())
}

fn padded(number: &[u8], bytes: usize) -> Option<Vec<u8>> {
    let bare = without_zeros(number);
    Some([&vec![0; bytes.checked_sub(bare.len())?], bare].concat())
}

fn without_zeros(number: &[u8]) -> &[u8] {
    &number[number.iter().take_while(|byte| **byte == 0).count()..]
}
