//! Parses b-tree cells to find their size and their overflow pages.

use super::Layout;
use super::bytes::{read_u32, read_varint};
use std::ops::Range;

/// Minimum space that a cell occupies, even if its content is shorter.
const MIN_CELL_BYTES: usize = 4;

/// The type of a b-tree page, as identified by its first byte.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum PageKind {
    IndexInterior = 2,
    TableInterior = 5,
    IndexLeaf = 10,
    TableLeaf = 13,
}

impl PageKind {
    pub(super) fn from_byte(first_byte: u8) -> Option<Self> {
        [Self::IndexInterior, Self::TableInterior, Self::IndexLeaf, Self::TableLeaf]
            .into_iter()
            .find(|kind| *kind as u8 == first_byte)
    }

    pub(super) fn is_leaf(self) -> bool {
        matches!(self, Self::IndexLeaf | Self::TableLeaf)
    }
}

/// The overflow pages of one cell.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OverflowChain {
    pub first_page: u32,
    pub page_count: usize,
    /// Number of bytes in use at the start of the last page.
    pub last_page_len: usize,
}

/// Parses the cell at `start`, returning its byte range and its overflow chain, if any.
pub(super) fn parse(
    layout: &Layout,
    kind: PageKind,
    page: &[u8],
    start: usize,
) -> Option<(Range<usize>, Option<OverflowChain>)> {
    let mut offset = if kind.is_leaf() { start } else { start + 4 };
    let mut end = 0;
    let mut chain = None;
    if kind == PageKind::TableInterior {
        end = read_varint(page, offset)?.1;
    } else {
        let (payload_len, next_offset) = read_varint(page, offset)?;
        offset = if kind == PageKind::TableLeaf {
            read_varint(page, next_offset)?.1
        } else {
            next_offset
        };
        let payload_len = usize::try_from(i32::try_from(payload_len).ok()?).ok()?;
        let local_len = local_payload_len(layout, kind, payload_len);
        end += offset + local_len;
        if local_len < payload_len {
            chain = Some(overflow_chain(layout, read_u32(page, end)?, payload_len - local_len));
            end += 4;
        }
    }

    let end = end.max(start + MIN_CELL_BYTES);
    (end <= layout.usable_size).then_some((start..end, chain))
}

/// Returns the number of payload bytes stored in the cell itself rather than in overflow pages.
fn local_payload_len(layout: &Layout, kind: PageKind, payload_len: usize) -> usize {
    let usable_size = layout.usable_size;
    let max_local = match kind {
        PageKind::TableLeaf => usable_size - 35,
        _ => (usable_size - 12) * 64 / 255 - 23,
    };
    let min_local = (usable_size - 12) * 32 / 255 - 23;
    if payload_len <= max_local {
        return payload_len;
    }
    let local_len = min_local + (payload_len - min_local) % (usable_size - 4);
    if local_len <= max_local { local_len } else { min_local }
}

fn overflow_chain(layout: &Layout, first_page: u32, bytes: usize) -> OverflowChain {
    let bytes_per_page = layout.usable_size - 4;
    let page_count = bytes.div_ceil(bytes_per_page);
    OverflowChain {
        first_page,
        page_count,
        last_page_len: 4 + bytes - (page_count - 1) * bytes_per_page,
    }
}
