//! Parses b-tree cells to find their size and their overflow pages.

use super::Layout;
use super::bytes::{u32_at, varint_at};
use std::ops::Range;

/// Minimum space that a cell occupies, even if its content is shorter.
const MIN_BYTES: usize = 4;

/// The type of a b-tree page, as identified by its first byte.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    IndexInterior = 2,
    TableInterior = 5,
    IndexLeaf = 10,
    TableLeaf = 13,
}

impl Kind {
    pub(super) fn of(first_byte: u8) -> Option<Self> {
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
pub struct Chain {
    pub first: u32,
    pub pages: usize,
    /// Number of bytes in use at the start of the last page.
    pub last_used: usize,
}

/// Parses the cell at `start`, returning its byte range and its overflow chain, if any.
pub(super) fn read(
    layout: &Layout,
    kind: Kind,
    page: &[u8],
    start: usize,
) -> Option<(Range<usize>, Option<Chain>)> {
    let mut at = if kind.is_leaf() { start } else { start + 4 };
    let (mut end, mut chain) = (0, None);
    if kind == Kind::TableInterior {
        end = varint_at(page, at)?.1;
    } else {
        let (payload, behind) = varint_at(page, at)?;
        at = if kind == Kind::TableLeaf { varint_at(page, behind)?.1 } else { behind };
        let payload = usize::try_from(i32::try_from(payload).ok()?).ok()?;
        let local = local_bytes(layout, kind, payload);
        end += at + local;
        if local < payload {
            chain = Some(rest(layout, u32_at(page, end)?, payload - local));
            end += 4;
        }
    }

    let end = end.max(start + MIN_BYTES);
    (end <= layout.usable).then_some((start..end, chain))
}

/// Returns the number of payload bytes stored in the cell itself rather than in overflow pages.
fn local_bytes(layout: &Layout, kind: Kind, payload: usize) -> usize {
    let usable = layout.usable;
    let max = match kind {
        Kind::TableLeaf => usable - 35,
        _ => (usable - 12) * 64 / 255 - 23,
    };
    let min = (usable - 12) * 32 / 255 - 23;
    if payload <= max {
        return payload;
    }
    let fitting = min + (payload - min) % (usable - 4);
    if fitting <= max { fitting } else { min }
}

fn rest(layout: &Layout, first: u32, bytes: usize) -> Chain {
    let each = layout.usable - 4;
    let pages = bytes.div_ceil(each);
    Chain { first, pages, last_used: 4 + bytes - (pages - 1) * each }
}
