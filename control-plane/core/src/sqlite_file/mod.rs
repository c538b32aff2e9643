//! Locates the unused bytes in a SQLite database file (see <https://sqlite.org/fileformat2.html>).
//!
//! SQLite leaves deleted data in these bytes, so `control-plane/store/src/sqlite/unused/`
//! overwrites them with zeros. Parsing returns `None` for a page that violates the file format, and
//! such a page must not be modified.

mod bytes;
mod cell;
mod freelist;
mod node;
#[cfg(test)]
mod tests;

pub use cell::OverflowChain;
pub use freelist::FreelistTrunk;
pub use node::BTreePage;

use bytes::{read_u16, read_u32};
use std::ops::Range;

/// Page count below which page types can be identified by their first byte.
///
/// Overflow and freelist trunk pages start with a big-endian page number. Below this limit its
/// first byte is 0 or 1, which is never a valid b-tree page type.
const MAX_PAGES: u32 = 1 << 25;
/// Offset of the byte used for file locking. The page that contains it holds no data.
const LOCK_BYTE_OFFSET: usize = 1 << 30;

/// The page layout of a database file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Layout {
    pub page_size: usize,
    /// Number of bytes per page that SQLite uses. The remainder is reserved for extensions.
    pub usable_size: usize,
    has_pointer_map: bool,
}

impl Layout {
    /// Parses the database header from the first page of a file with `page_count` pages.
    pub fn parse(first_page: &[u8], page_count: u32) -> Option<Self> {
        let page_size = match read_u16(first_page, 16)? {
            1 => 65_536,
            size => size,
        };
        let usable_size = page_size.checked_sub(usize::from(*first_page.get(20)?))?;
        let is_valid = first_page.starts_with(b"SQLite format 3\0")
            && page_size.is_power_of_two()
            && page_size >= 512
            && first_page.len() == page_size
            && usable_size >= 480
            && page_count < MAX_PAGES;
        let has_pointer_map = read_u32(first_page, 52)? != 0;
        is_valid.then_some(Self { page_size, usable_size, has_pointer_map })
    }

    /// Returns `true` if the page is a pointer map page. These only exist when `auto_vacuum` is
    /// enabled.
    fn is_pointer_map(&self, page_number: u32) -> bool {
        if !self.has_pointer_map || page_number < 2 {
            return false;
        }
        let pages_per_map = self.usable_size / 5 + 1;
        let map_page = (page_number as usize - 2) / pages_per_map * pages_per_map + 2;
        let lock_page = LOCK_BYTE_OFFSET / self.page_size + 1;
        page_number as usize == if map_page == lock_page { map_page + 1 } else { map_page }
    }
}

/// Overwrites the `unused` ranges with zeros. Returns `true` if any byte changed.
pub fn zero_ranges(page: &mut [u8], unused: &[Range<usize>]) -> bool {
    let mut is_changed = false;
    for range in unused {
        let Some(bytes) = page.get_mut(range.clone()) else { continue };
        if bytes.iter().any(|byte| *byte != 0) {
            bytes.fill(0);
            is_changed = true;
        }
    }
    is_changed
}
