//! Verifies the signature, contents and size of a batch envelope.

use super::{IngestRefusal, Source};
use hyperverge_control_core::results::HostBoot;
use hyperverge_protocol::envelope::{self, Purpose};
use hyperverge_protocol::limits::{MAX_BATCH_BYTES, MAX_BATCH_ROWS};
use hyperverge_protocol::wire::{Envelope, Lane, RefusalCode, ResultBatch};
use prost::Message;
use sha2::{Digest, Sha256};

/// Maximum payload size: the agent's batch size limit plus room for encoding overhead.
const PAYLOAD_BYTES: usize = MAX_BATCH_BYTES + 64 * 1024;
/// Maximum number of missed slot ranges in a batch.
const MISSED_RANGES: usize = 10_000;

/// A batch whose signature, agent ID and size have been verified. Its rows are validated later.
#[derive(Debug)]
pub(super) struct Sealed {
    pub(super) source: Source,
    pub(super) lane: Lane,
    pub(super) number: u64,
    /// SHA-256 of the payload as received.
    pub(super) payload_hash: [u8; 32],
    pub(super) batch: ResultBatch,
}

impl Sealed {
    pub(super) fn open(source: &Source, envelope: &Envelope) -> Result<Self, IngestRefusal> {
        if envelope.payload.len() > PAYLOAD_BYTES {
            let rule = format!("payload must be at most {PAYLOAD_BYTES} bytes");
            return Err(IngestRefusal::new(RefusalCode::TooLarge, rule));
        }

        let payload = envelope::open(Purpose::ResultBatch, envelope, &source.public_key)
            .map_err(|error| IngestRefusal::new(RefusalCode::BadSignature, error.to_string()))?;
        let malformed = |rule: &str| IngestRefusal::new(RefusalCode::Malformed, rule);
        let batch = ResultBatch::decode(payload.clone())
            .map_err(|_| malformed("payload must be a ResultBatch"))?;
        let lane = match batch.lane() {
            Lane::Unspecified => return Err(malformed("lane must be live or backlog")),
            lane => lane,
        };

        let number = batch.number;
        let named = |rule: &str| malformed(rule).of(lane, number);
        if hex::encode(&batch.agent_id) != source.agent_id {
            return Err(named("agent_id must name the key that signed"));
        }
        if !(1..=i64::MAX.unsigned_abs()).contains(&number) {
            return Err(named("number must be 1 or more"));
        }
        if batch.rows.len() > MAX_BATCH_ROWS || batch.missed.len() > MISSED_RANGES {
            let rule = format!("rows must be at most {MAX_BATCH_ROWS}, missed at most {MISSED_RANGES}");
            return Err(IngestRefusal::new(RefusalCode::TooLarge, rule).of(lane, number));
        }

        let payload_hash = Sha256::digest(payload).into();
        Ok(Self { source: source.clone(), lane, number, payload_hash, batch })
    }

    /// Returns the boot whose clock offset is used to timestamp an undated batch.
    ///
    /// Returns `None` if the batch is already dated or comes from an earlier boot.
    pub(super) fn dating_boot(&self) -> Option<HostBoot> {
        self.source
            .boot
            .filter(|boot| self.batch.undated && boot.id.as_bytes()[..] == self.batch.boot_id[..])
    }

    /// Returns `true` if the rows have no absolute timestamps and none can be derived.
    pub(super) fn stays_undated(&self) -> bool {
        self.batch.undated && self.dating_boot().is_none()
    }

    /// Returns the batch number as stored in the database.
    pub(super) fn stored_number(&self) -> i64 {
        self.number.cast_signed()
    }

    /// Returns the lane as stored in the database.
    pub(super) fn stored_lane(&self) -> i64 {
        i64::from(i32::from(self.lane))
    }
}
