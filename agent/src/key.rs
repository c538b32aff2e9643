//! The agent's private key, which is generated on this host and never leaves it.
//!
//! The agent's ID is the fingerprint of its original key. A rotated key stores the ID on the first
//! line of its file, so that a single rename replaces the key and ID atomically.

use crate::identity::{IdentityError, file_error};
use crate::{clock, durable, limits};
use ed25519_dalek::SigningKey;
use ed25519_dalek::pkcs8::{DecodePrivateKey, EncodePrivateKey, spki::der::pem::LineEnding};
use hyperverge_platform::atomic_file;
use hyperverge_protocol::identity::{AgentId, fingerprint};
use std::fs::Permissions;
use std::os::unix::fs::PermissionsExt;
use std::path::Path;
use tracing::warn;

pub(crate) const KEY_FILE: &str = "agent.key";
const NEXT_KEY_FILE: &str = "agent-next.key";
const ID_PREFIX: &str = "Agent: ";
/// The mode that Kubernetes gives a private file whenever it mounts a volume with `fsGroup`.
const FS_GROUP_MODE: u32 = 0o660;

/// An agent's ID and private key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentKey {
    pub agent_id: AgentId,
    pub signing_key: SigningKey,
}

impl From<SigningKey> for AgentKey {
    fn from(signing_key: SigningKey) -> Self {
        Self { agent_id: fingerprint(&signing_key), signing_key }
    }
}

impl AgentKey {
    /// Loads the agent's key. Returns `None` if there is none.
    pub fn load(state_dir: &Path) -> Result<Option<Self>, IdentityError> {
        read(&state_dir.join(KEY_FILE))
    }

    /// Loads the agent's key, generating and saving a new key if there is none.
    pub fn load_or_create(state_dir: &Path) -> Result<Self, IdentityError> {
        durable::create_private_dir(state_dir).map_err(file_error(state_dir))?;
        match Self::load(state_dir)? {
            Some(key) => Ok(key),
            None => {
                Self::from(SigningKey::generate(&mut clock::rng())).write(&state_dir.join(KEY_FILE))
            }
        }
    }

    /// Returns the key to rotate to, reusing the key from an interrupted rotation if there is one.
    /// It is saved alongside the current key.
    pub fn load_or_create_next(&self, state_dir: &Path) -> Result<Self, IdentityError> {
        let path = state_dir.join(NEXT_KEY_FILE);
        match read(&path)?.filter(|next| next.agent_id == self.agent_id) {
            Some(next) => Ok(next),
            None => {
                Self { signing_key: SigningKey::generate(&mut clock::rng()), ..*self }.write(&path)
            }
        }
    }

    /// Completes a rotation by replacing the current key file with the next key.
    pub fn promote_next(state_dir: &Path) -> Result<(), IdentityError> {
        let path = state_dir.join(KEY_FILE);
        let rename_result = std::fs::rename(state_dir.join(NEXT_KEY_FILE), &path);
        rename_result.and_then(|()| atomic_file::sync_parent(&path)).map_err(file_error(&path))
    }

    fn write(self, path: &Path) -> Result<Self, IdentityError> {
        let pem = self.signing_key.to_pkcs8_pem(LineEnding::LF);
        let pem = pem.map_err(|_| IdentityError::InvalidKey { path: path.to_owned() })?;
        let text = if self.agent_id == fingerprint(&self.signing_key) {
            pem.to_string()
        } else {
            format!("{ID_PREFIX}{}\n{}", self.agent_id, *pem)
        };
        atomic_file::replace(path, text.as_bytes()).map_err(file_error(path))?;
        // Some network shares ignore the requested mode. Find out before a token is spent.
        ensure_private(path)?;
        Ok(self)
    }
}

fn read(path: &Path) -> Result<Option<AgentKey>, IdentityError> {
    let bytes = durable::read(path, limits::MAX_STATE_FILE_BYTES).map_err(file_error(path))?;
    let Some(bytes) = bytes else { return Ok(None) };
    ensure_private(path)?;
    let key = std::str::from_utf8(&bytes).ok().and_then(parse);
    key.map(Some).ok_or_else(|| IdentityError::InvalidKey { path: path.to_owned() })
}

/// Fails if other users can access the key, after undoing the effect of `fsGroup`.
fn ensure_private(path: &Path) -> Result<(), IdentityError> {
    let mode = || path.metadata().map(|file| file.permissions().mode()).map_err(file_error(path));
    if mode()? & 0o777 == FS_GROUP_MODE
        && std::fs::set_permissions(path, Permissions::from_mode(0o600)).is_ok()
    {
        warn!(path = %path.display(), "removed the group's access to the agent's key");
    }
    if mode()? & 0o077 != 0 {
        return Err(IdentityError::InsecurePermissions { path: path.to_owned() });
    }
    Ok(())
}

fn parse(text: &str) -> Option<AgentKey> {
    let Some((id, pem)) = text.strip_prefix(ID_PREFIX).and_then(|rest| rest.split_once('\n'))
    else {
        return SigningKey::from_pkcs8_pem(text).ok().map(AgentKey::from);
    };
    Some(AgentKey {
        agent_id: id.parse().ok()?,
        signing_key: SigningKey::from_pkcs8_pem(pem).ok()?,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn key_file_is_reused_and_rejected_if_world_readable() {
        let dir = tempfile::tempdir().expect("a directory");
        let state = dir.path().join("state");
        assert!(AgentKey::load(&state).expect("nothing there").is_none());
        let key = AgentKey::load_or_create(&state).expect("made");
        assert_eq!(AgentKey::load_or_create(&state).expect("kept"), key);
        let file = state.join(KEY_FILE);
        let pem = std::fs::read_to_string(&file).expect("readable");
        assert!(pem.starts_with("-----BEGIN PRIVATE KEY-----"));
        std::fs::set_permissions(&file, Permissions::from_mode(0o644)).expect("set");
        assert!(matches!(AgentKey::load(&state), Err(IdentityError::InsecurePermissions { .. })));
    }

    #[test]
    fn interrupted_key_rotation_resumes_with_same_new_key() {
        let dir = tempfile::tempdir().expect("a directory");
        let original_key = AgentKey::load_or_create(dir.path()).expect("made");
        let next_key = original_key.load_or_create_next(dir.path()).expect("made");
        assert_eq!(original_key.load_or_create_next(dir.path()).expect("kept"), next_key);
        assert_eq!(AgentKey::load(dir.path()).expect("readable").as_ref(), Some(&original_key));
        AgentKey::promote_next(dir.path()).expect("renamed");
        assert_eq!(AgentKey::load(dir.path()).expect("readable").as_ref(), Some(&next_key));
        assert_eq!(
            (next_key.agent_id, next_key.signing_key == original_key.signing_key),
            (original_key.agent_id, false)
        );
    }
}
