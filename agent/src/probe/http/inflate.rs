//! A streaming deflate decoder for input with (RFC 1950) or without (RFC 1951) a zlib header.
//!
//! flate2's writers aren't used because they can't distinguish a complete stream from a truncated
//! one.

use flate2::{Decompress, FlushDecompress, Status};
use std::io::{self, Write};

/// Size of the output buffer in bytes.
const BUFFER_SIZE: usize = 16 * 1024;

/// A deflate decoder that writes its output to `W`.
pub(super) struct DeflateDecoder<W: Write> {
    writer: W,
    /// `None` until enough input has arrived to detect a zlib header. RFC 9110 requires the header,
    /// but some servers omit it.
    state: Option<Decompress>,
    prefix: Vec<u8>,
    buffer: Vec<u8>,
    is_finished: bool,
}

impl<W: Write> DeflateDecoder<W> {
    pub(super) fn new(writer: W) -> Self {
        let buffer = Vec::with_capacity(BUFFER_SIZE);
        Self { writer, state: None, prefix: Vec::new(), buffer, is_finished: false }
    }

    pub(super) fn get_mut(&mut self) -> &mut W {
        &mut self.writer
    }

    pub(super) fn write_all(&mut self, chunk: &[u8]) -> io::Result<()> {
        if self.state.is_some() {
            return self.decompress(chunk);
        }

        self.prefix.extend_from_slice(chunk);
        if self.prefix.len() < 2 {
            return Ok(());
        }
        let prefix = std::mem::take(&mut self.prefix);
        self.state = Some(Decompress::new(has_zlib_header(&prefix)));
        self.decompress(&prefix)
    }

    fn decompress(&mut self, mut chunk: &[u8]) -> io::Result<()> {
        let Some(state) = &mut self.state else { return Ok(()) };
        while !self.is_finished {
            self.buffer.clear();
            let total_in_before = state.total_in();
            let status = state.decompress_vec(chunk, &mut self.buffer, FlushDecompress::None)?;
            let consumed =
                usize::try_from(state.total_in() - total_in_before).unwrap_or(usize::MAX);
            chunk = &chunk[consumed.min(chunk.len())..];
            self.writer.write_all(&self.buffer)?;
            self.is_finished = status == Status::StreamEnd;

            if chunk.is_empty() && self.buffer.len() < self.buffer.capacity() {
                break;
            }
            if consumed == 0 && self.buffer.is_empty() {
                return Err(io::ErrorKind::InvalidData.into());
            }
        }
        Ok(())
    }

    /// Signals the end of the input, returning an error if the stream is incomplete.
    pub(super) fn finish(&self) -> io::Result<()> {
        if self.is_finished { Ok(()) } else { Err(io::ErrorKind::UnexpectedEof.into()) }
    }
}

/// Returns `true` if `prefix` starts with a zlib header: the compression method is 8 and the first
/// two bytes are a multiple of 31 (RFC 1950, section 2.2).
fn has_zlib_header(prefix: &[u8]) -> bool {
    let [first, second, ..] = *prefix else { return false };
    first & 0x0f == 8 && u16::from_be_bytes([first, second]).is_multiple_of(31)
}
