//! Parses freelist trunk pages, which list the free pages whose content is unused.

use super::Layout;
use super::bytes::u32_at;
use std::ops::Range;

const HEADER_BYTES: usize = 8;

/// A parsed freelist trunk page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Trunk {
    pub leaves: Vec<u32>,
    /// The unused bytes after the list of leaf pages.
    pub unused: Range<usize>,
}

impl Trunk {
    /// Parses a page that is known to be a freelist trunk.
    pub fn read(layout: &Layout, page: &[u8]) -> Option<Self> {
        let count = usize::try_from(u32_at(page, 4)?).ok()?;
        let end = HEADER_BYTES + count.checked_mul(4)?;
        if page.len() != layout.page_size || end > layout.usable {
            return None;
        }

        let leaves = (HEADER_BYTES..end).step_by(4).map(|at| u32_at(page, at));
        let leaves: Vec<u32> = leaves.collect::<Option<_>>()?;
        // Page 1 is never free.
        let is_sound = leaves.iter().all(|leaf| *leaf > 1);
        is_sound.then_some(Self { leaves, unused: end..layout.usable })
    }
}
