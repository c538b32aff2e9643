//! Zeroes leftover data in B-tree pages and in each row's last overflow page.

use super::pages::{self, OverflowTail, Page};
use super::{Deadline, ScanResult, freelist};
use crate::{StoreError, Tx};
use hyperverge_control_core::sqlite_file::{BTreePage, Layout, OverflowChain, zero_ranges};
use std::slice::from_ref;

/// Number of pages read between deadline checks.
const READ_CHUNK_SIZE: u32 = 256;
/// Number of pages overwritten between deadline checks.
const WRITE_CHUNK_SIZE: usize = 32;
/// A scan stops after finding this many dirty pages, so that overwriting them doesn't greatly
/// exceed the time budget.
const MAX_DIRTY_PAGES: usize = 1_024;

/// Scans for leftover data, starting at page number `cursor`.
pub(super) async fn scan(
    tx: &mut Tx,
    cursor: u32,
    deadline: Deadline,
) -> Result<ScanResult, StoreError> {
    let (layout, last_page) = pages::read_layout(tx).await?;
    let mut result = ScanResult::default();
    let mut chunk_start = cursor.max(1);
    while chunk_start <= last_page {
        let chunk_end = last_page.min(chunk_start + READ_CHUNK_SIZE - 1);
        let page_numbers: Vec<u32> = (chunk_start..=chunk_end).collect();
        let analysis = analyse_pages(&layout, pages::read(tx, &page_numbers).await?);
        result.dirty_pages.extend(analysis.cleaned_pages.iter().map(|(number, _)| number));
        result.dirty_pages.extend(
            pages::find_dirty_overflow_tails(tx, &layout, &analysis.chains)
                .await?
                .iter()
                .map(|tail| tail.owner_page_number),
        );
        result.pages_read += u64::from(chunk_end - chunk_start + 1);
        chunk_start = chunk_end + 1;
        if deadline.is_expired() || result.dirty_pages.len() >= MAX_DIRTY_PAGES {
            break;
        }
    }

    result.dirty_pages.sort_unstable();
    result.dirty_pages.dedup();
    result.next_cursor = (chunk_start <= last_page).then_some(chunk_start);
    Ok(result)
}

/// Pops pages from `dirty_pages` and zeroes their leftover data until the deadline.
pub(super) async fn overwrite(
    tx: &mut Tx,
    dirty_pages: &mut Vec<u32>,
    deadline: Deadline,
) -> Result<u64, StoreError> {
    let (layout, _) = pages::read_layout(tx).await?;
    let mut cached_free_pages = None;
    let mut pages_overwritten = 0;
    while !dirty_pages.is_empty() {
        let chunk = dirty_pages.split_off(dirty_pages.len().saturating_sub(WRITE_CHUNK_SIZE));
        let analysis = analyse_pages(&layout, pages::read(tx, &chunk).await?);
        for (number, page) in analysis.cleaned_pages {
            pages::write(tx, number, page).await?;
            pages_overwritten += 1;
        }

        for tail in pages::find_dirty_overflow_tails(tx, &layout, &analysis.chains).await? {
            // Skip chains owned by a free page: its rows are deleted, so their overflow pages may
            // have been reused.
            let free_pages = match &mut cached_free_pages {
                Some(cached) => cached,
                empty => empty.insert(freelist::leaf_pages(tx, &layout).await?),
            };
            let OverflowTail { owner_page_number, page_number, used_bytes, mut contents } = tail;
            let unused_range = used_bytes..layout.usable_size;
            if free_pages.binary_search(&owner_page_number).is_err()
                && zero_ranges(&mut contents, from_ref(&unused_range))
            {
                pages::write(tx, page_number, contents).await?;
                pages_overwritten += 1;
            }
        }

        if deadline.is_expired() {
            break;
        }
    }
    Ok(pages_overwritten)
}

#[derive(Default)]
struct PageAnalysis {
    /// Pages that contained leftover data, with that data zeroed.
    cleaned_pages: Vec<Page>,
    /// Every overflow chain, paired with the B-tree page where its row starts.
    chains: Vec<(u32, OverflowChain)>,
}

fn analyse_pages(layout: &Layout, pages: Vec<Page>) -> PageAnalysis {
    let mut analysis = PageAnalysis::default();
    for (number, mut page) in pages {
        let Some(node) = BTreePage::parse(layout, number, &page) else { continue };
        analysis.chains.extend(node.overflow_chains.iter().map(|chain| (number, *chain)));
        if zero_ranges(&mut page, &node.unused_ranges) {
            analysis.cleaned_pages.push((number, page));
        }
    }
    analysis
}
