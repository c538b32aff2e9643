//! Decoders for SQLite's big-endian and variable-length integers.

pub(super) fn read_u16(page: &[u8], offset: usize) -> Option<usize> {
    let bytes = page.get(offset..offset.checked_add(2)?)?;
    Some(usize::from(u16::from_be_bytes(bytes.try_into().ok()?)))
}

pub(super) fn read_u32(page: &[u8], offset: usize) -> Option<u32> {
    let bytes = page.get(offset..offset.checked_add(4)?)?;
    Some(u32::from_be_bytes(bytes.try_into().ok()?))
}

/// Reads a varint, returning its value and the offset of the next byte. All eight bits of the ninth
/// byte are data.
pub(super) fn read_varint(page: &[u8], offset: usize) -> Option<(u64, usize)> {
    let mut value = 0;
    for (index, byte) in page.get(offset..)?.iter().take(9).enumerate() {
        if index == 8 {
            return Some((value << 8 | u64::from(*byte), offset + 9));
        }
        value = value << 7 | u64::from(byte & 0x7f);
        if byte & 0x80 == 0 {
            return Some((value, offset + index + 1));
        }
    }
    None
}
