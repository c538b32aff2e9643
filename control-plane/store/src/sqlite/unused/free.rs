//! Zeroes leftover data in the freelist.
//!
//! Leaf pages retain all of their old content, and trunk pages retain it after their list of
//! leaves.

use super::pages;
use super::{Found, Limit};
use crate::{StoreError, Tx};
use hyperverge_control_core::sqlite_file::{Layout, FreelistTrunk, zero_ranges};
use std::slice::from_ref;

/// Number of pages overwritten between deadline checks.
const CHUNK: usize = 64;

/// Scans trunk pages from the end of the freelist, skipping the first `cursor`, until it finds
/// leftover data.
pub(super) async fn look(tx: &mut Tx, place: u32, limit: Limit) -> Result<Found, StoreError> {
    let (layout, _) = pages::layout(tx).await?;
    let trunks = pages::trunks(tx).await?;

    let mut found = Found::default();
    for (trunk, place) in trunks.iter().rev().zip(1..).skip(place as usize) {
        let Some((mut page, read)) = trunk_page(tx, &layout, *trunk).await? else { continue };
        found.pages += 1 + read.leaf_pages.len() as u64;
        let is_dirty = zero_ranges(&mut page, from_ref(&read.unused))
            || !pages::not_zero(tx, &layout, &read.leaf_pages).await?.is_empty();
        if is_dirty {
            found.work.push(*trunk);
        }
        if is_dirty || limit.is_over() {
            found.next = Some(place);
            break;
        }
    }
    Ok(found)
}

/// Pops trunk pages from `dirty_pages`, and zeroes the leftover data in each trunk and its leaves.
pub(super) async fn overwrite(
    tx: &mut Tx,
    work: &mut Vec<u32>,
    limit: Limit,
) -> Result<u64, StoreError> {
    let (layout, _) = pages::layout(tx).await?;
    // Skip trunks that have left the freelist since the scan, because they may now hold live data.
    let trunks = pages::trunks(tx).await?;
    work.retain(|trunk| trunks.contains(trunk));

    let mut overwritten = 0;
    while let Some(trunk) = work.last() {
        if let Some((mut page, read)) = trunk_page(tx, &layout, *trunk).await? {
            if zero_ranges(&mut page, from_ref(&read.unused)) {
                pages::write(tx, *trunk, page).await?;
                overwritten += 1;
            }
            for chunk in pages::not_zero(tx, &layout, &read.leaf_pages).await?.chunks(CHUNK) {
                pages::zero(tx, &layout, chunk).await?;
                overwritten += chunk.len() as u64;
                if limit.is_over() {
                    return Ok(overwritten);
                }
            }
        }
        work.pop();
    }
    Ok(overwritten)
}

/// Returns the sorted page numbers of all freelist leaves.
pub(super) async fn leaves(tx: &mut Tx, layout: &Layout) -> Result<Vec<u32>, StoreError> {
    let trunks = pages::trunks(tx).await?;
    let trunks = pages::read(tx, &trunks).await?;
    let lists = trunks.iter().filter_map(|(_, page)| FreelistTrunk::parse(layout, page));
    let mut leaves: Vec<u32> = lists.flat_map(|trunk| trunk.leaf_pages).collect();
    leaves.sort_unstable();
    Ok(leaves)
}

async fn trunk_page(
    tx: &mut Tx,
    layout: &Layout,
    number: u32,
) -> Result<Option<(Vec<u8>, FreelistTrunk)>, StoreError> {
    let page = pages::read(tx, &[number]).await?.pop();
    Ok(page.and_then(|(_, page)| FreelistTrunk::parse(layout, &page).map(|trunk| (page, trunk))))
}
