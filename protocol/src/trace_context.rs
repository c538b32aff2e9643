//! The W3C trace context of a check. It has nothing to do with the traces of routes.
//!
//! Agent and control plane derive the same ids from a seed and the check's slot. All results of a
//! monitor's revision in a region have the same seed, so packed results store it once.

use sha2::{Digest, Sha256};
use std::array::from_fn;
use std::num::NonZeroU64;
use uuid::Uuid;

/// The name of the header.
pub const TRACEPARENT: &str = "traceparent";

/// What the trace ids of one monitor in one region are derived from.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TraceSeed(pub NonZeroU64);

/// The field of [`crate::wire::Details`]. Decoding it alone allocates nothing.
#[derive(prost::Message)]
struct SeedField {
    #[prost(fixed64, tag = "11")]
    trace_seed: u64,
}

impl TraceSeed {
    pub fn new(monitor: Uuid, revision: u64, region: &[u8]) -> Self {
        let bytes = digest(&[monitor.as_bytes(), &revision.to_be_bytes(), region]);
        Self(NonZeroU64::MIN | u64::from_be_bytes(bytes))
    }

    /// The seed in the encoded details of a result, if its check has sent the header.
    pub fn from_details(details: &[u8]) -> Option<Self> {
        let field: SeedField = prost::Message::decode(details).ok()?;
        NonZeroU64::new(field.trace_seed).map(Self)
    }

    /// The span of a check. A scheduled check has the `burst_index` 0, and its `burst_id` is ignored.
    ///
    /// Agents of every version and stored results depend on this formula.
    pub fn check(self, slot: i64, burst_id: Uuid, burst_index: i64) -> TraceContext {
        let (id, index) = if burst_index > 0 { (burst_id, burst_index) } else { (Uuid::nil(), 0) };
        let seed = self.0.get().to_be_bytes();
        let bytes: [u8; 24] =
            digest(&[&seed, &slot.to_be_bytes(), id.as_bytes(), &index.to_be_bytes()]);
        TraceContext { trace_id: from_fn(|at| bytes[at]), span_id: from_fn(|at| bytes[16 + at]) }
    }
}

/// A span and its trace.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TraceContext {
    pub trace_id: [u8; 16],
    pub span_id: [u8; 8],
}

impl TraceContext {
    /// The child span that `key` names.
    #[must_use]
    pub fn child(self, key: &[u8]) -> Self {
        Self { span_id: digest(&[&self.span_id, key]), ..self }
    }

    /// The trace id as 32 hex digits.
    pub fn trace_id_hex(&self) -> String {
        hex::encode(self.trace_id)
    }

    /// The value of the header. It is always sampled, because nobody knows yet whether the request
    /// will fail.
    pub fn traceparent(&self) -> String {
        format!("00-{}-{}-01", self.trace_id_hex(), hex::encode(self.span_id))
    }
}

/// The first bytes of a SHA-256.
fn digest<const BYTES: usize>(parts: &[&[u8]]) -> [u8; BYTES] {
    let hash = parts.iter().fold(Sha256::new(), Digest::chain_update).finalize();
    from_fn(|at| hash[at])
}
