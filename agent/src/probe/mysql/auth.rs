//! Computes the authentication response for each supported MySQL plugin.

use ed25519_dalek::VerifyingKey;
use ed25519_dalek::hazmat::{ExpandedSecretKey, raw_sign};
use ring::digest::{self, Algorithm};
use rsa::pkcs8::DecodePublicKey;
use sha2::{Digest, Sha512};

pub(super) const NATIVE_PLUGIN: &str = "mysql_native_password";
pub(super) const CACHING_SHA2_PLUGIN: &str = "caching_sha2_password";
pub(super) const SHA256_PLUGIN: &str = "sha256_password";
/// MariaDB's Ed25519 authentication plugin.
pub(super) const ED25519_PLUGIN: &str = "client_ed25519";

pub(super) fn scramble_native(password: &[u8], challenge: &[u8]) -> Vec<u8> {
    let sha1 = |parts: &[&[u8]]| hash(&digest::SHA1_FOR_LEGACY_USE_ONLY, parts);
    let password_hash = sha1(&[password]);
    xor(&password_hash, &sha1(&[challenge, &sha1(&[&password_hash])]))
}

pub(super) fn scramble_sha256(password: &[u8], challenge: &[u8]) -> Vec<u8> {
    let sha256 = |parts: &[&[u8]]| hash(&digest::SHA256, parts);
    let password_hash = sha256(&[password]);
    xor(&password_hash, &sha256(&[&sha256(&[&password_hash]), challenge]))
}

/// Signs the challenge using the password as the seed of an Ed25519 key.
pub(super) fn sign_ed25519(password: &[u8], challenge: &[u8]) -> Vec<u8> {
    let key = ExpandedSecretKey::from_bytes(&Sha512::digest(password).into());
    raw_sign::<Sha512>(&key, challenge, &VerifyingKey::from(&key)).to_bytes().to_vec()
}

/// Encrypts the password with the server's PEM-encoded public `key`. Returns `None` if the key is
/// invalid.
pub(super) fn encrypt_password(password: &[u8], challenge: &[u8], key: &[u8]) -> Option<Vec<u8>> {
    let key = std::str::from_utf8(key).ok()?.trim_end_matches('\0');
    let key = rsa::PublicKey::from_public_key_pem(key).ok()?;
    key.oaep_encrypt::<sha1::Sha1>(&xor(&[password, &[0]].concat(), challenge)).ok()
}

fn hash(algorithm: &'static Algorithm, parts: &[&[u8]]) -> Vec<u8> {
    digest::digest(algorithm, &parts.concat()).as_ref().to_vec()
}

fn xor(data: &[u8], mask: &[u8]) -> Vec<u8> {
    data.iter().zip(mask.iter().cycle()).map(|(byte, mask)| byte ^ mask).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn password_hashes_match_pymysql_output() {
        let password = b"s3cret-pass";
        let challenge = b"challenge-of-20bytes";
        let expected = "4b12cad5d9c59c8fbbfda162bdee531d683e26a399fb27650eab8a6b6cb5376b";
        assert_eq!(hex::encode(scramble_sha256(password, challenge)), expected);
        let expected = "d69a79ddfb897ae023bfd38463b266cce846e0ac";
        assert_eq!(hex::encode(scramble_native(password, challenge)), expected);
    }
}
