//! Writes, reads and deletes the segment files.

use super::{ActiveSegment, Writer};
use crate::spool::record::{self, Record};
use crate::spool::recover::segment_path;
use bytes::Bytes;
use hyperverge_agent_core::Lane;
use hyperverge_agent_core::batch::DraftBatch;
use hyperverge_agent_core::limits::MAX_SEGMENT_BYTES;
use hyperverge_agent_core::spool::SealedBatch;
use hyperverge_platform::atomic_file;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::{FileExt, OpenOptionsExt};
use tracing::{error, warn};

impl Writer {
    pub(super) fn write(&mut self, bytes: &[u8]) -> io::Result<(u64, u64)> {
        let is_full = self
            .active_segment
            .as_ref()
            .is_none_or(|segment| segment.bytes + bytes.len() as u64 > MAX_SEGMENT_BYTES);
        if is_full {
            self.rotate_segment()?;
        }

        let segment = self.active_segment.as_mut().ok_or(io::ErrorKind::NotFound)?;
        let offset = segment.bytes;
        if let Err(error) = segment.file.write_all(bytes) {
            let checkpoint = Some((segment.id, offset));
            self.truncate_to(checkpoint);
            return Err(error);
        }
        segment.bytes += bytes.len() as u64;
        Ok((segment.id, offset))
    }

    /// Closes the active segment and starts a new one. The new ID is saved to `meta.json` first, so
    /// that loss of the segment can be detected.
    fn rotate_segment(&mut self) -> io::Result<()> {
        if let Some(segment) = &self.active_segment {
            segment.file.sync_data()?;
        }

        let id = self.last_segment + 1;
        self.last_segment = id;
        self.try_save_meta()?;

        let path = segment_path(&self.dir, id);
        let mut file =
            OpenOptions::new().create_new(true).append(true).read(true).mode(0o600).open(&path)?;
        file.write_all(record::FILE_HEADER)?;
        file.sync_all()?;
        atomic_file::sync_parent(&path)?;

        let bytes = record::FILE_HEADER.len() as u64;
        self.spool.add_segment_overhead(id, bytes);
        self.active_segment = Some(ActiveSegment { id, file, bytes });
        self.delete_acknowledged_segments();
        Ok(())
    }

    pub(super) fn sync(&mut self) -> io::Result<()> {
        match &self.active_segment {
            Some(segment) => segment.file.sync_data(),
            None => Ok(()),
        }
    }

    /// Rolls back the batches that may not be durable after a failed sync, and returns their
    /// drafts.
    ///
    /// Batches in earlier segments remain in `written_batches`, because each segment is synced
    /// before the next is created.
    pub(super) fn roll_back(
        &mut self,
        checkpoint: Option<(u64, u64)>,
        written_batches: &mut Vec<(SealedBatch, Bytes, DraftBatch)>,
    ) -> Vec<DraftBatch> {
        self.truncate_to(checkpoint);
        let active = self.active_segment.as_ref().map(|active| active.id);
        let synced_count =
            written_batches.partition_point(|(entry, ..)| Some(entry.segment) != active);
        let unsynced_drafts =
            written_batches.drain(synced_count..).rev().map(|(entry, _, draft)| {
                self.spool.roll_back(&entry);
                draft
            });
        unsynced_drafts.collect()
    }

    /// Truncates the active segment to `checkpoint`. If that fails, the spool stops writing
    /// batches.
    fn truncate_to(&mut self, checkpoint: Option<(u64, u64)>) {
        let Some(segment) = self.active_segment.as_mut() else { return };
        let len = match checkpoint {
            Some((id, bytes)) if id == segment.id => bytes,
            _ => record::FILE_HEADER.len() as u64,
        };
        let result = segment.file.set_len(len).and_then(|()| segment.file.sync_data());
        match result {
            Ok(()) => segment.bytes = len,
            Err(error) => {
                error!(%error, "cannot repair the result buffer; no results will be saved until the agent \
                     restarts");
                self.poisoned = true;
            }
        }
    }

    /// Deletes segments even if `meta.json` can't be updated, so that a full disk recovers. No
    /// sequence number is lost, because [`Self::rotate_segment`] only closes a segment after saving
    /// its numbers.
    pub(super) fn delete_acknowledged_segments(&mut self) {
        let mut meta_saved = false;
        while let Some(id) = self.spool.poll_deletable() {
            if !std::mem::replace(&mut meta_saved, true) {
                self.save_meta();
            }
            if let Err(error) = std::fs::remove_file(segment_path(&self.dir, id)) {
                warn!(%error, segment = id, "cannot delete a buffer file after delivering its results");
            }
        }
    }

    /// Returns a batch's envelope. An unreadable batch is dropped, and replaced with an empty batch
    /// when the control plane requests it.
    pub(super) fn read(&mut self, lane: Lane, number: u64) -> Option<Bytes> {
        if let Some(envelope) = self.cache.get(&(lane, number)) {
            return Some(envelope.clone());
        }

        let entry = self.spool.get(lane, number)?;
        let mut bytes = vec![0; usize::try_from(entry.bytes).ok()?];
        let result = File::open(segment_path(&self.dir, entry.segment))
            .and_then(|file| file.read_exact_at(&mut bytes, entry.offset));
        let record = Record::decode_exact(&bytes.into());
        if result.is_err() || record.is_none() {
            error!(
                lane = lane.as_str(),
                number, "cannot read a buffered batch; its results are lost"
            );
            self.metrics.spool.corrupt_records_total.inc();
            self.spool.handle_acknowledged(lane, number);
        }
        record.map(|record| record.envelope)
    }
}
