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
pub struct Opaque(&'static str);

/// A single-use token that is exchanged for new access and refresh tokens.
///
/// Reuse means that the token was copied. The legitimate holder can't be identified, so the whole
/// session is revoked.
pub const REFRESH: Opaque = Opaque("hvr1_");
/// A token for API clients.
pub const API: Opaque = Opaque("hv_");
/// A token embedded in an invitation or password reset link.
pub const LINK: Opaque = Opaque("hvl_");

impl Opaque {
    /// Generates a token, and returns it together with the hash to store.
    pub fn mint(self, rng: &mut impl rand::Rng) -> (String, Vec<u8>) {
        let secret: [u8; SECRET_BYTES] = rng.random();
        let text = format!("{}{}", self.0, URL_SAFE_NO_PAD.encode(secret));
        (text, Sha256::digest(secret).to_vec())
    }

    /// Returns the hash under which `token` is stored, or `None` if it isn't a well-formed token of
    /// this kind.
    pub fn hash_of(self, text: &str) -> Option<Vec<u8>> {
        let secret = text.strip_prefix(self.0).filter(|secret| secret.len() == SECRET_CHARS)?;
        Some(Sha256::digest(URL_SAFE_NO_PAD.decode(secret).ok()?).to_vec())
    }

    pub fn is_one(self, text: &str) -> bool {
        text.starts_with(self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_of_what_was_minted_is_the_stored_one() {
        let mut rng = hyperverge_control_base::clock::rng();
        let (text, hash) = REFRESH.mint(&mut rng);
        assert_eq!(REFRESH.hash_of(&text), Some(hash));
        assert_eq!(API.hash_of(&text), None);
        let (other, _) = REFRESH.mint(&mut rng);
        assert_ne!(text, other);
        for text in ["", "hvr1_", "abc", &text[1..], &format!("{text}A")] {
            assert_eq!(REFRESH.hash_of(text), None);
        }
    }
}
