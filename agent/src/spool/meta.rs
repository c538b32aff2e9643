//! The spool's `meta.json` file.

use crate::{durable, limits};
use hyperverge_agent_core::Lane;
use hyperverge_platform::atomic_file;
use serde::{Deserialize, Serialize};
use std::io;
use std::path::{Path, PathBuf};

/// The sequence counters for one queue of batches (live or backlog).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct LaneMeta {
    /// Lower bound for the next sequence number.
    pub(super) next: u64,
    /// All batches below this number are acknowledged.
    pub(super) acknowledged_below: u64,
}

/// Spool state that must survive even if all segment files are lost.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Meta {
    pub(super) live: LaneMeta,
    pub(super) backlog: LaneMeta,
    pub(super) complete_through_ms: Option<i64>,
    /// ID of the latest segment ever created, or 0. If that segment is missing, it is unknown which
    /// sequence numbers have been used.
    pub(super) last_segment: u64,
}

impl Meta {
    /// Returns the initial metadata for a new agent key.
    pub(super) fn initial() -> Self {
        let lane = LaneMeta { next: 1, acknowledged_below: 1 };
        Self { live: lane, backlog: lane, complete_through_ms: None, last_segment: 0 }
    }

    pub(super) fn lane(&self, lane: Lane) -> LaneMeta {
        match lane {
            Lane::Live => self.live,
            Lane::Backlog => self.backlog,
        }
    }

    fn path(dir: &Path) -> PathBuf {
        dir.join("meta.json")
    }

    /// Loads the metadata. Returns `None` if the file is missing or invalid, in which case the
    /// sequence numbers are unknown.
    pub(super) fn load(dir: &Path) -> io::Result<Option<Self>> {
        let bytes = durable::read(&Self::path(dir), limits::MAX_STATE_FILE_BYTES)?;
        Ok(bytes.and_then(|bytes| serde_json::from_slice(&bytes).ok()))
    }

    pub(super) fn save(&self, dir: &Path) -> io::Result<()> {
        let json = serde_json::to_vec(self).map_err(io::Error::other)?;
        atomic_file::replace(&Self::path(dir), &json)
    }
}
