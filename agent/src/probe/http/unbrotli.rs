//! A brotli (RFC 7932) decoder that tracks its memory usage.
//!
//! Depending on the input, the decoder needs a window of up to 16 MiB plus tables. The stream
//! header doesn't give an exact figure, and the window is often much smaller than declared, so
//! memory is counted as it is allocated.

use brotli_decompressor::writer::DecompressorWriterCustomAlloc;
use brotli_decompressor::{Allocator, SliceWrapper, StandardAlloc};
use std::io::{self, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Size of the output buffer in bytes.
const BUFFER_SIZE: usize = 4 * 1024;

type Bytes = <StandardAlloc as Allocator<u8>>::AllocatedMemory;
type Decoder<W> = DecompressorWriterCustomAlloc<
    W,
    Bytes,
    CountingAllocator,
    CountingAllocator,
    CountingAllocator,
>;

/// A brotli decoder that writes its output to `W`.
pub(super) struct BrotliDecoder<W: Write> {
    decoder: Decoder<W>,
    allocated_bytes: Arc<AtomicUsize>,
}

impl<W: Write> BrotliDecoder<W> {
    pub(super) fn new(writer: W) -> Self {
        let allocator = CountingAllocator::default();
        let allocated_bytes = Arc::clone(&allocator.0);
        let [mut byte_alloc, word_alloc, table_alloc] =
            [allocator.clone(), allocator.clone(), allocator];
        let buffer = Allocator::<u8>::alloc_cell(&mut byte_alloc, BUFFER_SIZE);
        Self {
            decoder: Decoder::new(writer, buffer, byte_alloc, word_alloc, table_alloc),
            allocated_bytes,
        }
    }

    pub(super) fn write_all(&mut self, chunk: &[u8]) -> io::Result<()> {
        self.decoder.write_all(chunk)
    }

    /// Signals the end of the input, returning an error if the stream is incomplete.
    pub(super) fn finish(&mut self) -> io::Result<()> {
        self.decoder.close()
    }

    pub(super) fn get_mut(&mut self) -> &mut W {
        self.decoder.get_mut()
    }

    /// Returns the decoder's current memory usage in bytes.
    pub(super) fn memory_usage(&self) -> usize {
        self.allocated_bytes.load(Ordering::Relaxed)
    }
}

/// Wraps brotli's standard allocator to count allocated bytes. A decoder's three allocators share
/// one counter.
#[derive(Debug, Clone, Default)]
struct CountingAllocator(Arc<AtomicUsize>);

impl<T: Clone + Default> Allocator<T> for CountingAllocator {
    type AllocatedMemory = <StandardAlloc as Allocator<T>>::AllocatedMemory;

    fn alloc_cell(&mut self, len: usize) -> Self::AllocatedMemory {
        self.0.fetch_add(len * size_of::<T>(), Ordering::Relaxed);
        StandardAlloc::default().alloc_cell(len)
    }

    fn free_cell(&mut self, cell: Self::AllocatedMemory) {
        self.0.fetch_sub(size_of_val(cell.slice()), Ordering::Relaxed);
        StandardAlloc::default().free_cell(cell);
    }
}
