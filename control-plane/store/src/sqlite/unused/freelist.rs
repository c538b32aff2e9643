//! Zeroes leftover data in the freelist.
//!
//! Leaf pages retain all of their old content, and trunk pages retain it after their list of
//! leaves.

use super::pages;
use super::{Deadline, ScanResult};
use crate::{StoreError, Tx};
use hyperverge_control_core::sqlite_file::{FreelistTrunk, Layout, zero_ranges};
use std::slice::from_ref;

/// Number of pages overwritten between deadline checks.
const WRITE_CHUNK_SIZE: usize = 64;

/// Scans trunk pages from the end of the freelist, skipping the first `cursor`, until it finds
/// leftover data.
pub(super) async fn scan(
    tx: &mut Tx,
    cursor: u32,
    deadline: Deadline,
) -> Result<ScanResult, StoreError> {
    let (layout, _) = pages::read_layout(tx).await?;
    let trunks = pages::freelist_trunks(tx).await?;

    let mut result = ScanResult::default();
    for (trunk, next_cursor) in trunks.iter().rev().zip(1..).skip(cursor as usize) {
        let Some((mut page, parsed_trunk)) = read_trunk(tx, &layout, *trunk).await? else {
            continue;
        };
        result.pages_read += 1 + parsed_trunk.leaf_pages.len() as u64;
        let is_dirty = zero_ranges(&mut page, from_ref(&parsed_trunk.unused_range))
            || !pages::find_non_zero_pages(tx, &layout, &parsed_trunk.leaf_pages).await?.is_empty();
        if is_dirty {
            result.dirty_pages.push(*trunk);
        }
        if is_dirty || deadline.is_expired() {
            result.next_cursor = Some(next_cursor);
            break;
        }
    }
    Ok(result)
}

/// Pops trunk pages from `dirty_pages`, and zeroes the leftover data in each trunk and its leaves.
pub(super) async fn overwrite(
    tx: &mut Tx,
    dirty_pages: &mut Vec<u32>,
    deadline: Deadline,
) -> Result<u64, StoreError> {
    let (layout, _) = pages::read_layout(tx).await?;
    // Only overwrite freelist trunk pages that are still free. Pages reused since the scan may now
    // hold live data.
    let trunks = pages::freelist_trunks(tx).await?;
    dirty_pages.retain(|trunk| trunks.contains(trunk));

    let mut pages_overwritten = 0;
    while let Some(trunk) = dirty_pages.last() {
        if let Some((mut page, parsed_trunk)) = read_trunk(tx, &layout, *trunk).await? {
            if zero_ranges(&mut page, from_ref(&parsed_trunk.unused_range)) {
                pages::write(tx, *trunk, page).await?;
                pages_overwritten += 1;
            }
            for chunk in pages::find_non_zero_pages(tx, &layout, &parsed_trunk.leaf_pages)
                .await?
                .chunks(WRITE_CHUNK_SIZE)
            {
                pages::fill_with_zeros(tx, &layout, chunk).await?;
                pages_overwritten += chunk.len() as u64;
                if deadline.is_expired() {
                    return Ok(pages_overwritten);
                }
            }
        }
        dirty_pages.pop();
    }
    Ok(pages_overwritten)
}

/// Returns the sorted page numbers of all freelist leaves.
pub(super) async fn leaf_pages(tx: &mut Tx, layout: &Layout) -> Result<Vec<u32>, StoreError> {
    let trunks = pages::freelist_trunks(tx).await?;
    let trunks = pages::read(tx, &trunks).await?;
    let parsed_trunks = trunks.iter().filter_map(|(_, page)| FreelistTrunk::parse(layout, page));
    let mut leaves: Vec<u32> = parsed_trunks.flat_map(|trunk| trunk.leaf_pages).collect();
    leaves.sort_unstable();
    Ok(leaves)
}

async fn read_trunk(
    tx: &mut Tx,
    layout: &Layout,
    number: u32,
) -> Result<Option<(Vec<u8>, FreelistTrunk)>, StoreError> {
    let page = pages::read(tx, &[number]).await?.pop();
    Ok(page.and_then(|(_, page)| FreelistTrunk::parse(layout, &page).map(|trunk| (page, trunk))))
}
