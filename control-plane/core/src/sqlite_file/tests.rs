use super::cell::PageKind;
use super::*;
use proptest::prelude::*;
use std::collections::BTreeSet;

/// Value that fills the unused bytes of test pages.
const FILLER_BYTE: u8 = 0xaa;
const MAX_FRAGMENTED_BYTES: usize = 60;

fn header_page(page_size: usize, reserved: u8) -> Vec<u8> {
    let mut page = vec![0; page_size];
    page[..16].copy_from_slice(b"SQLite format 3\0");
    page[16..18].copy_from_slice(&u16::try_from(page_size).unwrap_or(1).to_be_bytes());
    page[20] = reserved;
    page
}

fn test_layout(page_size: usize, reserved: u8) -> Layout {
    Layout::parse(&header_page(page_size, reserved), 9).unwrap()
}

fn encode_varint(value: usize) -> Vec<u8> {
    let mut bytes = vec![(value & 0x7f) as u8];
    let mut rest = value >> 7;
    while rest > 0 {
        bytes.insert(0, 0x80 | (rest & 0x7f) as u8);
        rest >>= 7;
    }
    bytes
}

fn write_u16(page: &mut [u8], offset: usize, value: usize) {
    page[offset..offset + 2].copy_from_slice(&(value as u16).to_be_bytes());
}

/// A table leaf page and the offsets of the bytes in use.
struct LeafPage {
    page: Vec<u8>,
    used_offsets: BTreeSet<usize>,
}

impl LeafPage {
    /// Builds a page from `(payload size, gap size)` pairs, filling it from the end until no more
    /// rows fit.
    fn new(layout: &Layout, page_number: u32, rows: &[(usize, usize)]) -> Self {
        let mut page = vec![FILLER_BYTE; layout.page_size];
        let start = if page_number == 1 { 100 } else { 0 };
        let mut content_start = layout.usable_size;
        let mut pointers_end = start + 8;
        let mut freeblock = 0;
        let mut fragmented_bytes = 0;
        let mut used_offsets: BTreeSet<usize> =
            (0..start + 8).chain(layout.usable_size..page.len()).collect();

        for (payload, gap) in rows {
            let mut cell = [encode_varint(*payload), vec![1]].concat();
            cell.resize(cell.len() + payload, b'r');
            cell.resize(cell.len().max(4), b'r');
            let gap =
                if *gap < 4 && fragmented_bytes + gap > MAX_FRAGMENTED_BYTES { 0 } else { *gap };
            if content_start < pointers_end + 2 + gap + cell.len()
                || *payload > layout.usable_size - 35
            {
                break;
            }

            content_start -= gap;
            if gap < 4 {
                fragmented_bytes += gap;
            } else {
                write_u16(&mut page, content_start, freeblock);
                write_u16(&mut page, content_start + 2, gap);
                used_offsets.extend(content_start..content_start + 4);
                freeblock = content_start;
            }

            content_start -= cell.len();
            page[content_start..content_start + cell.len()].copy_from_slice(&cell);
            write_u16(&mut page, pointers_end, content_start);
            used_offsets.extend(
                (content_start..content_start + cell.len()).chain(pointers_end..pointers_end + 2),
            );
            pointers_end += 2;
        }

        page[start] = PageKind::TableLeaf as u8;
        write_u16(&mut page, start + 1, freeblock);
        write_u16(&mut page, start + 3, (pointers_end - start - 8) / 2);
        write_u16(&mut page, start + 5, content_start);
        page[start + 7] = fragmented_bytes as u8;
        Self { page, used_offsets }
    }
}

fn arb_layout() -> impl Strategy<Value = Layout> {
    let sizes = prop::sample::select(vec![512, 1_024, 4_096, 32_768, 65_536]);
    (sizes, 0..=32u8).prop_map(|(size, reserved)| test_layout(size, reserved))
}

fn arb_rows() -> impl Strategy<Value = Vec<(usize, usize)>> {
    prop::collection::vec((0..400usize, 0..40usize), 0..40)
}

proptest! {
    #[test]
    fn zeroing_clears_only_unused_bytes(layout in arb_layout(), number in 1..3u32, rows in arb_rows()) {
        let LeafPage { page, used_offsets: used } = LeafPage::new(&layout, number, &rows);
        let node = BTreePage::parse(&layout, number, &page).unwrap();
        let mut cleared = page.clone();
        zero_ranges(&mut cleared, &node.unused_ranges);
        for offset in 0..page.len() {
            let expected = if used.contains(&offset) { page[offset] } else { 0 };
            prop_assert_eq!(cleared[offset], expected, "at {}", offset);
        }
        prop_assert_eq!(BTreePage::parse(&layout, number, &cleared).unwrap(), node.clone());
        prop_assert!(!zero_ranges(&mut cleared, &node.unused_ranges));
    }

    #[test]
    fn corrupt_page_is_rejected_or_survives_zeroing(
        layout in arb_layout(),
        rows in arb_rows(),
        damage in prop::collection::vec((0..600usize, any::<u8>()), 1..4),
    ) {
        let mut page = LeafPage::new(&layout, 2, &rows).page;
        for (offset, byte) in damage {
            let offset = offset % page.len();
            page[offset] = byte;
        }
        if let Some(node) = BTreePage::parse(&layout, 2, &page) {
            zero_ranges(&mut page, &node.unused_ranges);
            prop_assert_eq!(BTreePage::parse(&layout, 2, &page), Some(node));
        }
        FreelistTrunk::parse(&layout, &page);
    }
}

#[test]
fn non_btree_pages_are_rejected() {
    let layout = test_layout(512, 0);
    assert_eq!(BTreePage::parse(&layout, 2, &[0; 512]), None, "overflow page, trunk or free page");
    let leaf = LeafPage::new(&layout, 2, &[(9, 9)]).page;
    assert!(BTreePage::parse(&layout, 2, &leaf).is_some());
    assert_eq!(BTreePage::parse(&layout, 2, &leaf[..511]), None);

    let mut first_page = header_page(512, 0);
    first_page[55] = 1;
    let layout = Layout::parse(&first_page, 9).unwrap();
    assert_eq!(BTreePage::parse(&layout, 2, &leaf), None, "a page of parents");
    assert!(BTreePage::parse(&layout, 3, &leaf).is_some());
    assert_eq!(BTreePage::parse(&layout, 105, &leaf), None, "the next page of parents");
}

#[test]
fn page_with_invalid_offsets_is_rejected() {
    let layout = test_layout(512, 0);
    let valid_page = LeafPage::new(&layout, 2, &[(20, 0), (20, 10), (20, 2)]).page;
    assert!(BTreePage::parse(&layout, 2, &valid_page).is_some());
    let content = usize::from(valid_page[5]) << 8 | usize::from(valid_page[6]);
    for (offset, value, case) in [
        (1, content - 1, "a freeblock before the content"),
        (1, 510, "a freeblock at the end"),
        (3, 250, "more pointers than fit"),
        (5, 12, "content among the pointers"),
        (5, 0, "content behind the page"),
        (8, content + 1, "a cell that begins within another"),
        (8, 509, "a cell that ends behind the page"),
    ] {
        let mut page = valid_page.clone();
        write_u16(&mut page, offset, value);
        assert_eq!(BTreePage::parse(&layout, 2, &page), None, "{case}");
    }

    let mut page = valid_page;
    page[7] += 1;
    assert_eq!(BTreePage::parse(&layout, 2, &page), None, "other fragments than the header says");
}

#[test]
fn row_larger_than_page_has_overflow_pages() {
    let layout = test_layout(512, 0);
    let mut page = LeafPage::new(&layout, 2, &[]).page;
    // 1,200 bytes: 184 in the cell, then 508 on each of two pages.
    let cell = [encode_varint(1_200), vec![1], vec![b'r'; 184], vec![0, 0, 0, 7]].concat();
    let start = 512 - cell.len();
    page[start..].copy_from_slice(&cell);
    write_u16(&mut page, 3, 1);
    write_u16(&mut page, 5, start);
    write_u16(&mut page, 8, start);

    let node = BTreePage::parse(&layout, 2, &page).unwrap();
    assert_eq!(
        node.overflow_chains,
        [OverflowChain { first_page: 7, page_count: 2, last_page_len: 512 }]
    );
    assert_eq!(node.unused_ranges.first(), Some(&(10..start)));
    assert_eq!(node.unused_ranges.len(), 1);
}

#[test]
fn freelist_trunk_lists_leaf_pages() {
    let layout = test_layout(512, 0);
    let mut page = vec![FILLER_BYTE; 512];
    page[..16].copy_from_slice(&[0, 0, 0, 9, 0, 0, 0, 2, 0, 0, 0, 5, 0, 0, 0, 6]);
    let trunk = FreelistTrunk::parse(&layout, &page).unwrap();
    assert_eq!(trunk, FreelistTrunk { leaf_pages: vec![5, 6], unused_range: 16..512 });
    page[7] = 127;
    assert_eq!(FreelistTrunk::parse(&layout, &page), None, "more than fit");
}

#[test]
fn invalid_or_oversized_sqlite_file_is_rejected() {
    let page = header_page(4_096, 0);
    assert!(Layout::parse(&page, 9).is_some());
    assert_eq!(Layout::parse(&page, 1 << 25), None, "its pages cannot be told apart");
    assert_eq!(Layout::parse(&page[..512], 9), None);
    assert_eq!(Layout::parse(&[], 9), None);
    assert_eq!(Layout::parse(&vec![0; 4_096], 9), None);
}
