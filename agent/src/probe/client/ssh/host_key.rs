//! Computes SSH host key fingerprints and verifies host key signatures.

use super::packet::read_field;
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
pub(super) fn is_valid_signature(key: &[u8], signature: &[u8], message: &[u8]) -> bool {
    verify(key, signature, message).is_some()
}

fn verify(mut key: &[u8], mut signature: &[u8], message: &[u8]) -> Option<()> {
    let key_type = read_field(&mut key)?;
    let signature_type = read_field(&mut signature)?;
    let signature_bytes = read_field(&mut signature)?;
    let verify_with =
        |algorithm: &'static dyn VerificationAlgorithm, key: &[u8], signature_bytes: &[u8]| {
            UnparsedPublicKey::new(algorithm, key).verify(message, signature_bytes).ok()
        };
    // The key's fields are the curve and point for ECDSA, or the exponent and modulus for RSA.
    let first_field = read_field(&mut key)?;
    let second_field = read_field(&mut key);
    match (key_type, signature_type) {
        (b"ssh-rsa", b"rsa-sha2-256" | b"rsa-sha2-512") => {
            // Use the legacy algorithms, because OpenSSH accepts RSA keys as small as 1024 bits.
            let algorithm = match signature_type {
                b"rsa-sha2-256" => &RSA_PKCS1_1024_8192_SHA256_FOR_LEGACY_USE_ONLY,
                _ => &RSA_PKCS1_1024_8192_SHA512_FOR_LEGACY_USE_ONLY,
            };
            let e = strip_leading_zeros(first_field);
            let n = strip_leading_zeros(second_field?);
            RsaPublicKeyComponents { n, e }
                .verify(algorithm, message, &left_pad(signature_bytes, n.len())?)
                .ok()
        }
        _ if key_type != signature_type => None,
        (b"ssh-ed25519", _) => verify_with(&ED25519, first_field, signature_bytes),
        (b"ecdsa-sha2-nistp256", _) => verify_with(
            &ECDSA_P256_SHA256_FIXED,
            second_field?,
            &fixed_ecdsa_signature(signature_bytes, 32)?,
        ),
        (b"ecdsa-sha2-nistp384", _) => verify_with(
            &ECDSA_P384_SHA384_FIXED,
            second_field?,
            &fixed_ecdsa_signature(signature_bytes, 48)?,
        ),
        (b"ecdsa-sha2-nistp521", _) => {
            let signature =
                p521::ecdsa::Signature::from_slice(&fixed_ecdsa_signature(signature_bytes, 66)?)
                    .ok()?;
            p521::ecdsa::VerifyingKey::from_sec1_bytes(second_field?)
                .ok()?
                .verify(message, &signature)
                .ok()
        }
        _ => None,
    }
}

/// Converts an SSH ECDSA signature to fixed-width `r || s` form, with `width` bytes per integer.
fn fixed_ecdsa_signature(mut encoded: &[u8], width: usize) -> Option<Vec<u8>> {
    Some(
        [left_pad(read_field(&mut encoded)?, width)?, left_pad(read_field(&mut encoded)?, width)?]
            .concat(),
    )
}

fn left_pad(number: &[u8], width: usize) -> Option<Vec<u8>> {
    let trimmed = strip_leading_zeros(number);
    Some([&vec![0; width.checked_sub(trimmed.len())?], trimmed].concat())
}

fn strip_leading_zeros(number: &[u8]) -> &[u8] {
    &number[number.iter().take_while(|byte| **byte == 0).count()..]
}
