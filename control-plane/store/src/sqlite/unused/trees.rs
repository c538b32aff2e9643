//! Zeroes leftover data in B-tree pages and in each row's last overflow page.

use super::pages::{self, End, Page};
use super::{Found, Limit, free};
use crate::{StoreError, Tx};
use hyperverge_control_core::sqlite_file::{OverflowChain, Layout, BTreePage, zero_ranges};
use std::slice::from_ref;

/// Number of pages read between deadline checks.
const READ_CHUNK: u32 = 256;
/// Number of pages overwritten between deadline checks.
const WRITE_CHUNK: usize = 32;
/// A scan stops after finding this many dirty pages, so that overwriting them doesn't greatly
/// exceed the time budget.
const MAX_WORK: usize = 1_024;

/// Scans for leftover data, starting at page number `cursor`.
pub(super) async fn look(tx: &mut Tx, place: u32, limit: Limit) -> Result<Found, StoreError> {
    let (layout, last) = pages::layout(tx).await?;
    let mut found = Found::default();
    let mut from = place.max(1);
    while from <= last {
        let to = last.min(from + READ_CHUNK - 1);
        let numbers: Vec<u32> = (from..=to).collect();
        let judged = judge(&layout, pages::read(tx, &numbers).await?);
        found.work.extend(judged.dirty.iter().map(|(number, _)| number));
        found.work.extend(pages::ends(tx, &layout, &judged.chains).await?.iter().map(|e| e.owner));
        found.pages += u64::from(to - from + 1);
        from = to + 1;
        if limit.is_over() || found.work.len() >= MAX_WORK {
            break;
        }
    }

    found.work.sort_unstable();
    found.work.dedup();
    found.next = (from <= last).then_some(from);
    Ok(found)
}

/// Pops pages from `dirty_pages` and zeroes their leftover data until the deadline.
pub(super) async fn overwrite(
    tx: &mut Tx,
    work: &mut Vec<u32>,
    limit: Limit,
) -> Result<u64, StoreError> {
    let (layout, _) = pages::layout(tx).await?;
    let mut free = None;
    let mut overwritten = 0;
    while !work.is_empty() {
        let chunk = work.split_off(work.len().saturating_sub(WRITE_CHUNK));
        let judged = judge(&layout, pages::read(tx, &chunk).await?);
        for (number, page) in judged.dirty {
            pages::write(tx, number, page).await?;
            overwritten += 1;
        }

        for end in pages::ends(tx, &layout, &judged.chains).await? {
            // Skip chains owned by a free page: its rows are deleted, so their overflow pages may
            // have been reused.
            let free = match &mut free {
                Some(free) => free,
                none => none.insert(free::leaves(tx, &layout).await?),
            };
            let End { owner, number, used, mut page } = end;
            let unused = used..layout.usable_size;
            if free.binary_search(&owner).is_err() && zero_ranges(&mut page, from_ref(&unused)) {
                pages::write(tx, number, page).await?;
                overwritten += 1;
            }
        }

        if limit.is_over() {
            break;
        }
    }
    Ok(overwritten)
}

#[derive(Default)]
struct Judged {
    /// Pages that contained leftover data, with that data zeroed.
    dirty: Vec<Page>,
    /// Every overflow chain, paired with the B-tree page where its row starts.
    chains: Vec<(u32, OverflowChain)>,
}

fn judge(layout: &Layout, pages: Vec<Page>) -> Judged {
    let mut judged = Judged::default();
    for (number, mut page) in pages {
        let Some(node) = BTreePage::parse(layout, number, &page) else { continue };
        judged.chains.extend(node.overflow_chains.iter().map(|chain| (number, *chain)));
        if zero_ranges(&mut page, &node.unused) {
            judged.dirty.push((number, page));
        }
    }
    judged
}
