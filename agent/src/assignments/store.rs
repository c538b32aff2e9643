//! Persists the current assignment set and its age.
//!
//! `current.set` contains the manifest and parts as received, and is verified again on load.
//! `life.json` records the set's age at a given boot clock time. After a reboot, ageing resumes
//! from the saved value, because the length of the downtime is unknown.

use super::{Assembler, Complete, HeldSet, SetError};
use crate::{durable, limits};
use bytes::{Buf, Bytes};
use ed25519_dalek::VerifyingKey;
use hyperverge_protocol::frame;
use hyperverge_protocol::identity::AgentId;
use hyperverge_protocol::wire::{ControlFrame, control_frame};
use serde::{Deserialize, Serialize};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

/// An error saving or loading the cached assignment set.
#[derive(Debug, thiserror::Error)]
pub enum StoreError {
    #[error("cannot read or write {path}")]
    File { path: PathBuf, source: io::Error },
    #[error("the cached set is damaged")]
    Damaged,
    #[error("the cached set is refused: {0}")]
    Refused(#[from] SetError),
}

/// How much of an assignment set's lifetime had elapsed at a given boot clock time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Life {
    pub version: u64,
    pub consumed_ms: u64,
    pub boot_id: [u8; 16],
    pub boot_ms: i64,
}

impl Life {
    /// Creates an age of zero for a newly received set.
    pub fn begin(version: u64, boot_id: [u8; 16], boot_ms: i64) -> Self {
        Self { version, consumed_ms: 0, boot_id, boot_ms }
    }

    /// Returns the set's age at the given time. Time is not counted across reboots.
    pub fn at(&self, boot_id: [u8; 16], boot_ms: i64) -> Self {
        let passed = if self.boot_id == boot_id { boot_ms.saturating_sub(self.boot_ms) } else { 0 };
        let passed = u64::try_from(passed).unwrap_or(0);
        let consumed_ms = self.consumed_ms.saturating_add(passed);
        Self { version: self.version, consumed_ms, boot_id, boot_ms }
    }

    /// Returns the boot clock time at which the set expires.
    pub fn expires_boot_ms(&self, lifetime_ms: u64) -> i64 {
        let left = lifetime_ms.saturating_sub(self.consumed_ms);
        self.boot_ms.saturating_add(i64::try_from(left).unwrap_or(i64::MAX))
    }
}

fn directory(state_dir: &Path) -> PathBuf {
    state_dir.join("assignments")
}

fn set_path(state_dir: &Path) -> PathBuf {
    directory(state_dir).join("current.set")
}

fn life_path(state_dir: &Path) -> PathBuf {
    directory(state_dir).join("life.json")
}

fn file_error(path: &Path) -> impl FnOnce(io::Error) -> StoreError + '_ {
    |source| StoreError::File { path: path.to_owned(), source }
}

/// Saves a set, followed by its age.
///
/// After a crash between the two writes, the saved age belongs to an older version and is ignored,
/// so the new set gets its full lifetime.
pub fn save(state_dir: &Path, complete: &Complete, life: &Life) -> Result<(), StoreError> {
    let dir = directory(state_dir);
    durable::private_dir(&dir).map_err(file_error(&dir))?;

    let manifest = control_frame::Body::SetManifest(complete.manifest.clone());
    let parts = complete.parts.iter().cloned().map(control_frame::Body::SetPart);
    let mut frames = std::iter::once(manifest)
        .chain(parts)
        .map(|body| frame::encode(&ControlFrame { body: Some(body) }));
    let path = set_path(state_dir);
    durable::replace_with(&path, &mut |file| {
        frames.try_for_each(|frame| file.write_all(&frame.map_err(io::Error::other)?))
    })
    .map_err(file_error(&path))?;
    save_life(state_dir, life)
}

/// Deletes the cached set, including its monitors' secrets.
pub fn wipe(state_dir: &Path) -> Result<(), StoreError> {
    let dir = directory(state_dir);
    match std::fs::remove_dir_all(&dir).and_then(|()| durable::sync_parent(&dir)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(file_error(&dir)(error)),
        _ => Ok(()),
    }
}

/// Saves the age of the current set.
pub fn save_life(state_dir: &Path, life: &Life) -> Result<(), StoreError> {
    let path = life_path(state_dir);
    let json = serde_json::to_vec(life).map_err(|_| StoreError::Damaged)?;
    durable::replace(&path, &json).map_err(file_error(&path))
}

/// Loads and verifies the cached set, and computes its current age. Returns `None` if no set is
/// cached.
pub fn load(
    state_dir: &Path,
    keys: Vec<VerifyingKey>,
    agent_id: AgentId,
    boot_id: [u8; 16],
    boot_ms: i64,
) -> Result<Option<(HeldSet, Life)>, StoreError> {
    let path = set_path(state_dir);
    let Some(bytes) = durable::read(&path, limits::SET_FILE_BYTES).map_err(file_error(&path))?
    else {
        return Ok(None);
    };
    let set = decode(bytes.into(), Assembler::new(keys, agent_id, 0))?;

    let path = life_path(state_dir);
    let saved = durable::read(&path, limits::SMALL_FILE_BYTES).map_err(file_error(&path))?;
    let saved: Option<Life> = saved.and_then(|json| serde_json::from_slice(&json).ok());
    // A missing age means that the agent crashed just after saving the set, so treat the set as
    // new.
    let life = match saved.filter(|life| life.version == set.version) {
        Some(life) => life.at(boot_id, boot_ms),
        None => Life::begin(set.version, boot_id, boot_ms),
    };
    Ok(Some((set, life)))
}

fn decode(mut bytes: Bytes, mut assembler: Assembler) -> Result<HeldSet, StoreError> {
    while bytes.len() >= frame::PREFIX_BYTES {
        let length = frame::length([bytes[0], bytes[1], bytes[2], bytes[3]])
            .map_err(|_| StoreError::Damaged)?;
        bytes.advance(frame::PREFIX_BYTES);
        if bytes.len() < length {
            return Err(StoreError::Damaged);
        }

        let body = bytes.split_to(length);
        let frame: ControlFrame = frame::decode(body).map_err(|_| StoreError::Damaged)?;
        let complete = match frame.body {
            Some(control_frame::Body::SetManifest(manifest)) => {
                assembler.handle_manifest(manifest)?
            }
            Some(control_frame::Body::SetPart(part)) => assembler.handle_part(part)?,
            _ => return Err(StoreError::Damaged),
        };
        if let Some(complete) = complete {
            return Ok(complete.set);
        }
    }
    Err(StoreError::Damaged)
}
