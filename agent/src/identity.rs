//! Stores the agent's enrolment with its control plane.
//!
//! `enrollment.json` contains the addresses, link keys and assignment key from the token, but not
//! the token's secret. It is updated by signed announcements from the control plane.

use crate::addresses::KnownAddresses;
use crate::key::AgentKey;
use crate::{durable, limits};
use ed25519_dalek::VerifyingKey;
use hyperverge_platform::atomic_file;
use hyperverge_protocol::identity::{self, AgentId};
use hyperverge_protocol::token::EnrollmentToken;
use serde::{Deserialize, Serialize};
use std::io;
use std::path::{Path, PathBuf};

const ENROLLMENT_FILE: &str = "enrollment.json";

/// Error message for commands that require an enrolment.
pub const NOT_ENROLLED: &str =
    "this agent is not enrolled; run `hyperverge-agent enroll TOKEN` first";

/// An error loading or saving the agent's key or enrolment.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    #[error("UID {} cannot read or write {path}", rustix::process::geteuid().as_raw())]
    File { path: PathBuf, source: io::Error },
    #[error("{path} does not contain an ed25519 key in PKCS#8 PEM format")]
    InvalidKey { path: PathBuf },
    #[error("{path} is corrupt: {rule}; enrol the agent again")]
    CorruptEnrollment { path: PathBuf, rule: String },
    #[error(
        "{path} is accessible to other users; run chmod 600 on it, and enrol again if the key \
         may have leaked"
    )]
    InsecurePermissions { path: PathBuf },
}

pub(crate) fn file_error(path: &Path) -> impl FnOnce(io::Error) -> IdentityError + '_ {
    |source| IdentityError::File { path: path.to_owned(), source }
}

/// The contents of `enrollment.json`.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Enrollment {
    #[serde(flatten)]
    pub addresses: KnownAddresses,
    /// Hex-encoded raw public keys that the control plane may present in the TLS handshake.
    pub link_keys: Vec<String>,
    /// The latest key for signing assignment sets, hex-encoded.
    pub assignment_key: String,
    /// Earlier assignment keys that haven't been retired yet.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub old_assignment_keys: Vec<String>,
    pub region: String,
    /// The agent's ID, as 64 hex digits.
    pub agent_id: String,
}

/// An enrolment with decoded keys.
#[derive(Debug, Clone)]
pub struct ActiveEnrollment {
    pub agent_id: AgentId,
    pub region: String,
    pub addresses: KnownAddresses,
    pub pinned_keys: Vec<VerifyingKey>,
    /// Trusted keys for assignment sets, oldest first.
    pub assignment_keys: Vec<VerifyingKey>,
}

impl ActiveEnrollment {
    /// Returns `true` if both enrolments trust the same control plane keys.
    pub fn has_same_keys(&self, other: &Self) -> bool {
        self.pinned_keys == other.pinned_keys && self.assignment_keys == other.assignment_keys
    }
}

impl Enrollment {
    /// Creates an enrolment from the addresses and keys in `token`.
    pub fn new(token: &EnrollmentToken, region: String, agent_id: AgentId) -> Self {
        Self {
            addresses: KnownAddresses::from_token(token),
            link_keys: token.link_keys.clone(),
            assignment_key: token.assignment_key.clone(),
            old_assignment_keys: Vec::new(),
            region,
            agent_id: agent_id.to_string(),
        }
    }

    /// Validates the enrolment and decodes its keys.
    pub fn decode(&self) -> Result<ActiveEnrollment, String> {
        let decode_key = |text: &String| {
            let raw = hex::decode(text).map_err(|_| "a key is not hexadecimal".to_owned())?;
            identity::public_key(&raw).map_err(|error| error.to_string())
        };
        let agent_id = self.agent_id.parse().map_err(|e: identity::IdentityError| e.to_string())?;
        if self.addresses.quic.is_empty() || self.link_keys.is_empty() {
            return Err("addresses and link_keys must not be empty".to_owned());
        }

        let assignment_keys = self.old_assignment_keys.iter().chain([&self.assignment_key]);
        Ok(ActiveEnrollment {
            agent_id,
            region: self.region.clone(),
            addresses: self.addresses.clone(),
            pinned_keys: self.link_keys.iter().map(decode_key).collect::<Result<_, _>>()?,
            assignment_keys: assignment_keys.map(decode_key).collect::<Result<_, _>>()?,
        })
    }

    /// Writes the enrolment to `state_dir` atomically.
    pub fn save(&self, state_dir: &Path) -> Result<(), IdentityError> {
        let path = state_dir.join(ENROLLMENT_FILE);
        let to_error = |error: serde_json::Error| IdentityError::CorruptEnrollment {
            path: path.clone(),
            rule: error.to_string(),
        };
        let json = serde_json::to_vec_pretty(self).map_err(to_error)?;
        atomic_file::replace(&path, &json).map_err(file_error(&path))
    }
}

/// Loads the enrolment and checks that it matches `key`. Returns `None` if the host is not
/// enrolled.
pub fn load_enrollment(
    state_dir: &Path,
    key: &AgentKey,
) -> Result<Option<ActiveEnrollment>, IdentityError> {
    let Some(record) = read_enrollment(state_dir)? else { return Ok(None) };
    let corruption_error = |reason| IdentityError::CorruptEnrollment {
        path: state_dir.join(ENROLLMENT_FILE),
        rule: reason,
    };
    let enrolment = record.decode().map_err(corruption_error)?;
    if enrolment.agent_id != key.agent_id {
        return Err(corruption_error("the file does not match agent.key".to_owned()));
    }
    Ok(Some(enrolment))
}

/// Loads the key and the enrolment. Returns `None` if this host is not enrolled.
pub fn load(state_dir: &Path) -> Result<Option<(AgentKey, ActiveEnrollment)>, IdentityError> {
    let Some(key) = AgentKey::load(state_dir)? else { return Ok(None) };
    Ok(load_enrollment(state_dir, &key)?.map(|enrolment| (key, enrolment)))
}

fn read_enrollment(state_dir: &Path) -> Result<Option<Enrollment>, IdentityError> {
    let path = state_dir.join(ENROLLMENT_FILE);
    let json = durable::read(&path, limits::MAX_STATE_FILE_BYTES).map_err(file_error(&path))?;
    let record = json.map(|json| serde_json::from_slice(&json)).transpose();
    record.map_err(|error| IdentityError::CorruptEnrollment { path, rule: error.to_string() })
}

/// Saves the changes from `old_enrolment` to `new_enrolment`. Returns `false` without writing if
/// the host has since been re-enrolled with different keys.
pub fn save_changes(
    state_dir: &Path,
    old_enrolment: &ActiveEnrollment,
    new_enrolment: &ActiveEnrollment,
) -> Result<bool, IdentityError> {
    let stored_enrolment = read_enrollment(state_dir)?.and_then(|record| record.decode().ok());
    let is_same = |candidate: &ActiveEnrollment| {
        candidate.agent_id == old_enrolment.agent_id && candidate.has_same_keys(old_enrolment)
    };
    let Some(stored_enrolment) = stored_enrolment.filter(is_same) else { return Ok(false) };

    let address_source = if new_enrolment.addresses == old_enrolment.addresses {
        &stored_enrolment
    } else {
        new_enrolment
    };
    let mut assignment_keys: Vec<String> =
        new_enrolment.assignment_keys.iter().map(hex::encode).collect();
    let record = Enrollment {
        addresses: address_source.addresses.clone(),
        link_keys: new_enrolment.pinned_keys.iter().map(hex::encode).collect(),
        assignment_key: assignment_keys.pop().unwrap_or_default(),
        old_assignment_keys: assignment_keys,
        region: stored_enrolment.region.clone(),
        agent_id: stored_enrolment.agent_id.to_string(),
    };
    record.save(state_dir).map(|()| true)
}

#[cfg(test)]
mod tests {
    use super::*;
    use ed25519_dalek::SigningKey;

    #[test]
    fn enrolment_only_loads_with_matching_key() {
        let dir = tempfile::tempdir().expect("a directory");
        let key = AgentKey::load_or_create(dir.path()).expect("made");
        let public_key_hex = hex::encode(key.signing_key.verifying_key());
        let token = EnrollmentToken::new(
            vec!["localhost:4433".into()],
            vec![public_key_hex.clone()],
            public_key_hex,
            "eu".into(),
            &[1; 32],
        );
        let record = Enrollment::new(&token, "eu".into(), key.agent_id);
        record.save(dir.path()).expect("saved");
        let enrolment = load_enrollment(dir.path(), &key).expect("good").expect("there");
        assert_eq!(enrolment.pinned_keys, [key.signing_key.verifying_key()]);
        let other_key = SigningKey::from_bytes(&[9; 32]).into();
        assert!(matches!(
            load_enrollment(dir.path(), &other_key),
            Err(IdentityError::CorruptEnrollment { .. })
        ));
        let text = std::fs::read_to_string(dir.path().join(ENROLLMENT_FILE)).expect("readable");
        assert!(!text.contains(&hex::encode([1u8; 32])), "the secret is not kept");
    }
}
