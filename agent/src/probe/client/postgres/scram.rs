//! The client side of SCRAM-SHA-256 (RFC 5802, RFC 7677).

use crate::clock;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rand::RngExt;
use ring::{digest, hmac, pbkdf2};
use std::num::NonZeroU32;
use std::sync::{Mutex, PoisonError};

/// Maximum iteration count that a server may request. PostgreSQL uses 4096.
const MOST_ROUNDS: u32 = 100_000;
/// Start of the client-first message, without the channel binding header. The username is empty
/// because PostgreSQL already knows it.
const BARE_FIRST: &str = "n=,r=";

/// `(salt, iterations, salted password)`, cached between checks because key derivation is
/// expensive.
type Salted = (Vec<u8>, u32, [u8; 32]);

/// A SCRAM client for one password.
#[derive(Default)]
pub(super) struct Prover {
    password: String,
    salted: Mutex<Option<Salted>>,
}

impl std::fmt::Debug for Prover {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Prover")
    }
}

/// A SCRAM exchange that is waiting for the server's challenge.
pub(super) struct Begun<'a> {
    prover: &'a Prover,
    first: String,
    nonce: String,
}

/// The signature that the server must send to prove that it knows the password.
pub(super) struct Expected(Vec<u8>);

/// An error responding to the server's challenge.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Unanswered {
    Malformed,
    /// The iteration count exceeds [`MAX_ITERATIONS`].
    Rounds(u32),
}

impl Prover {
    pub(super) fn new(password: &str) -> Self {
        // Like PostgreSQL, fall back to the raw password if SASLprep (RFC 4013) rejects it.
        let password = stringprep::saslprep(password).unwrap_or(password.into()).into_owned();
        Self { password, salted: Mutex::default() }
    }

    pub(super) fn begin(&self) -> Begun<'_> {
        let nonce: [u8; 18] = clock::rng().random();
        self.begin_with(STANDARD.encode(nonce))
    }

    fn begin_with(&self, nonce: String) -> Begun<'_> {
        Begun { prover: self, first: format!("{BARE_FIRST}{nonce}"), nonce }
    }

    fn salt(&self, salt: Vec<u8>, rounds: NonZeroU32) -> [u8; 32] {
        let mut kept = self.salted.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((old, count, key)) = &*kept
            && *old == salt
            && *count == rounds.get()
        {
            return *key;
        }

        let mut key = [0; 32];
        let password = self.password.as_bytes();
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, rounds, &salt, password, &mut key);
        *kept = Some((salt, rounds.get(), key));
        key
    }
}

impl Begun<'_> {
    /// Returns the client-first message.
    pub(super) fn message(&self) -> String {
        format!("n,,{}", self.first)
    }

    /// Returns the client-final message for `challenge`, and the signature to expect from the
    /// server.
    pub(super) fn answer(&self, challenge: &str) -> Result<(String, Expected), Unanswered> {
        let field = |name: &str| {
            challenge.split(',').find_map(|field| field.strip_prefix(name)?.strip_prefix('='))
        };
        let nonce = field("r").filter(|nonce| nonce.starts_with(&self.nonce));
        let salt = field("s").and_then(|salt| STANDARD.decode(salt).ok());
        let rounds = field("i").and_then(|rounds| rounds.parse::<NonZeroU32>().ok());
        let (Some(nonce), Some(salt), Some(rounds)) = (nonce, salt, rounds) else {
            return Err(Unanswered::Malformed);
        };
        if rounds.get() > MOST_ROUNDS {
            return Err(Unanswered::Rounds(rounds.get()));
        }

        let salted = self.prover.salt(salt, rounds);
        let sign = |key: &[u8], text: &str| {
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes())
        };
        let client_key = sign(&salted, "Client Key");
        let stored_key = digest::digest(&digest::SHA256, client_key.as_ref());

        let last = format!("c=biws,r={nonce}");
        let all = format!("{},{challenge},{last}", self.first);
        let signature = sign(stored_key.as_ref(), &all);
        let pairs = client_key.as_ref().iter().zip(signature.as_ref());
        let proof: Vec<u8> = pairs.map(|(key, signed)| key ^ signed).collect();

        let server_key = sign(&salted, "Server Key");
        let expected = sign(server_key.as_ref(), &all).as_ref().to_vec();
        Ok((format!("{last},p={}", STANDARD.encode(proof)), Expected(expected)))
    }
}

impl Expected {
    /// Returns `true` if the server-final message contains this signature.
    pub(super) fn is(&self, last: &str) -> bool {
        last.strip_prefix("v=").and_then(|v| STANDARD.decode(v.trim_end()).ok()).as_ref()
            == Some(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses the salt and nonce from RFC 7677, section 3. The proof differs from the RFC's because
    /// PostgreSQL omits the username.
    #[test]
    fn a_challenge_is_answered_and_a_made_up_one_is_not() {
        let prover = Prover::new("pencil");
        let begun = prover.begin_with("rOprNGfwEbeRWgbNEkqO".to_owned());
        assert_eq!(begun.message(), "n,,n=,r=rOprNGfwEbeRWgbNEkqO");
        let challenge = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
        let (answer, expected) = begun.answer(challenge).expect("a proof");
        assert!(
            answer.starts_with("c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=")
        );
        assert!(!expected.is("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
        for wrong in [
            "",
            "r=other,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
            &challenge.replace("4096", "4000000000"),
        ] {
            assert!(begun.answer(wrong).is_err(), "{wrong}");
        }
    }
}
