//! The client side of SCRAM-SHA-256 (RFC 5802, RFC 7677).

use crate::clock;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use rand::RngExt;
use ring::{digest, hmac, pbkdf2};
use std::num::NonZeroU32;
use std::sync::{Mutex, PoisonError};

/// Maximum iteration count that a server may request. PostgreSQL uses 4096.
const MAX_ITERATIONS: u32 = 100_000;
/// Start of the client-first message, without the channel binding header. The username is empty
/// because PostgreSQL already knows it.
const CLIENT_FIRST_PREFIX: &str = "n=,r=";

/// `(salt, iterations, salted password)`, cached between checks because key derivation is
/// expensive.
type SaltedPassword = (Vec<u8>, u32, [u8; 32]);

/// A SCRAM client for one password.
#[derive(Default)]
pub(super) struct ScramClient {
    password: String,
    cache: Mutex<Option<SaltedPassword>>,
}

impl std::fmt::Debug for ScramClient {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Prover")
    }
}

/// A SCRAM exchange that is waiting for the server's challenge.
pub(super) struct ScramExchange<'a> {
    client: &'a ScramClient,
    client_first_bare: String,
    nonce: String,
}

/// The signature that the server must send to prove that it knows the password.
pub(super) struct ServerSignature(Vec<u8>);

/// An error responding to the server's challenge.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum ChallengeError {
    Malformed,
    /// The iteration count exceeds [`MAX_ITERATIONS`].
    TooManyIterations(u32),
}

impl ScramClient {
    pub(super) fn new(password: &str) -> Self {
        // Like PostgreSQL, fall back to the raw password if SASLprep (RFC 4013) rejects it.
        let password = stringprep::saslprep(password).unwrap_or(password.into()).into_owned();
        Self { password, cache: Mutex::default() }
    }

    pub(super) fn start(&self) -> ScramExchange<'_> {
        let nonce: [u8; 18] = clock::rng().random();
        self.start_with_nonce(STANDARD.encode(nonce))
    }

    fn start_with_nonce(&self, nonce: String) -> ScramExchange<'_> {
        ScramExchange {
            client: self,
            client_first_bare: format!("{CLIENT_FIRST_PREFIX}{nonce}"),
            nonce,
        }
    }

    fn salted_password(&self, salt: Vec<u8>, rounds: NonZeroU32) -> [u8; 32] {
        let mut cache = self.cache.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some((cached_salt, count, key)) = &*cache
            && *cached_salt == salt
            && *count == rounds.get()
        {
            return *key;
        }

        let mut key = [0; 32];
        let password = self.password.as_bytes();
        pbkdf2::derive(pbkdf2::PBKDF2_HMAC_SHA256, rounds, &salt, password, &mut key);
        *cache = Some((salt, rounds.get(), key));
        key
    }
}

impl ScramExchange<'_> {
    /// Returns the client-first message.
    pub(super) fn client_first_message(&self) -> String {
        format!("n,,{}", self.client_first_bare)
    }

    /// Returns the client-final message for `challenge`, and the signature to expect from the
    /// server.
    pub(super) fn respond(
        &self,
        challenge: &str,
    ) -> Result<(String, ServerSignature), ChallengeError> {
        let field = |name: &str| {
            challenge.split(',').find_map(|field| field.strip_prefix(name)?.strip_prefix('='))
        };
        let nonce = field("r").filter(|nonce| nonce.starts_with(&self.nonce));
        let salt = field("s").and_then(|salt| STANDARD.decode(salt).ok());
        let rounds = field("i").and_then(|rounds| rounds.parse::<NonZeroU32>().ok());
        let (Some(nonce), Some(salt), Some(rounds)) = (nonce, salt, rounds) else {
            return Err(ChallengeError::Malformed);
        };
        if rounds.get() > MAX_ITERATIONS {
            return Err(ChallengeError::TooManyIterations(rounds.get()));
        }

        let salted_password = self.client.salted_password(salt, rounds);
        let sign = |key: &[u8], text: &str| {
            hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, key), text.as_bytes())
        };
        let client_key = sign(&salted_password, "Client Key");
        let stored_key = digest::digest(&digest::SHA256, client_key.as_ref());

        let client_final = format!("c=biws,r={nonce}");
        let auth_message = format!("{},{challenge},{client_final}", self.client_first_bare);
        let signature = sign(stored_key.as_ref(), &auth_message);
        let pairs = client_key.as_ref().iter().zip(signature.as_ref());
        let proof: Vec<u8> = pairs.map(|(key, signed)| key ^ signed).collect();

        let server_key = sign(&salted_password, "Server Key");
        let server_signature = sign(server_key.as_ref(), &auth_message).as_ref().to_vec();
        Ok((
            format!("{client_final},p={}", STANDARD.encode(proof)),
            ServerSignature(server_signature),
        ))
    }
}

impl ServerSignature {
    /// Returns `true` if the server-final message contains this signature.
    pub(super) fn matches(&self, server_final: &str) -> bool {
        server_final.strip_prefix("v=").and_then(|v| STANDARD.decode(v.trim_end()).ok()).as_ref()
            == Some(&self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Uses the salt and nonce from RFC 7677, section 3. The proof differs from the RFC's because
    /// PostgreSQL omits the username.
    #[test]
    fn scram_client_answers_valid_challenge_and_rejects_invalid_ones() {
        let client = ScramClient::new("pencil");
        let exchange = client.start_with_nonce("rOprNGfwEbeRWgbNEkqO".to_owned());
        assert_eq!(exchange.client_first_message(), "n,,n=,r=rOprNGfwEbeRWgbNEkqO");
        let challenge = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096";
        let (response, expected) = exchange.respond(challenge).expect("a proof");
        assert!(
            response.starts_with("c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,p=")
        );
        assert!(!expected.matches("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4="));
        for invalid in [
            "",
            "r=other,s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096",
            &challenge.replace("4096", "4000000000"),
        ] {
            assert!(exchange.respond(invalid).is_err(), "{invalid}");
        }
    }
}
