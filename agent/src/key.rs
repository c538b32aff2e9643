//! The agent's private key, which is generated on this host and never leaves it.
//!
//! The agent's ID is the fingerprint of its original key. A rotated key stores the ID on the first
//! line of its file, so that a single rename replaces the key and ID atomically.

use crate::identity::{IdentityError, file_error};
use crate::{clock, durable, limits};
use ed25519_dalek::SigningKey;
use ed25519_dalek::pkcs8::{DecodePrivateKey, EncodePrivateKey, spki::der::pem::LineEnding};
use hyperverge_protocol::identity::{AgentId, fingerprint};
use std::os::unix::fs::PermissionsExt;
use std::path::Path;

const FILE: &str = "agent.key";
const NEXT_FILE: &str = "agent-next.key";
const ID_LINE: &str = "Agent: ";

/// An agent's ID and private key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct AgentKey {
    pub agent_id: AgentId,
    pub signing: SigningKey,
}

impl From<SigningKey> for AgentKey {
    fn from(signing: SigningKey) -> Self {
        Self { agent_id: fingerprint(&signing), signing }
    }
}

impl AgentKey {
    /// Loads the agent's key. Returns `None` if there is none.
    pub fn load(state_dir: &Path) -> Result<Option<Self>, IdentityError> {
        read(&state_dir.join(FILE))
    }

    /// Loads the agent's key, generating and saving a new key if there is none.
    pub fn load_or_create(state_dir: &Path) -> Result<Self, IdentityError> {
        durable::private_dir(state_dir).map_err(file_error(state_dir))?;
        match Self::load(state_dir)? {
            Some(key) => Ok(key),
            None => {
                Self::from(SigningKey::generate(&mut clock::rng())).write(&state_dir.join(FILE))
            }
        }
    }

    /// Returns the key to rotate to, reusing the key from an interrupted rotation if there is one.
    /// It is saved alongside the current key.
    pub fn next(&self, state_dir: &Path) -> Result<Self, IdentityError> {
        let path = state_dir.join(NEXT_FILE);
        match read(&path)?.filter(|next| next.agent_id == self.agent_id) {
            Some(next) => Ok(next),
            None => Self { signing: SigningKey::generate(&mut clock::rng()), ..*self }.write(&path),
        }
    }

    /// Completes a rotation by replacing the current key file with the next key.
    pub fn use_next(state_dir: &Path) -> Result<(), IdentityError> {
        let path = state_dir.join(FILE);
        let renamed = std::fs::rename(state_dir.join(NEXT_FILE), &path);
        renamed.and_then(|()| durable::sync_parent(&path)).map_err(file_error(&path))
    }

    fn write(self, path: &Path) -> Result<Self, IdentityError> {
        let pem = self.signing.to_pkcs8_pem(LineEnding::LF);
        let pem = pem.map_err(|_| IdentityError::Key { path: path.to_owned() })?;
        let text = match self.agent_id == fingerprint(&self.signing) {
            true => pem.to_string(),
            false => format!("{ID_LINE}{}\n{}", self.agent_id, *pem),
        };
        durable::replace(path, text.as_bytes()).map_err(file_error(path))?;
        Ok(self)
    }
}

fn read(path: &Path) -> Result<Option<AgentKey>, IdentityError> {
    let bytes = durable::read(path, limits::SMALL_FILE_BYTES).map_err(file_error(path))?;
    let Some(bytes) = bytes else { return Ok(None) };
    let mode = path.metadata().map_err(file_error(path))?.permissions().mode();
    if mode & 0o077 != 0 {
        return Err(IdentityError::Exposed { path: path.to_owned() });
    }
    let key = std::str::from_utf8(&bytes).ok().and_then(parse);
    key.map(Some).ok_or_else(|| IdentityError::Key { path: path.to_owned() })
}

fn parse(text: &str) -> Option<AgentKey> {
    let Some((id, pem)) = text.strip_prefix(ID_LINE).and_then(|rest| rest.split_once('\n')) else {
        return SigningKey::from_pkcs8_pem(text).ok().map(AgentKey::from);
    };
    Some(AgentKey { agent_id: id.parse().ok()?, signing: SigningKey::from_pkcs8_pem(pem).ok()? })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_key_is_made_once_and_kept_private() {
        let dir = tempfile::tempdir().expect("a directory");
        let state = dir.path().join("state");
        assert!(AgentKey::load(&state).expect("nothing there").is_none());
        let key = AgentKey::load_or_create(&state).expect("made");
        assert_eq!(AgentKey::load_or_create(&state).expect("kept"), key);
        let file = state.join(FILE);
        let pem = std::fs::read_to_string(&file).expect("readable");
        assert!(pem.starts_with("-----BEGIN PRIVATE KEY-----"));
        std::fs::set_permissions(&file, std::fs::Permissions::from_mode(0o644)).expect("set");
        assert!(matches!(AgentKey::load(&state), Err(IdentityError::Exposed { .. })));
    }

    #[test]
    fn next_key_survives_an_interruption_and_keeps_the_id() {
        let dir = tempfile::tempdir().expect("a directory");
        let first = AgentKey::load_or_create(dir.path()).expect("made");
        let next = first.next(dir.path()).expect("made");
        assert_eq!(first.next(dir.path()).expect("kept"), next);
        assert_eq!(AgentKey::load(dir.path()).expect("readable").as_ref(), Some(&first));
        AgentKey::use_next(dir.path()).expect("renamed");
        assert_eq!(AgentKey::load(dir.path()).expect("readable").as_ref(), Some(&next));
        assert_eq!((next.agent_id, next.signing == first.signing), (first.agent_id, false));
    }
}
