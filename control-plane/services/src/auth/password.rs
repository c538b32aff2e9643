//! Password hashing with Argon2id (19 MiB, two passes, one lane).
//!
//! Each hash needs 19 MiB and a CPU core, so [`Passwords`] limits concurrency and queues other
//! requests with a timeout. Sign-ins from known IP addresses use a separate queue, so that a
//! brute-force attack can't block them.
//!
//! If an account doesn't exist, the password is verified against a dummy hash, so that response
//! times don't reveal which accounts exist.

use crate::limits;
use argon2::password_hash::PasswordHasher;
use argon2::password_hash::{PasswordVerifier, phc::PasswordHash};
use argon2::{Algorithm, Argon2, Params, Version};
use hyperverge_protocol::problem::FieldProblem;
use rand::RngExt;
use std::sync::{Arc, OnceLock};
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

const MEMORY_KIB: u32 = 19_456;
const PASSES: u32 = 2;
const LANES: u32 = 1;
const SALT_BYTES: usize = 16;

/// An error from hashing or verifying a password.
#[derive(Debug, thiserror::Error)]
pub enum PasswordError {
    #[error("too many passwords are being checked at once")]
    Busy,
    #[error("a password could not be hashed")]
    Hash(#[source] argon2::password_hash::Error),
    #[error("hashing a password was interrupted")]
    Interrupted(#[source] tokio::task::JoinError),
}

/// Hashes and verifies passwords with limited concurrency.
#[derive(Debug)]
pub struct Passwords {
    turns: Arc<Semaphore>,
    /// Permits reserved for sign-ins from an IP address that the account has used before.
    known_turns: Arc<Semaphore>,
    nobodys: OnceLock<String>,
}

impl Default for Passwords {
    fn default() -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self::with_turns(cores.min(limits::PARALLEL_PASSWORD_HASHES))
    }
}

impl Passwords {
    /// Creates a hasher with its own queue that runs up to `concurrency` hashes at once.
    pub(super) fn with_turns(turns: usize) -> Self {
        Self {
            turns: Arc::new(Semaphore::new(turns)),
            known_turns: Arc::new(Semaphore::new(limits::KNOWN_ADDRESS_HASHES)),
            nobodys: OnceLock::new(),
        }
    }
}

/// Validates the length of a new password.
pub fn check(password: &str) -> Result<(), FieldProblem> {
    let rule = if password.chars().count() < limits::PASSWORD_MIN_CHARS {
        "must be at least 8 characters"
    } else if password.len() > limits::PASSWORD_MAX_BYTES {
        "must be at most 1024 bytes"
    } else {
        return Ok(());
    };
    Err(FieldProblem::new("password", rule))
}

impl Passwords {
    /// Hashes `password` and returns the PHC string to store.
    pub async fn hash(&self, password: String) -> Result<String, PasswordError> {
        let turn = turn(&self.turns).await?;
        let salt: [u8; SALT_BYTES] = hyperverge_control_base::clock::rng().random();
        let work = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            hash(&password, &salt)
        });
        work.await.map_err(PasswordError::Interrupted)?
    }

    /// Returns `true` if `password` matches the `stored` hash. Without a stored hash, takes just as
    /// long and returns `false`.
    pub async fn matches(
        &self,
        password: String,
        stored: Option<String>,
        from_known_address: bool,
    ) -> Result<bool, PasswordError> {
        if password.len() > limits::PASSWORD_MAX_BYTES {
            return Ok(false);
        }

        let turns = if from_known_address { &self.known_turns } else { &self.turns };
        let turn = turn(turns).await?;
        // SSO accounts have an empty hash, which is treated as having no password.
        let stored = stored.filter(|hash| !hash.is_empty());
        let exists = stored.is_some();
        let against = match stored {
            Some(hash) => hash,
            None => self.nobodys()?,
        };

        let work = tokio::task::spawn_blocking(move || {
            let _turn = turn;
            let parsed =
                PasswordHash::new(&against).map_err(|error| PasswordError::Hash(error.into()))?;
            Ok(argon2()?.verify_password(password.as_bytes(), &parsed).is_ok())
        });
        Ok(work.await.map_err(PasswordError::Interrupted)?? && exists)
    }

    fn nobodys(&self) -> Result<String, PasswordError> {
        if let Some(hash) = self.nobodys.get() {
            return Ok(hash.clone());
        }
        let mut rng = hyperverge_control_base::clock::rng();
        let password = hex::encode(rng.random::<[u8; 32]>());
        let made = hash(&password, &rng.random::<[u8; SALT_BYTES]>())?;
        Ok(self.nobodys.get_or_init(|| made).clone())
    }
}

/// Waits for a hashing permit. The permit is owned so that it can move into the blocking task,
/// which keeps running even if the request is cancelled.
async fn turn(turns: &Arc<Semaphore>) -> Result<OwnedSemaphorePermit, PasswordError> {
    let turn = Arc::clone(turns).acquire_owned();
    match tokio::time::timeout(limits::PASSWORD_HASH_WAIT, turn).await {
        Ok(Ok(permit)) => Ok(permit),
        Ok(Err(_)) | Err(_) => Err(PasswordError::Busy),
    }
}

fn hash(password: &str, salt: &[u8]) -> Result<String, PasswordError> {
    let hash = argon2()?
        .hash_password_with_salt(password.as_bytes(), salt)
        .map_err(PasswordError::Hash)?;
    Ok(hash.to_string())
}

fn argon2() -> Result<Argon2<'static>, PasswordError> {
    let params = Params::new(MEMORY_KIB, PASSES, LANES, None)
        .map_err(|error| PasswordError::Hash(error.into()))?;
    Ok(Argon2::new(Algorithm::Argon2id, Version::V0x13, params))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn only_the_password_itself_matches() {
        let passwords = Passwords::default();
        let stored = passwords.hash("correct horse".into()).await.expect("hashes");
        assert!(stored.starts_with("$argon2id$v=19$m=19456,t=2,p=1$"), "{stored}");
        let again = passwords.hash("correct horse".into()).await.expect("hashes");
        assert_ne!(stored, again, "each has a salt of its own");

        for (password, right) in [("correct horse", true), ("correct horsf", false), ("", false)] {
            let matches = passwords.matches(password.into(), Some(stored.clone()), false).await;
            assert_eq!(matches.expect("compares"), right, "{password}");
        }
        let nobody = passwords.matches("correct horse".into(), None, false).await;
        assert!(!nobody.expect("compares"));
    }

    #[tokio::test]
    async fn a_full_queue_does_not_delay_known_addresses() {
        let passwords = Passwords::default();
        let stored = passwords.hash("correct horse".into()).await.expect("hashes");
        let all = u32::try_from(passwords.turns.available_permits()).expect("a few");
        let _taken = Arc::clone(&passwords.turns).acquire_many_owned(all).await.expect("free");
        let matches = passwords.matches("correct horse".into(), Some(stored), true).await;
        assert!(matches.expect("compares"));
    }

    #[test]
    fn too_short_and_too_long_are_named() {
        assert!(check("12345678").is_ok());
        assert!(check(&"x".repeat(1024)).is_ok());
        for password in ["1234567".to_owned(), "x".repeat(1025)] {
            assert_eq!(check(&password).expect_err("refused").field, "password");
        }
    }
}
