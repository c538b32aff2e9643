use super::cell::Kind;
use super::*;
use proptest::prelude::*;
use std::collections::BTreeSet;

/// Value that fills the unused bytes of test pages.
const REMAINS: u8 = 0xaa;
const MAX_FRAGMENTED: usize = 60;

fn header(page_size: usize, reserved: u8) -> Vec<u8> {
    let mut page = vec![0; page_size];
    page[..16].copy_from_slice(b"SQLite format 3\0");
    page[16..18].copy_from_slice(&u16::try_from(page_size).unwrap_or(1).to_be_bytes());
    page[20] = reserved;
    page
}

fn layout(page_size: usize, reserved: u8) -> Layout {
    Layout::read(&header(page_size, reserved), 9).unwrap()
}

fn varint(value: usize) -> Vec<u8> {
    let mut bytes = vec![(value & 0x7f) as u8];
    let mut rest = value >> 7;
    while rest > 0 {
        bytes.insert(0, 0x80 | (rest & 0x7f) as u8);
        rest >>= 7;
    }
    bytes
}

fn put(page: &mut [u8], at: usize, value: usize) {
    page[at..at + 2].copy_from_slice(&(value as u16).to_be_bytes());
}

/// A table leaf page and the offsets of the bytes in use.
struct Leaf {
    page: Vec<u8>,
    used: BTreeSet<usize>,
}

impl Leaf {
    /// Builds a page from `(payload size, gap size)` pairs, filling it from the end until no more
    /// rows fit.
    fn new(layout: &Layout, number: u32, rows: &[(usize, usize)]) -> Self {
        let mut page = vec![REMAINS; layout.page_size];
        let start = if number == 1 { 100 } else { 0 };
        let (mut content, mut pointers) = (layout.usable, start + 8);
        let (mut freeblock, mut fragmented) = (0, 0);
        let mut used: BTreeSet<usize> = (0..start + 8).chain(layout.usable..page.len()).collect();

        for (payload, hole) in rows {
            let mut cell = [varint(*payload), vec![1]].concat();
            cell.resize(cell.len() + payload, b'r');
            cell.resize(cell.len().max(4), b'r');
            let hole = if *hole < 4 && fragmented + hole > MAX_FRAGMENTED { 0 } else { *hole };
            if content < pointers + 2 + hole + cell.len() || *payload > layout.usable - 35 {
                break;
            }

            content -= hole;
            if hole < 4 {
                fragmented += hole;
            } else {
                put(&mut page, content, freeblock);
                put(&mut page, content + 2, hole);
                used.extend(content..content + 4);
                freeblock = content;
            }

            content -= cell.len();
            page[content..content + cell.len()].copy_from_slice(&cell);
            put(&mut page, pointers, content);
            used.extend((content..content + cell.len()).chain(pointers..pointers + 2));
            pointers += 2;
        }

        page[start] = Kind::TableLeaf as u8;
        put(&mut page, start + 1, freeblock);
        put(&mut page, start + 3, (pointers - start - 8) / 2);
        put(&mut page, start + 5, content);
        page[start + 7] = fragmented as u8;
        Self { page, used }
    }
}

fn layouts() -> impl Strategy<Value = Layout> {
    let sizes = prop::sample::select(vec![512, 1_024, 4_096, 32_768, 65_536]);
    (sizes, 0..=32u8).prop_map(|(size, reserved)| layout(size, reserved))
}

fn rows() -> impl Strategy<Value = Vec<(usize, usize)>> {
    prop::collection::vec((0..400usize, 0..40usize), 0..40)
}

proptest! {
    #[test]
    fn exactly_the_unused_bytes_become_zero(layout in layouts(), number in 1..3u32, rows in rows()) {
        let Leaf { page, used } = Leaf::new(&layout, number, &rows);
        let node = Node::read(&layout, number, &page).unwrap();
        let mut cleared = page.clone();
        clear(&mut cleared, &node.unused);
        for at in 0..page.len() {
            let expected = if used.contains(&at) { page[at] } else { 0 };
            prop_assert_eq!(cleared[at], expected, "at {}", at);
        }
        prop_assert_eq!(Node::read(&layout, number, &cleared).unwrap(), node.clone());
        prop_assert!(!clear(&mut cleared, &node.unused));
    }

    #[test]
    fn a_damaged_page_is_left_alone_or_reads_the_same_afterwards(
        layout in layouts(),
        rows in rows(),
        damage in prop::collection::vec((0..600usize, any::<u8>()), 1..4),
    ) {
        let mut page = Leaf::new(&layout, 2, &rows).page;
        for (at, byte) in damage {
            let at = at % page.len();
            page[at] = byte;
        }
        if let Some(node) = Node::read(&layout, 2, &page) {
            clear(&mut page, &node.unused);
            prop_assert_eq!(Node::read(&layout, 2, &page), Some(node));
        }
        Trunk::read(&layout, &page);
    }
}

#[test]
fn pages_that_are_no_nodes_are_not_read() {
    let layout = layout(512, 0);
    assert_eq!(Node::read(&layout, 2, &[0; 512]), None, "overflow page, trunk or free page");
    let leaf = Leaf::new(&layout, 2, &[(9, 9)]).page;
    assert!(Node::read(&layout, 2, &leaf).is_some());
    assert_eq!(Node::read(&layout, 2, &leaf[..511]), None);

    let mut first_page = header(512, 0);
    first_page[55] = 1;
    let layout = Layout::read(&first_page, 9).unwrap();
    assert_eq!(Node::read(&layout, 2, &leaf), None, "a page of parents");
    assert!(Node::read(&layout, 3, &leaf).is_some());
    assert_eq!(Node::read(&layout, 105, &leaf), None, "the next page of parents");
}

#[test]
fn impossible_offsets_leave_a_page_alone() {
    let layout = layout(512, 0);
    let good = Leaf::new(&layout, 2, &[(20, 0), (20, 10), (20, 2)]).page;
    assert!(Node::read(&layout, 2, &good).is_some());
    let content = usize::from(good[5]) << 8 | usize::from(good[6]);
    for (at, value, why) in [
        (1, content - 1, "a freeblock before the content"),
        (1, 510, "a freeblock at the end"),
        (3, 250, "more pointers than fit"),
        (5, 12, "content among the pointers"),
        (5, 0, "content behind the page"),
        (8, content + 1, "a cell that begins within another"),
        (8, 509, "a cell that ends behind the page"),
    ] {
        let mut page = good.clone();
        put(&mut page, at, value);
        assert_eq!(Node::read(&layout, 2, &page), None, "{why}");
    }

    let mut page = good;
    page[7] += 1;
    assert_eq!(Node::read(&layout, 2, &page), None, "other fragments than the header says");
}

#[test]
fn a_long_row_names_its_overflow_pages() {
    let layout = layout(512, 0);
    let mut page = Leaf::new(&layout, 2, &[]).page;
    // 1,200 bytes: 184 in the cell, then 508 on each of two pages.
    let cell = [varint(1_200), vec![1], vec![b'r'; 184], vec![0, 0, 0, 7]].concat();
    let start = 512 - cell.len();
    page[start..].copy_from_slice(&cell);
    put(&mut page, 3, 1);
    put(&mut page, 5, start);
    put(&mut page, 8, start);

    let node = Node::read(&layout, 2, &page).unwrap();
    assert_eq!(node.chains, [Chain { first: 7, pages: 2, last_used: 512 }]);
    assert_eq!(node.unused.first(), Some(&(10..start)));
    assert_eq!(node.unused.len(), 1);
}

#[test]
fn a_trunk_lists_free_pages() {
    let layout = layout(512, 0);
    let mut page = vec![REMAINS; 512];
    page[..16].copy_from_slice(&[0, 0, 0, 9, 0, 0, 0, 2, 0, 0, 0, 5, 0, 0, 0, 6]);
    let trunk = Trunk::read(&layout, &page).unwrap();
    assert_eq!(trunk, Trunk { leaves: vec![5, 6], unused: 16..512 });
    page[7] = 127;
    assert_eq!(Trunk::read(&layout, &page), None, "more than fit");
}

#[test]
fn a_file_that_is_not_understood_has_no_layout() {
    let page = header(4_096, 0);
    assert!(Layout::read(&page, 9).is_some());
    assert_eq!(Layout::read(&page, 1 << 25), None, "its pages cannot be told apart");
    assert_eq!(Layout::read(&page[..512], 9), None);
    assert_eq!(Layout::read(&[], 9), None);
    assert_eq!(Layout::read(&vec![0; 4_096], 9), None);
}
