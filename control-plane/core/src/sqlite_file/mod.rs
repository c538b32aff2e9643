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

pub use cell::Chain;
pub use freelist::Trunk;
pub use node::Node;

use bytes::{u16_at, u32_at};
use std::ops::Range;

/// Page count below which page types can be identified by their first byte.
///
/// Overflow and freelist trunk pages start with a big-endian page number. Below this limit its
/// first byte is 0 or 1, which is never a valid b-tree page type.
const MAX_PAGES: u32 = 1 << 25;
/// Offset of the byte used for file locking. The page that contains it holds no data.
const LOCK_BYTE: usize = 1 << 30;

/// The page layout of a database file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Layout {
    pub page_size: usize,
    /// Number of bytes per page that SQLite uses. The remainder is reserved for extensions.
    pub usable: usize,
    has_pointer_map: bool,
}

impl Layout {
    /// Parses the database header from the first page of a file with `page_count` pages.
    pub fn read(first_page: &[u8], pages: u32) -> Option<Self> {
        let page_size = match u16_at(first_page, 16)? {
            1 => 65_536,
            size => size,
        };
        let usable = page_size.checked_sub(usize::from(*first_page.get(20)?))?;
        let is_sound = first_page.starts_with(b"SQLite format 3\0")
            && page_size.is_power_of_two()
            && page_size >= 512
            && first_page.len() == page_size
            && usable >= 480
            && pages < MAX_PAGES;
        let has_pointer_map = u32_at(first_page, 52)? != 0;
        is_sound.then_some(Self { page_size, usable, has_pointer_map })
    }

    /// Returns `true` if the page is a pointer map page. These only exist when `auto_vacuum` is
    /// enabled.
    fn is_pointer_map(&self, number: u32) -> bool {
        if !self.has_pointer_map || number < 2 {
            return false;
        }
        let group = self.usable / 5 + 1;
        let first = (number as usize - 2) / group * group + 2;
        let lock = LOCK_BYTE / self.page_size + 1;
        number as usize == if first == lock { first + 1 } else { first }
    }
}

/// Overwrites the `unused` ranges with zeros. Returns `true` if any byte changed.
pub fn clear(page: &mut [u8], unused: &[Range<usize>]) -> bool {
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
