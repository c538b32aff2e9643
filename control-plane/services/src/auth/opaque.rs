//! Opaque tokens, consisting of a prefix and 256 random bits. Only their hashes are stored.

use base64::Engine;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use rand::RngExt;
use sha2::{Digest, Sha256};

const SECRET_BYTES: usize = 32;
/// The length of the random part in unpadded base64.
const SECRET_CHARS: usize = 43;

/// A type of opaque token, identified by its prefix.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OpaqueTokenKind(&'static str);

/// A single-use token that is exchanged for new access and refresh tokens.
///
/// Reuse means that the token was copied. The legitimate holder can't be identified, so the whole
/// session is revoked.
pub const REFRESH: OpaqueTokenKind = OpaqueTokenKind("hvr1_");
/// A token for API clients.
pub const API: OpaqueTokenKind = OpaqueTokenKind("hv_");
/// A token embedded in an invitation or password reset link.
pub const LINK: OpaqueTokenKind = OpaqueTokenKind("hvl_");

impl OpaqueTokenKind {
    /// Generates a token, and returns it together with the hash to store.
    pub fn generate(self, rng: &mut impl rand::Rng) -> (String, Vec<u8>) {
        let secret: [u8; SECRET_BYTES] = rng.random();
        let token = format!("{}{}", self.0, URL_SAFE_NO_PAD.encode(secret));
        (token, Sha256::digest(secret).to_vec())
    }

    /// Returns the hash under which `token` is stored, or `None` if it isn't a well-formed token of
    /// this kind.
    pub fn hash_token(self, token: &str) -> Option<Vec<u8>> {
        let secret = token.strip_prefix(self.0).filter(|secret| secret.len() == SECRET_CHARS)?;
        Some(Sha256::digest(URL_SAFE_NO_PAD.decode(secret).ok()?).to_vec())
    }

    pub fn matches_prefix(self, token: &str) -> bool {
        token.starts_with(self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn generated_token_hashes_to_stored_value() {
        let mut rng = hyperverge_control_base::clock::rng();
        let (token, hash) = REFRESH.generate(&mut rng);
        assert_eq!(REFRESH.hash_token(&token), Some(hash));
        assert_eq!(API.hash_token(&token), None);
        let (other_token, _) = REFRESH.generate(&mut rng);
        assert_ne!(token, other_token);
        for malformed in ["", "hvr1_", "abc", &token[1..], &format!("{token}A")] {
            assert_eq!(REFRESH.hash_token(malformed), None);
        }
    }
}
