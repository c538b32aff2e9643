//! Step 2 of ARCHITECTURE.md, the assignment: receives and verifies the sets of monitors to check.
//!
//! A set consists of a signed manifest and its parts. The agent accepts it if the enrolment's
//! assignment key has signed it for this agent, its version is higher than the current one, and all
//! parts have the hashes in the manifest. Then the set is stored ([`store`]) and applied, and the
//! control plane is informed.

mod order;
pub mod store;
#[cfg(test)]
mod tests;

use crate::limits::TIME_MS;
use bytes::Bytes;
use ed25519_dalek::VerifyingKey;
use hyperverge_agent_core::schedule::Burst;
use hyperverge_protocol::envelope::{self, EnvelopeError, Purpose};
use hyperverge_protocol::identity::AgentId;
use hyperverge_protocol::limits::{INTERVAL_MAX, INTERVAL_MIN, SET_PART_BYTES, SET_PARTS};
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::wire::{
    Assignment, AssignmentPart, AssignmentSet, Envelope, SetManifest, SetPart, TraceOrder,
};
use prost::Message;
use sha2::{Digest, Sha256};
use std::time::Duration;
use uuid::Uuid;

pub use order::{OrderError, Trial};

/// Why a set is refused.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SetError {
    #[error("the set's manifest carries no envelope")]
    NoEnvelope,
    #[error("the set's signature is invalid: {0}")]
    Signature(#[from] EnvelopeError),
    #[error("the set's manifest or a part does not decode")]
    Malformed,
    #[error("the set is for another agent")]
    OtherAgent,
    #[error("set version {offered} is not higher than the current version {held}")]
    Rollback { offered: u64, held: u64 },
    #[error("the set has {parts} parts, more than the limit of {SET_PARTS}")]
    TooManyParts { parts: usize },
    #[error("part {index} is larger than {SET_PART_BYTES} bytes")]
    PartTooLarge { index: u32 },
    #[error("part {index} does not have the hash its manifest names")]
    PartHash { index: u32 },
    #[error("part {index} of version {version} belongs to no pending manifest")]
    StrayPart { version: u64, index: u32 },
}

/// One monitor of a set.
#[derive(Debug, Clone, PartialEq)]
pub struct HeldAssignment {
    pub monitor: Uuid,
    pub revision: u64,
    pub anchor_ms: i64,
    pub interval_ms: i64,
    pub first_slot: i64,
    pub first_due_ms: Option<i64>,
    /// The signed JSON. It is dropped after the check is prepared, because ten thousand of them
    /// would double the agent's memory.
    pub spec_json: Bytes,
    /// Whether its checks send this header.
    pub traceparent: bool,
}

impl HeldAssignment {
    /// Reads the monitor, or says why this version cannot read it.
    pub fn spec(&self) -> Result<MonitorSpec, String> {
        MonitorSpec::from_json(&self.spec_json).map_err(|problems| {
            problems.first().map_or_else(|| "not readable".to_owned(), ToString::to_string)
        })
    }
}

/// A verified set.
#[derive(Debug, Clone, PartialEq)]
pub struct HeldSet {
    pub version: u64,
    /// When it was made, in control-plane time.
    pub issued_ms: i64,
    pub lifetime_ms: u64,
    pub region: String,
    pub assignments: Vec<HeldAssignment>,
}

/// A verified set, with the signed bytes for the disk.
#[derive(Debug)]
pub struct Complete {
    pub set: HeldSet,
    pub manifest: SetManifest,
    pub parts: Vec<SetPart>,
    /// The assignment keys to trust from now on, if the set names any.
    pub keys: Option<Vec<VerifyingKey>>,
}

/// Collects a manifest and its parts into a set.
#[derive(Debug)]
pub struct Assembler {
    keys: Vec<VerifyingKey>,
    agent_id: AgentId,
    /// The current version. Only higher ones are accepted.
    held: u64,
    pending: Option<Pending>,
}

#[derive(Debug)]
struct Pending {
    manifest: SetManifest,
    set: AssignmentSet,
    parts: Vec<Option<Bytes>>,
}

impl Assembler {
    /// Accepts sets that one of `keys` has signed for `agent_id` and that are newer than `held`.
    pub fn new(keys: Vec<VerifyingKey>, agent_id: AgentId, held: u64) -> Self {
        Self { keys, agent_id, held, pending: None }
    }

    /// Replaces the keys that may sign sets and orders.
    pub fn trust(&mut self, keys: Vec<VerifyingKey>) {
        self.keys = keys;
    }

    /// The current version, or 0.
    pub fn held(&self) -> u64 {
        self.held
    }

    /// Sets the current version.
    pub fn handle_held(&mut self, version: u64) {
        self.held = self.held.max(version);
    }

    /// Takes a manifest. Returns `Ok(None)` while parts are missing.
    pub fn handle_manifest(&mut self, manifest: SetManifest) -> Result<Option<Complete>, SetError> {
        let envelope = manifest.envelope.as_ref().ok_or(SetError::NoEnvelope)?;
        let set = self.verify(envelope)?;
        let parts = vec![None; set.part_hashes.len()];
        self.pending = Some(Pending { manifest, set, parts });
        self.complete()
    }

    /// Verifies an order for confirmation checks.
    pub fn open_burst(&self, envelope: &Envelope) -> Result<Burst, OrderError> {
        order::open_burst(envelope, &self.keys, &self.agent_id)
    }

    /// Verifies an order to check a monitor that nobody has saved.
    pub fn open_trial(&self, envelope: &Envelope) -> Result<Trial, OrderError> {
        order::open_trial(envelope, &self.keys, &self.agent_id)
    }

    /// Verifies and reads an order for a trace.
    pub fn open_trace(&self, envelope: &Envelope) -> Result<TraceOrder, OrderError> {
        order::open_trace(envelope, &self.keys, &self.agent_id)
    }

    /// Takes a part. Returns `Ok(None)` while others are missing.
    pub fn handle_part(&mut self, part: SetPart) -> Result<Option<Complete>, SetError> {
        let SetPart { version, index, payload } = part;
        if payload.len() > SET_PART_BYTES {
            return Err(SetError::PartTooLarge { index });
        }
        let stray = SetError::StrayPart { version, index };
        let pending = self.pending.as_mut().filter(|p| p.set.version == version);
        let pending = pending.ok_or(stray.clone())?;
        let hash = pending.set.part_hashes.get(index as usize).ok_or(stray)?;
        if Sha256::digest(&payload).as_slice() != hash.as_ref() {
            return Err(SetError::PartHash { index });
        }
        pending.parts[index as usize] = Some(payload);
        self.complete()
    }

    fn verify(&self, envelope: &Envelope) -> Result<AssignmentSet, SetError> {
        let payload = envelope::open_with_any(Purpose::AssignmentSet, envelope, &self.keys)?;
        let set = AssignmentSet::decode(payload.clone()).map_err(|_| SetError::Malformed)?;
        if set.agent_id != self.agent_id.as_bytes().as_slice() {
            return Err(SetError::OtherAgent);
        }
        if set.version <= self.held {
            return Err(SetError::Rollback { offered: set.version, held: self.held });
        }
        if set.part_hashes.len() > SET_PARTS {
            return Err(SetError::TooManyParts { parts: set.part_hashes.len() });
        }
        Ok(set)
    }

    fn complete(&mut self) -> Result<Option<Complete>, SetError> {
        if !self.pending.as_ref().is_some_and(|p| p.parts.iter().all(Option::is_some)) {
            return Ok(None);
        }
        let Some(Pending { manifest, set, parts }) = self.pending.take() else { return Ok(None) };
        let mut assignments = Vec::new();
        let mut kept = Vec::new();
        for (index, payload) in parts.into_iter().flatten().enumerate() {
            let part = AssignmentPart::decode(payload.clone()).map_err(|_| SetError::Malformed)?;
            assignments.extend(part.assignments.into_iter().filter_map(assignment));
            kept.push(SetPart { version: set.version, index: index as u32, payload });
        }
        let held = HeldSet {
            version: set.version,
            issued_ms: set.issued_ms.clamp(-TIME_MS, TIME_MS),
            lifetime_ms: set.lifetime_ms.min(crate::limits::SET_LIFETIME_MS),
            region: set.region,
            assignments,
        };
        let keys = hyperverge_protocol::identity::public_keys(&set.assignment_keys);
        Ok(Some(Complete { set: held, manifest, parts: kept, keys }))
    }
}

/// Reads one assignment. Returns `None` if it cannot be scheduled, so that the others continue. If
/// only its monitor cannot be read, every check reports that.
fn assignment(wire: Assignment) -> Option<HeldAssignment> {
    let monitor = Uuid::from_slice(&wire.monitor_id).ok();
    let interval = Duration::from_millis(wire.interval_ms);
    let sane = (INTERVAL_MIN..=INTERVAL_MAX).contains(&interval)
        && (-TIME_MS..=TIME_MS).contains(&wire.anchor_ms)
        && (-TIME_MS..=TIME_MS).contains(&wire.first_slot);
    let Some(monitor) = monitor.filter(|_| sane) else {
        tracing::error!(
            monitor = hex::encode(&wire.monitor_id),
            interval_ms = wire.interval_ms,
            anchor_ms = wire.anchor_ms,
            first_slot = wire.first_slot,
            "an assignment cannot be scheduled and is left out"
        );
        return None;
    };
    Some(HeldAssignment {
        monitor,
        revision: wire.revision,
        anchor_ms: wire.anchor_ms,
        interval_ms: i64::try_from(wire.interval_ms).ok()?,
        first_slot: wire.first_slot,
        first_due_ms: wire.first_due_ms,
        spec_json: wire.spec_json,
        traceparent: wire.traceparent,
    })
}
