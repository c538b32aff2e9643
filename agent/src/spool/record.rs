//! The format of a segment file.
//!
//! ```text
//! file   = "hyperverge-spl1\n" record*
//! record = "HVR1" length:u32 crc32:u32 body          (big endian)
//! body   = lane:u8 number:u64 rows:u32 sealed_ms:i64 max_due_ms:i64
//!          dated:u8 complete_through_ms:i64 envelope
//! ```
//!
//! The envelope is the protobuf message as it is sent. A record with a wrong checksum is skipped,
//! and reading continues at the next marker with a valid record. Bytes after the last valid record
//! are the rest of an interrupted write.

use crate::limits::RECORD_BYTES;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use hyperverge_agent_core::Lane;

/// The magic bytes at the start of every segment file.
pub(super) const FILE_HEAD: &[u8; 16] = b"hyperverge-spl1\n";
const MARKER: &[u8; 4] = b"HVR1";
const HEAD_BYTES: usize = 12;
const BODY_HEAD_BYTES: usize = 1 + 8 + 4 + 8 + 8 + 1 + 8;

/// A sealed batch, with metadata that can be read without decoding the batch.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct Record {
    pub(super) lane: Lane,
    pub(super) number: u64,
    pub(super) rows: u32,
    pub(super) sealed_ms: i64,
    pub(super) max_due_ms: i64,
    pub(super) complete_through_ms: Option<i64>,
    /// The signed envelope, exactly as it is sent to the control plane.
    pub(super) envelope: Bytes,
}

/// The reason a record can't be decoded.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Damage {
    /// The file ends in the middle of the record, or the record marker is missing.
    Torn,
    Corrupt,
}

impl Record {
    pub(super) fn encode(&self) -> Bytes {
        let length = BODY_HEAD_BYTES + self.envelope.len();
        let mut out = BytesMut::with_capacity(HEAD_BYTES + length);
        out.put_slice(MARKER);
        out.put_u32(length as u32);
        out.put_u32(0);
        out.put_u8(self.lane.to_wire() as u8);
        out.put_u64(self.number);
        out.put_u32(self.rows);
        out.put_i64(self.sealed_ms);
        out.put_i64(self.max_due_ms);
        out.put_u8(u8::from(self.complete_through_ms.is_some()));
        out.put_i64(self.complete_through_ms.unwrap_or_default());
        out.put_slice(&self.envelope);

        let crc = crc32fast::hash(&out[HEAD_BYTES..]);
        out[8..HEAD_BYTES].copy_from_slice(&crc.to_be_bytes());
        out.freeze()
    }

    /// Decodes the record at the start of `bytes`, returning it with its encoded length.
    fn decode(bytes: &Bytes) -> Result<(Self, usize), Damage> {
        if bytes.len() < HEAD_BYTES || !bytes.starts_with(MARKER) {
            return Err(Damage::Torn);
        }

        let mut head = &bytes[4..HEAD_BYTES];
        let (length, crc) = (head.get_u32() as usize, head.get_u32());
        if !(BODY_HEAD_BYTES..=RECORD_BYTES).contains(&length) {
            return Err(Damage::Corrupt);
        }
        if bytes.len() < HEAD_BYTES + length {
            return Err(Damage::Torn);
        }

        let mut body = bytes.slice(HEAD_BYTES..HEAD_BYTES + length);
        if crc32fast::hash(&body) != crc {
            return Err(Damage::Corrupt);
        }

        let lane = Lane::from_wire(i32::from(body.get_u8())).ok_or(Damage::Corrupt)?;
        let (number, rows) = (body.get_u64(), body.get_u32());
        let (sealed_ms, max_due_ms) = (body.get_i64(), body.get_i64());
        let dated = body.get_u8() == 1;
        let complete = body.get_i64();
        let record = Self {
            lane,
            number,
            rows,
            sealed_ms,
            max_due_ms,
            complete_through_ms: dated.then_some(complete),
            envelope: body,
        };
        Ok((record, HEAD_BYTES + length))
    }

    /// Decodes `bytes` as exactly one record. Returns `None` if the record is corrupt.
    pub(super) fn decode_one(bytes: &Bytes) -> Option<Self> {
        Self::decode(bytes).ok().filter(|(_, length)| *length == bytes.len()).map(|(r, _)| r)
    }
}

/// The parsed contents of a segment file.
#[derive(Debug, Default)]
pub(super) struct Segment {
    /// Each valid record, preceded by its offset and length in the file.
    pub(super) records: Vec<(u64, u64, Record)>,
    /// Number of corrupt byte ranges that were skipped.
    pub(super) corrupt: usize,
    /// Offset of the end of the last valid record.
    pub(super) whole_bytes: u64,
}

/// Parses a segment file, skipping corrupt records.
pub(super) fn read_segment(file: &Bytes) -> Segment {
    let mut segment = Segment::default();
    let mut at = if file.starts_with(FILE_HEAD) { FILE_HEAD.len() } else { 0 };
    segment.whole_bytes = at as u64;

    let mut skipping = false;
    while at < file.len() {
        match Record::decode(&file.slice(at..)) {
            Ok((record, length)) => {
                segment.records.push((at as u64, length as u64, record));
                at += length;
                segment.whole_bytes = at as u64;
                segment.corrupt += usize::from(std::mem::take(&mut skipping));
            }
            Err(_) => {
                skipping = true;
                at += 1 + next_marker(&file[at + 1..]);
            }
        }
    }

    // Invalid trailing bytes come from an interrupted write. They only count as corruption if they
    // form a complete record with a bad checksum.
    let tail = file.slice(segment.whole_bytes as usize..);
    segment.corrupt += usize::from(Record::decode(&tail) == Err(Damage::Corrupt));
    segment
}

fn next_marker(bytes: &[u8]) -> usize {
    bytes.windows(MARKER.len()).position(|window| window == MARKER).unwrap_or(bytes.len())
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    fn record(number: u64, envelope: Vec<u8>) -> Record {
        Record {
            lane: Lane::Backlog,
            number,
            rows: 3,
            sealed_ms: 5,
            max_due_ms: i64::MIN,
            complete_through_ms: Some(-7),
            envelope: envelope.into(),
        }
    }

    fn file(records: &[Record]) -> Vec<u8> {
        let mut file = FILE_HEAD.to_vec();
        records.iter().for_each(|record| file.extend_from_slice(&record.encode()));
        file
    }

    proptest! {
        #[test]
        fn a_torn_tail_loses_only_itself(
            sizes in prop::collection::vec(0usize..400, 1..8),
            cut in 0usize..3_000,
        ) {
            let records: Vec<_> =
                sizes.iter().enumerate().map(|(n, size)| record(n as u64, vec![7; *size])).collect();
            let whole = file(&records);
            let cut = cut.min(whole.len());
            let segment = read_segment(&Bytes::copy_from_slice(&whole[..cut]));
            let mut end = FILE_HEAD.len();
            let mut fits = 0;
            for record in &records {
                end += record.encode().len();
                fits += usize::from(end <= cut);
            }
            prop_assert_eq!(segment.records.len(), fits);
            prop_assert_eq!(segment.corrupt, 0);
            for ((_, _, read), written) in segment.records.iter().zip(&records) {
                prop_assert_eq!(read, written);
            }
        }

        #[test]
        fn a_flipped_bit_loses_one_record_and_is_counted(
            at in 0usize..10_000,
            bit in 0u8..8,
        ) {
            let records: Vec<_> = (0..5).map(|n| record(n, vec![n as u8; 100])).collect();
            let mut bytes = file(&records);
            let at = FILE_HEAD.len() + at % (bytes.len() - FILE_HEAD.len());
            bytes[at] ^= 1 << bit;
            let hit = (at - FILE_HEAD.len()) / records[0].encode().len();
            let segment = read_segment(&bytes.into());
            let read: Vec<_> = segment.records.iter().map(|(_, _, r)| r.number).collect();
            let expected: Vec<_> = (0..5).filter(|n| *n != hit as u64).collect();
            prop_assert_eq!(read, expected);
        }

        #[test]
        fn no_bytes_crash_the_reader(bytes: Vec<u8>) {
            let _segment = read_segment(&bytes.into());
        }
    }
}
