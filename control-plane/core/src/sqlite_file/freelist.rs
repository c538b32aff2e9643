//! Parses freelist trunk pages, which list the free pages whose content is unused.

use super::Layout;
use super::bytes::read_u32;
use std::ops::Range;

const HEADER_BYTES: usize = 8;

/// A parsed freelist trunk page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FreelistTrunk {
    pub leaf_pages: Vec<u32>,
    /// The unused bytes after the list of leaf pages.
    pub unused_range: Range<usize>,
}

impl FreelistTrunk {
    /// Parses a page that is known to be a freelist trunk.
    pub fn parse(layout: &Layout, page: &[u8]) -> Option<Self> {
        let count = usize::try_from(read_u32(page, 4)?).ok()?;
        let end = HEADER_BYTES + count.checked_mul(4)?;
        if page.len() != layout.page_size || end > layout.usable_size {
            return None;
        }

        let leaves = (HEADER_BYTES..end).step_by(4).map(|offset| read_u32(page, offset));
        let leaf_pages: Vec<u32> = leaves.collect::<Option<_>>()?;
        // Page 1 is never free.
        let is_valid = leaf_pages.iter().all(|leaf| *leaf > 1);
        is_valid.then_some(Self { leaf_pages, unused_range: end..layout.usable_size })
    }
}
