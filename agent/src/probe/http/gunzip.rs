//! A streaming decoder for multi-member gzip (RFC 1952).
//!
//! Some servers append padding or other data. Like gzip and browsers, this decoder ignores data
//! after a complete member unless it starts another member.
//!
//! The number of members is limited separately, because empty members never reach the body size
//! limit.

use crate::probe::limits;
use flate2::write::GzDecoder;
use std::io::{self, Write};
use std::mem;

/// The magic bytes that start a gzip member.
const MAGIC: [u8; 2] = [0x1f, 0x8b];

/// A gzip decoder that writes its output to `W`.
pub(super) struct Gunzip<W: Write> {
    member: GzDecoder<W>,
    /// Number of members started so far.
    members: usize,
    /// Whether `member` is complete and valid.
    complete: bool,
    /// Bytes following a complete member, buffered until they can be compared with `MAGIC`.
    after: Vec<u8>,
}

impl<W: Write> Gunzip<W> {
    pub(super) fn new(outlet: W) -> Self {
        Self { member: GzDecoder::new(outlet), members: 1, complete: false, after: Vec::new() }
    }

    pub(super) fn get_mut(&mut self) -> &mut W {
        self.member.get_mut()
    }

    /// Decodes `chunk`. `placeholder` creates a temporary writer, which is needed to move the real
    /// writer to the next member's decoder.
    pub(super) fn take(&mut self, mut chunk: &[u8], closed: fn() -> W) -> io::Result<()> {
        while !chunk.is_empty() {
            if !self.complete {
                let taken = self.member.write(chunk)?;
                chunk = &chunk[taken..];
                if taken == 0 {
                    self.finish()?;
                }
                continue;
            }

            let wanted = MAGIC.len().saturating_sub(self.after.len()).min(chunk.len());
            self.after.extend_from_slice(&chunk[..wanted]);
            chunk = &chunk[wanted..];
            if self.after == MAGIC {
                if self.members == limits::GZIP_MEMBERS {
                    return Err(io::ErrorKind::QuotaExceeded.into());
                }
                self.members += 1;
                self.after.clear();
                self.complete = false;
                let outlet = mem::replace(self.member.get_mut(), closed());
                self.member = GzDecoder::new(outlet);
                self.member.write_all(&MAGIC)?;
            } else if self.after.len() == MAGIC.len() {
                return Ok(());
            }
        }
        Ok(())
    }

    /// Signals the end of the input, returning an error if the current member is incomplete.
    pub(super) fn finish(&mut self) -> io::Result<()> {
        if !self.complete {
            self.member.try_finish()?;
            self.complete = true;
        }
        Ok(())
    }
}
