//! Persists the current assignment set and its age.
//!
//! `current.set` contains the manifest and parts as received, and is verified again on load.
//! `life.json` records the set's age at a given boot clock time. After a reboot, ageing resumes
//! from the saved value, because the length of the downtime is unknown.

use super::{AssembledSet, AssignmentAssembler, AssignmentSetError, VerifiedAssignmentSet};
use crate::{durable, limits};
use bytes::{Buf, Bytes};
use ed25519_dalek::VerifyingKey;
use hyperverge_platform::atomic_file;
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
    #[error("the cached assignments are corrupt")]
    Corrupt,
    #[error("the cached assignments are invalid: {0}")]
    Rejected(#[from] AssignmentSetError),
}

/// How much of an assignment set's lifetime had elapsed at a given boot clock time.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct AssignmentsAge {
    pub version: u64,
    pub consumed_ms: u64,
    pub boot_id: [u8; 16],
    pub boot_ms: i64,
}

impl AssignmentsAge {
    /// Creates an age of zero for newly received assignments.
    pub fn new(version: u64, boot_id: [u8; 16], boot_ms: i64) -> Self {
        Self { version, consumed_ms: 0, boot_id, boot_ms }
    }

    /// Returns the age of the assignments at the given time. Time is not counted across reboots.
    pub fn advanced_to(&self, boot_id: [u8; 16], boot_ms: i64) -> Self {
        let elapsed =
            if self.boot_id == boot_id { boot_ms.saturating_sub(self.boot_ms) } else { 0 };
        let elapsed = u64::try_from(elapsed).unwrap_or(0);
        let consumed_ms = self.consumed_ms.saturating_add(elapsed);
        Self { version: self.version, consumed_ms, boot_id, boot_ms }
    }

    /// Returns the boot clock time at which the assignments expire.
    pub fn expires_boot_ms(&self, lifetime_ms: u64) -> i64 {
        let remaining = lifetime_ms.saturating_sub(self.consumed_ms);
        self.boot_ms.saturating_add(i64::try_from(remaining).unwrap_or(i64::MAX))
    }
}

pub(crate) fn cache_dir(state_dir: &Path) -> PathBuf {
    state_dir.join("assignments")
}

fn assignments_path(state_dir: &Path) -> PathBuf {
    cache_dir(state_dir).join("current.set")
}

fn age_path(state_dir: &Path) -> PathBuf {
    cache_dir(state_dir).join("life.json")
}

fn file_error(path: &Path) -> impl FnOnce(io::Error) -> StoreError + '_ {
    |source| StoreError::File { path: path.to_owned(), source }
}

/// Saves the assignments, followed by their age.
///
/// After a crash between the two writes, the saved age belongs to an older version and is ignored,
/// so the new assignments get their full lifetime.
pub fn save(
    state_dir: &Path,
    assembled: &AssembledSet,
    age: &AssignmentsAge,
) -> Result<(), StoreError> {
    let dir = cache_dir(state_dir);
    durable::create_private_dir(&dir).map_err(file_error(&dir))?;

    let manifest = control_frame::Body::SetManifest(assembled.manifest.clone());
    let parts = assembled.parts.iter().cloned().map(control_frame::Body::SetPart);
    let mut frames = std::iter::once(manifest)
        .chain(parts)
        .map(|body| frame::encode(&ControlFrame { body: Some(body) }));
    let path = assignments_path(state_dir);
    atomic_file::replace_with(&path, atomic_file::PRIVATE, |file| {
        frames.try_for_each(|frame| file.write_all(&frame.map_err(io::Error::other)?))
    })
    .map_err(file_error(&path))?;
    save_age(state_dir, age)
}

/// Deletes the cached assignments and the fallback plan, including their secrets.
pub fn wipe(state_dir: &Path) -> Result<(), StoreError> {
    let dir = cache_dir(state_dir);
    match std::fs::remove_dir_all(&dir).and_then(|()| atomic_file::sync_parent(&dir)) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => Err(file_error(&dir)(error)),
        _ => Ok(()),
    }
}

/// Saves the age of the current assignments.
pub fn save_age(state_dir: &Path, age: &AssignmentsAge) -> Result<(), StoreError> {
    let path = age_path(state_dir);
    let json = serde_json::to_vec(age).map_err(|_| StoreError::Corrupt)?;
    atomic_file::replace(&path, &json).map_err(file_error(&path))
}

/// Loads and verifies the cached assignments, and computes their current age. Returns `None` if
/// nothing is cached.
pub fn load(
    state_dir: &Path,
    keys: Vec<VerifyingKey>,
    agent_id: AgentId,
    boot_id: [u8; 16],
    boot_ms: i64,
) -> Result<Option<(VerifiedAssignmentSet, AssignmentsAge)>, StoreError> {
    let path = assignments_path(state_dir);
    let Some(bytes) =
        durable::read(&path, limits::MAX_ASSIGNMENTS_FILE_BYTES).map_err(file_error(&path))?
    else {
        return Ok(None);
    };
    let set = decode(bytes.into(), AssignmentAssembler::new(keys, agent_id, 0))?;

    let path = age_path(state_dir);
    let age_json = durable::read(&path, limits::MAX_STATE_FILE_BYTES).map_err(file_error(&path))?;
    let saved_age: Option<AssignmentsAge> =
        age_json.and_then(|json| serde_json::from_slice(&json).ok());
    // A missing age means that the agent crashed just after saving the assignments, so treat them
    // as new.
    let age = match saved_age.filter(|age| age.version == set.version) {
        Some(age) => age.advanced_to(boot_id, boot_ms),
        None => AssignmentsAge::new(set.version, boot_id, boot_ms),
    };
    Ok(Some((set, age)))
}

fn decode(
    mut bytes: Bytes,
    mut assembler: AssignmentAssembler,
) -> Result<VerifiedAssignmentSet, StoreError> {
    while bytes.len() >= frame::PREFIX_BYTES {
        let length = frame::length([bytes[0], bytes[1], bytes[2], bytes[3]])
            .map_err(|_| StoreError::Corrupt)?;
        bytes.advance(frame::PREFIX_BYTES);
        if bytes.len() < length {
            return Err(StoreError::Corrupt);
        }

        let body = bytes.split_to(length);
        let frame: ControlFrame = frame::decode(body).map_err(|_| StoreError::Corrupt)?;
        let assembled = match frame.body {
            Some(control_frame::Body::SetManifest(manifest)) => {
                assembler.handle_manifest(manifest)?
            }
            Some(control_frame::Body::SetPart(part)) => assembler.handle_part(part)?,
            _ => return Err(StoreError::Corrupt),
        };
        if let Some(assembled) = assembled {
            return Ok(assembled.set);
        }
    }
    Err(StoreError::Corrupt)
}
