//! W3C Trace Context for checks. This is unrelated to traceroutes.
//!
//! The agent and the control plane derive the same IDs from a seed and the check's position in the
//! schedule (its slot). All results for one monitor revision and region share a seed, so compacted
//! results store the seed only once.

use sha2::{Digest, Sha256};
use std::array::from_fn;
use std::num::NonZeroU64;
use uuid::Uuid;

/// The name of the W3C Trace Context header.
pub const TRACEPARENT: &str = "traceparent";

/// The seed from which a monitor's trace IDs in one region are derived.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TraceSeed(pub NonZeroU64);

/// Just the `trace_seed` field of [`crate::wire::Details`], which can be decoded without
/// allocating.
#[derive(prost::Message)]
struct SeedField {
    #[prost(fixed64, tag = "11")]
    trace_seed: u64,
}

impl TraceSeed {
    pub fn new(monitor: Uuid, revision: u64, region: &[u8]) -> Self {
        let bytes = truncated_sha256(&[monitor.as_bytes(), &revision.to_be_bytes(), region]);
        Self(NonZeroU64::MIN | u64::from_be_bytes(bytes))
    }

    /// Extracts the seed from a result's encoded details. Returns `None` if the check sent no
    /// `traceparent` header.
    pub fn from_details(details: &[u8]) -> Option<Self> {
        let field: SeedField = prost::Message::decode(details).ok()?;
        NonZeroU64::new(field.trace_seed).map(Self)
    }

    /// Derives the trace context of a check. Scheduled checks have a `confirmation_index` of 0, in
    /// which case `confirmation_id` is ignored.
    ///
    /// This derivation must not change, because stored results and agents of all versions depend on
    /// it.
    pub fn context_for_check(
        self,
        slot: i64,
        confirmation_id: Uuid,
        confirmation_index: i64,
    ) -> TraceContext {
        let (id, index) = if confirmation_index > 0 {
            (confirmation_id, confirmation_index)
        } else {
            (Uuid::nil(), 0)
        };
        let seed = self.0.get().to_be_bytes();
        let bytes: [u8; 24] =
            truncated_sha256(&[&seed, &slot.to_be_bytes(), id.as_bytes(), &index.to_be_bytes()]);
        TraceContext { trace_id: from_fn(|i| bytes[i]), span_id: from_fn(|i| bytes[16 + i]) }
    }
}

/// Identifies a span and the trace that it belongs to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TraceContext {
    pub trace_id: [u8; 16],
    pub span_id: [u8; 8],
}

impl TraceContext {
    /// Derives the context of the child span identified by `key`.
    #[must_use]
    pub fn child(self, key: &[u8]) -> Self {
        Self { span_id: truncated_sha256(&[&self.span_id, key]), ..self }
    }

    /// Returns the trace ID as 32 hex digits.
    pub fn trace_id_hex(&self) -> String {
        hex::encode(self.trace_id)
    }

    /// Returns the `traceparent` header value. The sampled flag is always set, because it is not
    /// yet known whether the request will fail.
    pub fn traceparent(&self) -> String {
        format!("00-{}-{}-01", self.trace_id_hex(), hex::encode(self.span_id))
    }
}

/// Returns the first `BYTES` bytes of the SHA-256 hash of `parts`.
fn truncated_sha256<const BYTES: usize>(parts: &[&[u8]]) -> [u8; BYTES] {
    let hash = parts.iter().fold(Sha256::new(), Digest::chain_update).finalize();
    from_fn(|i| hash[i])
}
