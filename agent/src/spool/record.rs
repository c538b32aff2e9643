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

use crate::limits::MAX_RECORD_BYTES;
use bytes::{Buf, BufMut, Bytes, BytesMut};
use hyperverge_agent_core::Lane;

/// The magic bytes at the start of every segment file.
pub(super) const FILE_HEADER: &[u8; 16] = b"hyperverge-spl1\n";
const RECORD_MARKER: &[u8; 4] = b"HVR1";
const HEADER_BYTES: usize = 12;
const METADATA_BYTES: usize = 1 + 8 + 4 + 8 + 8 + 1 + 8;

/// A signed batch as stored on disk, with metadata that can be read without decoding the batch.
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
enum DecodeError {
    /// The file ends in the middle of the record, or the record marker is missing.
    Incomplete,
    Corrupt,
}

impl Record {
    pub(super) fn encode(&self) -> Bytes {
        let length = METADATA_BYTES + self.envelope.len();
        let mut out = BytesMut::with_capacity(HEADER_BYTES + length);
        out.put_slice(RECORD_MARKER);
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

        let crc = crc32fast::hash(&out[HEADER_BYTES..]);
        out[8..HEADER_BYTES].copy_from_slice(&crc.to_be_bytes());
        out.freeze()
    }

    /// Decodes the record at the start of `bytes`, returning it with its encoded length.
    fn decode(bytes: &Bytes) -> Result<(Self, usize), DecodeError> {
        if bytes.len() < HEADER_BYTES || !bytes.starts_with(RECORD_MARKER) {
            return Err(DecodeError::Incomplete);
        }

        let mut header = &bytes[4..HEADER_BYTES];
        let length = header.get_u32() as usize;
        let crc = header.get_u32();
        if !(METADATA_BYTES..=MAX_RECORD_BYTES).contains(&length) {
            return Err(DecodeError::Corrupt);
        }
        if bytes.len() < HEADER_BYTES + length {
            return Err(DecodeError::Incomplete);
        }

        let mut body = bytes.slice(HEADER_BYTES..HEADER_BYTES + length);
        if crc32fast::hash(&body) != crc {
            return Err(DecodeError::Corrupt);
        }

        let lane = Lane::from_wire(i32::from(body.get_u8())).ok_or(DecodeError::Corrupt)?;
        let number = body.get_u64();
        let rows = body.get_u32();
        let sealed_ms = body.get_i64();
        let max_due_ms = body.get_i64();
        let has_complete_through = body.get_u8() == 1;
        let complete_through_ms = body.get_i64();
        let record = Self {
            lane,
            number,
            rows,
            sealed_ms,
            max_due_ms,
            complete_through_ms: has_complete_through.then_some(complete_through_ms),
            envelope: body,
        };
        Ok((record, HEADER_BYTES + length))
    }

    /// Decodes `bytes` as exactly one record. Returns `None` if the record is corrupt.
    pub(super) fn decode_exact(bytes: &Bytes) -> Option<Self> {
        Self::decode(bytes)
            .ok()
            .filter(|(_, length)| *length == bytes.len())
            .map(|(record, _)| record)
    }
}

/// The parsed contents of a segment file.
#[derive(Debug, Default)]
pub(super) struct Segment {
    /// Each valid record, preceded by its offset and length in the file.
    pub(super) records: Vec<(u64, u64, Record)>,
    /// Number of corrupt byte ranges that were skipped.
    pub(super) corrupt_count: usize,
    /// Offset of the end of the last valid record.
    pub(super) valid_len: u64,
}

/// Parses a segment file, skipping corrupt records.
pub(super) fn parse_segment(file: &Bytes) -> Segment {
    let mut segment = Segment::default();
    let mut offset = if file.starts_with(FILE_HEADER) { FILE_HEADER.len() } else { 0 };
    segment.valid_len = offset as u64;

    let mut in_corrupt_range = false;
    while offset < file.len() {
        match Record::decode(&file.slice(offset..)) {
            Ok((record, length)) => {
                segment.records.push((offset as u64, length as u64, record));
                offset += length;
                segment.valid_len = offset as u64;
                segment.corrupt_count += usize::from(std::mem::take(&mut in_corrupt_range));
            }
            Err(_) => {
                in_corrupt_range = true;
                offset += 1 + next_marker(&file[offset + 1..]);
            }
        }
    }

    // Invalid trailing bytes come from an interrupted write. They only count as corruption if they
    // form a complete record with a bad checksum.
    let tail = file.slice(segment.valid_len as usize..);
    segment.corrupt_count += usize::from(Record::decode(&tail) == Err(DecodeError::Corrupt));
    segment
}

fn next_marker(bytes: &[u8]) -> usize {
    bytes
        .windows(RECORD_MARKER.len())
        .position(|window| window == RECORD_MARKER)
        .unwrap_or(bytes.len())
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

    fn encode_segment(records: &[Record]) -> Vec<u8> {
        let mut file = FILE_HEADER.to_vec();
        records.iter().for_each(|record| file.extend_from_slice(&record.encode()));
        file
    }

    proptest! {
        #[test]
        fn truncated_segment_file_loses_only_incomplete_record(
            sizes in prop::collection::vec(0usize..400, 1..8),
            truncate_at in 0usize..3_000,
        ) {
            let records: Vec<_> =
                sizes.iter().enumerate().map(|(number, size)| record(number as u64, vec![7; *size])).collect();
            let encoded = encode_segment(&records);
            let truncate_at = truncate_at.min(encoded.len());
            let segment = parse_segment(&Bytes::copy_from_slice(&encoded[..truncate_at]));
            let mut end = FILE_HEADER.len();
            let mut complete_count = 0;
            for record in &records {
                end += record.encode().len();
                complete_count += usize::from(end <= truncate_at);
            }
            prop_assert_eq!(segment.records.len(), complete_count);
            prop_assert_eq!(segment.corrupt_count, 0);
            for ((_, _, read), written) in segment.records.iter().zip(&records) {
                prop_assert_eq!(read, written);
            }
        }

        #[test]
        fn bit_flip_loses_exactly_one_record(
            offset in 0usize..10_000,
            bit in 0u8..8,
        ) {
            let records: Vec<_> = (0..5).map(|n| record(n, vec![n as u8; 100])).collect();
            let mut bytes = encode_segment(&records);
            let offset = FILE_HEADER.len() + offset % (bytes.len() - FILE_HEADER.len());
            bytes[offset] ^= 1 << bit;
            let corrupt_index = (offset - FILE_HEADER.len()) / records[0].encode().len();
            let segment = parse_segment(&bytes.into());
            let recovered_numbers: Vec<_> = segment.records.iter().map(|(_, _, entry)| entry.number).collect();
            let expected: Vec<_> = (0..5).filter(|n| *n != corrupt_index as u64).collect();
            prop_assert_eq!(recovered_numbers, expected);
        }

        #[test]
        fn parsing_arbitrary_bytes_does_not_panic(bytes: Vec<u8>) {
            let _segment = parse_segment(&bytes.into());
        }
    }
}
