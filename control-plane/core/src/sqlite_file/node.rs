//! Locates the unused bytes in a b-tree page.
//!
//! Unused bytes occur between the cell pointer array and the cells, after the four-byte header of
//! each freeblock, and in fragments of one to three bytes. Cells, freeblocks and fragments must
//! fill the content area exactly.

use super::Layout;
use super::bytes::u16_at;
use super::cell::{self, Chain, Kind};
use std::ops::Range;

/// Size of the database header, which precedes the page header on the first page.
const FILE_HEADER_BYTES: usize = 100;
const FREEBLOCK_HEADER_BYTES: usize = 4;

/// The unused bytes and the overflow pages of a b-tree page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Node {
    pub unused: Vec<Range<usize>>,
    /// The overflow chains of the page's cells.
    pub chains: Vec<Chain>,
}

impl Node {
    /// Parses a page, returning `None` if it isn't a valid b-tree page.
    pub fn read(layout: &Layout, number: u32, page: &[u8]) -> Option<Self> {
        if page.len() != layout.page_size || layout.is_pointer_map(number) {
            return None;
        }

        let header = if number == 1 { FILE_HEADER_BYTES } else { 0 };
        let kind = Kind::of(*page.get(header)?)?;
        let pointers = header + if kind.is_leaf() { 8 } else { 12 };
        let count = u16_at(page, header + 3)?;
        let content = match u16_at(page, header + 5)? {
            0 => 65_536,
            start => start,
        };
        let gap = pointers + 2 * count..content;
        if gap.start > gap.end || gap.end > layout.usable {
            return None;
        }

        let mut chains = Vec::new();
        let mut blocks = freeblocks(layout, page, header + 1, content)?;
        let mut unused = vec![gap];
        unused.extend(blocks.iter().map(|b| b.start + FREEBLOCK_HEADER_BYTES..b.end));
        for index in 0..count {
            let start = u16_at(page, pointers + 2 * index)?;
            let (bytes, chain) = cell::read(layout, kind, page, start)?;
            blocks.push(bytes);
            chains.extend(chain);
        }

        let fragments = between(blocks, content..layout.usable)?;
        let fragmented: usize = fragments.iter().map(Range::len).sum();
        if fragmented != usize::from(*page.get(header + 7)?) {
            return None;
        }

        unused.extend(fragments);
        unused.retain(|range| !range.is_empty());
        Some(Self { unused, chains })
    }
}

/// Reads the linked list of freeblocks, which must be in ascending order.
fn freeblocks(
    layout: &Layout,
    page: &[u8],
    list: usize,
    content: usize,
) -> Option<Vec<Range<usize>>> {
    let mut blocks = Vec::new();
    let (mut start, mut after) = (u16_at(page, list)?, content);
    while start != 0 {
        let end = start + u16_at(page, start + 2)?;
        if start < after || end < start + FREEBLOCK_HEADER_BYTES || end > layout.usable {
            return None;
        }
        blocks.push(start..end);
        (start, after) = (u16_at(page, start)?, end);
    }
    Some(blocks)
}

/// Returns the ranges of `area` that no block covers, or `None` if blocks overlap or one starts
/// before the area.
fn between(mut blocks: Vec<Range<usize>>, area: Range<usize>) -> Option<Vec<Range<usize>>> {
    blocks.sort_by_key(|block| block.start);
    let mut left = Vec::new();
    let mut at = area.start;
    for block in blocks {
        if block.start < at {
            return None;
        }
        left.push(at..block.start);
        at = block.end;
    }
    left.push(at..area.end);
    left.retain(|range| !range.is_empty());
    Some(left)
}
