//! Generates monitors and signed assignments for the agent under test.
//!
//! Checks are scheduled with the production logic (`Slots::staggered` and `align_to_tick`), so
//! requests arrive as unevenly as in a real region.

use crate::clock;
use bytes::Bytes;
use ed25519_dalek::{SigningKey, VerifyingKey};
use hyperverge_control_core::assignment::Slots;
use hyperverge_control_core::ids::MonitorId;
use hyperverge_control_core::time::{TimeDelta, Timestamp};
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::frame;
use hyperverge_protocol::identity::Fingerprint;
use hyperverge_protocol::limits::MAX_SET_PART_BYTES;
use hyperverge_protocol::wire::{
    Assignment, AssignmentPart, AssignmentSet, ControlFrame, SetManifest, SetPart, control_frame,
};
use prost::Message;
use serde_json::Value;
use sha2::{Digest, Sha256};
use uuid::Uuid;

/// A set of monitors that share a check interval.
#[derive(Debug, Clone)]
pub(crate) struct Workload {
    /// The monitors' specifications. Names and intervals are added when the assignments are built.
    pub(crate) specs: Vec<Value>,
    pub(crate) interval_ms: u64,
    /// Whether the agent resolves names through the delay server.
    pub(crate) use_mock_dns: bool,
}

impl Workload {
    /// Creates `count` monitors by calling `spec` with each index.
    pub(crate) fn new(count: u32, interval_ms: u64, spec: impl Fn(u32) -> Value) -> Self {
        Self { specs: (0..count).map(spec).collect(), interval_ms, use_mock_dns: false }
    }

    /// Makes the agent resolve names through the delay server.
    pub(crate) fn with_mock_dns(self) -> Self {
        Self { use_mock_dns: true, ..self }
    }

    /// Returns the number of checks per second.
    pub(crate) fn rate(&self) -> f64 {
        self.specs.len() as f64 * 1_000.0 / self.interval_ms as f64
    }

    /// Encodes the monitors as signed assignments for `agent`. No check is due before `start_ms`.
    pub(crate) fn encode_frames(
        &self,
        key: &SigningKey,
        agent: &VerifyingKey,
        start_ms: i64,
    ) -> anyhow::Result<Vec<Bytes>> {
        let version = clock::unix_time_ms().unsigned_abs();
        let payloads = self.encode_parts(start_ms);
        let set = AssignmentSet {
            agent_id: Bytes::copy_from_slice(Fingerprint::from_key(agent).as_bytes()),
            version,
            issued_ms: clock::unix_time_ms(),
            lifetime_ms: 86_400_000,
            region: crate::control_plane::REGION.to_owned(),
            part_hashes: payloads
                .iter()
                .map(|payload| Sha256::digest(payload).to_vec().into())
                .collect(),
            assignment_keys: Vec::new(),
        };
        let signed_envelope =
            envelope::seal(Purpose::AssignmentSet, set.encode_to_vec().into(), key);

        let mut bodies =
            vec![control_frame::Body::SetManifest(SetManifest { envelope: Some(signed_envelope) })];
        for (index, payload) in (0u32..).zip(payloads) {
            bodies.push(control_frame::Body::SetPart(SetPart { version, index, payload }));
        }
        let encoded =
            bodies.into_iter().map(|body| frame::encode(&ControlFrame { body: Some(body) }));
        Ok(encoded.collect::<Result<_, _>>()?)
    }

    /// Encodes the assignments in chunks of at most `MAX_SET_PART_BYTES`.
    fn encode_parts(&self, start_ms: i64) -> Vec<Bytes> {
        let mut parts = Vec::new();
        let mut part = AssignmentPart::default();
        let mut part_len = 0;
        for (index, spec) in (0u32..).zip(&self.specs) {
            let assignment = self.assignment(index, spec, start_ms);
            let length = assignment.encoded_len() + 8;
            if part_len + length > MAX_SET_PART_BYTES {
                parts.push(part.encode_to_vec().into());
                part.assignments.clear();
                part_len = 0;
            }
            part_len += length;
            part.assignments.push(assignment);
        }
        parts.push(part.encode_to_vec().into());
        parts
    }

    fn assignment(&self, index: u32, spec: &Value, start_ms: i64) -> Assignment {
        let slots = slots(index, self.interval_ms, self.specs.len());
        let mut spec = spec.clone();
        spec["name"] = monitor_name(index).into();
        spec["interval"] = format!("{}s", self.interval_ms / 1_000).into();
        Assignment {
            monitor_id: Bytes::copy_from_slice(monitor_id(index).as_bytes()),
            revision: 1,
            spec_json: spec.to_string().into(),
            traceparent: false,
            anchor_ms: slots.anchor_ms.as_millis(),
            interval_ms: self.interval_ms,
            first_slot: slots.first_after(Timestamp::from_millis(start_ms)),
            first_due_ms: None,
        }
    }
}

/// Returns the schedule of monitor `index` in a workload of `count` monitors.
pub(crate) fn slots(index: u32, interval_ms: u64, count: usize) -> Slots {
    Slots::staggered(
        MonitorId::from_uuid(monitor_id(index)),
        TimeDelta::from_millis(i64::try_from(interval_ms).unwrap_or(i64::MAX)),
        0,
        1,
    )
    .align_to_tick(count)
}

/// Returns the offset of the wall-clock time `at_ms` from the nearest scheduled check time.
/// Positive values are late.
pub(crate) fn lateness_ms(slots: Slots, at_ms: f64) -> f64 {
    let interval = slots.interval_ms.as_millis() as f64;
    let offset = (at_ms - slots.anchor_ms.as_millis() as f64).rem_euclid(interval);
    if offset > interval / 2.0 { offset - interval } else { offset }
}

fn monitor_id(index: u32) -> Uuid {
    Uuid::from_u128(u128::from(index))
}

/// Returns the name of monitor `index`.
pub(crate) fn monitor_name(index: u32) -> String {
    format!("m{index}")
}

/// Returns the loopback address for monitor `index`. Monitors are spread over 16 addresses to avoid
/// exhausting ephemeral ports.
pub(crate) fn address(index: u32) -> std::net::Ipv4Addr {
    std::net::Ipv4Addr::new(127, 0, 0, 2 + (index % 16) as u8)
}
