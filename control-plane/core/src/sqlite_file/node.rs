//! Locates the unused bytes in a b-tree page.
//!
//! Unused bytes occur between the cell pointer array and the cells, after the four-byte header of
//! each freeblock, and in fragments of one to three bytes. Cells, freeblocks and fragments must
//! fill the content area exactly.

use super::Layout;
use super::bytes::read_u16;
use super::cell::{self, OverflowChain, PageKind};
use std::ops::Range;

/// Size of the database header, which precedes the page header on the first page.
const FILE_HEADER_BYTES: usize = 100;
const FREEBLOCK_HEADER_BYTES: usize = 4;

/// The unused bytes and the overflow pages of a b-tree page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct BTreePage {
    pub unused_ranges: Vec<Range<usize>>,
    /// The overflow chains of the page's cells.
    pub overflow_chains: Vec<OverflowChain>,
}

impl BTreePage {
    /// Parses a page, returning `None` if it isn't a valid b-tree page.
    pub fn parse(layout: &Layout, page_number: u32, page: &[u8]) -> Option<Self> {
        if page.len() != layout.page_size || layout.is_pointer_map(page_number) {
            return None;
        }

        let header_start = if page_number == 1 { FILE_HEADER_BYTES } else { 0 };
        let kind = PageKind::from_byte(*page.get(header_start)?)?;
        let pointers_start = header_start + if kind.is_leaf() { 8 } else { 12 };
        let cell_count = read_u16(page, header_start + 3)?;
        let content_start = match read_u16(page, header_start + 5)? {
            0 => 65_536,
            start => start,
        };
        let gap = pointers_start + 2 * cell_count..content_start;
        if gap.start > gap.end || gap.end > layout.usable_size {
            return None;
        }

        let mut overflow_chains = Vec::new();
        let mut blocks = read_freeblocks(layout, page, header_start + 1, content_start)?;
        let mut unused_ranges = vec![gap];
        unused_ranges.extend(blocks.iter().map(|b| b.start + FREEBLOCK_HEADER_BYTES..b.end));
        for index in 0..cell_count {
            let start = read_u16(page, pointers_start + 2 * index)?;
            let (cell_range, chain) = cell::parse(layout, kind, page, start)?;
            blocks.push(cell_range);
            overflow_chains.extend(chain);
        }

        let fragments = find_gaps(blocks, content_start..layout.usable_size)?;
        let fragmented_bytes: usize = fragments.iter().map(Range::len).sum();
        if fragmented_bytes != usize::from(*page.get(header_start + 7)?) {
            return None;
        }

        unused_ranges.extend(fragments);
        unused_ranges.retain(|range| !range.is_empty());
        Some(Self { unused_ranges, overflow_chains })
    }
}

/// Reads the linked list of freeblocks, which must be in ascending order.
fn read_freeblocks(
    layout: &Layout,
    page: &[u8],
    head_offset: usize,
    content_start: usize,
) -> Option<Vec<Range<usize>>> {
    let mut blocks = Vec::new();
    let mut start = read_u16(page, head_offset)?;
    let mut min_start = content_start;
    while start != 0 {
        let end = start + read_u16(page, start + 2)?;
        if start < min_start || end < start + FREEBLOCK_HEADER_BYTES || end > layout.usable_size {
            return None;
        }
        blocks.push(start..end);
        (start, min_start) = (read_u16(page, start)?, end);
    }
    Some(blocks)
}

/// Returns the ranges of `area` that no block covers, or `None` if blocks overlap or one starts
/// before the area.
fn find_gaps(mut blocks: Vec<Range<usize>>, area: Range<usize>) -> Option<Vec<Range<usize>>> {
    blocks.sort_by_key(|block| block.start);
    let mut gaps = Vec::new();
    let mut offset = area.start;
    for block in blocks {
        if block.start < offset {
            return None;
        }
        gaps.push(offset..block.start);
        offset = block.end;
    }
    gaps.push(offset..area.end);
    gaps.retain(|range| !range.is_empty());
    Some(gaps)
}
