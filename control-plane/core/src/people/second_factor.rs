//! Two-factor authentication: TOTP codes (RFC 6238), and recovery codes for a lost authenticator.

use crate::time::Timestamp;
use rand::RngExt;
use sha2::{Digest, Sha256};
use totp_rs::{Builder, Secret, Totp};

const SECRET_BYTES: usize = 20;
const RECOVERY_CODE_COUNT: usize = 10;
/// Characters used in recovery codes, excluding those that are easily confused.
const RECOVERY_ALPHABET: &[u8; 32] = b"abcdefghijkmnpqrstuvwxyz23456789";
const RECOVERY_CODE_LEN: usize = 10;

/// The TOTP secret shared with the user's authenticator app.
#[derive(Debug, Clone)]
pub struct TotpSecret(Vec<u8>);

impl TotpSecret {
    pub fn generate(rng: &mut impl rand::Rng) -> Self {
        let secret: [u8; SECRET_BYTES] = rng.random();
        Self(secret.to_vec())
    }

    pub fn from_bytes(bytes: Vec<u8>) -> Self {
        Self(bytes)
    }

    pub fn as_bytes(&self) -> &[u8] {
        &self.0
    }

    /// Encodes the secret as Base32, for manual entry into an authenticator app.
    pub fn to_base32(&self) -> String {
        Secret::from(self.0.clone()).to_base32()
    }

    /// Returns the `otpauth://` URL to encode in a QR code.
    pub fn provisioning_url(&self, email: &str) -> String {
        let account = url::form_urlencoded::byte_serialize(email.as_bytes()).collect::<String>();
        format!("otpauth://totp/HyperVerge:{account}?secret={}&issuer=HyperVerge", self.to_base32())
    }

    /// Returns the TOTP time step of `code` if the code is currently valid.
    ///
    /// Codes are single-use, so the caller must only accept a step later than the last one used.
    pub fn verify(&self, code: &str, now: Timestamp) -> Option<i64> {
        let digits: String = code.chars().filter(|c| !c.is_whitespace()).collect();
        let seconds = u64::try_from(now.as_secs()).ok()?;
        let step = self.totp().check(&digits, seconds)?;
        i64::try_from(step).ok()
    }

    fn totp(&self) -> Totp {
        Builder::new().with_secret(self.0.clone()).build_noncompliant()
    }
}

/// Generates recovery codes, each of which can replace the authenticator for one sign-in.
pub fn generate_recovery_codes(rng: &mut impl rand::Rng) -> Vec<String> {
    let mut generate_code = || {
        let random_char =
            |_| char::from(RECOVERY_ALPHABET[rng.random_range(0..RECOVERY_ALPHABET.len())]);
        (0..RECOVERY_CODE_LEN).map(random_char).collect::<String>()
    };
    (0..RECOVERY_CODE_COUNT).map(|_| generate_code()).collect()
}

/// Hashes a recovery code for storage. A fast hash is sufficient, because anyone who can read the
/// database already has more access than the codes would grant.
pub fn hash_recovery_code(code: &str) -> Vec<u8> {
    let normalised: String = code.chars().filter(char::is_ascii_alphanumeric).collect();
    Sha256::digest(normalised.to_ascii_lowercase()).to_vec()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::ts;
    use rand::SeedableRng;
    use rand::rngs::StdRng;

    /// Uses the test vectors from RFC 6238, appendix B, truncated to six digits.
    #[test]
    fn totp_matches_rfc_6238_vectors() {
        let secret = TotpSecret::from_bytes(b"12345678901234567890".to_vec());
        assert_eq!(secret.verify("287 082", ts(59_000)), Some(1));
        assert_eq!(secret.verify("081804", ts(1_111_111_109_000)), Some(37_037_036));
        assert_eq!(secret.verify("081804", ts(1_111_111_300_000)), None);
        assert_eq!(secret.verify("", ts(59_000)), None);
    }

    #[test]
    fn recovery_codes_ignore_case_and_separators() {
        let codes = generate_recovery_codes(&mut StdRng::seed_from_u64(1));
        assert_eq!(codes.len(), RECOVERY_CODE_COUNT);
        let user_input = format!(" {}-{} ", codes[0][..5].to_uppercase(), &codes[0][5..]);
        assert_eq!(hash_recovery_code(&user_input), hash_recovery_code(&codes[0]));
    }
}
