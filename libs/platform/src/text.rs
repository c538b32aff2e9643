//! Reads text files that users write. Windows PowerShell saves redirected output as UTF-16, and
//! several editors add a byte order mark to UTF-8.

use std::io::{Error, ErrorKind, Read, Result};
use std::path::Path;

/// Decodes UTF-8 or UTF-16, and removes any byte order mark. Other encodings are rejected, because
/// a wrong guess would silently change a password or an assertion.
pub fn decode(bytes: &[u8]) -> Result<String> {
    let text = match bytes {
        [0xff, 0xfe, ..] | [1..=0x7f, 0, ..] => decode_utf16(bytes, u16::from_le_bytes),
        [0xfe, 0xff, ..] | [0, 1..=0x7f, ..] => decode_utf16(bytes, u16::from_be_bytes),
        _ => String::from_utf8(bytes.to_vec()).ok(),
    };
    let message = "must be UTF-8 or UTF-16 text; save it again as UTF-8";
    let text = text.ok_or_else(|| Error::new(ErrorKind::InvalidData, message))?;
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

fn decode_utf16(bytes: &[u8], to_unit: fn([u8; 2]) -> u16) -> Option<String> {
    let (pairs, []) = bytes.as_chunks::<2>() else { return None };
    let units: Vec<u16> = pairs.iter().copied().map(to_unit).collect();
    // UTF-32 starts with the same bytes, and would be decoded with a NUL after each character.
    String::from_utf16(&units).ok().filter(|text| !text.contains('\0'))
}

/// Reads `reader` to its end, and [decodes](decode) the text.
pub fn read(mut reader: impl Read) -> Result<String> {
    let mut bytes = Vec::new();
    reader.read_to_end(&mut bytes)?;
    decode(&bytes)
}

/// Reads and [decodes](decode) a file.
pub fn read_file(path: impl AsRef<Path>) -> Result<String> {
    decode(&std::fs::read(path)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn unicode_is_decoded_with_or_without_a_byte_order_mark() {
        for text in ["a: ü🙂\r\n", "\u{feff}a: ü🙂\r\n"] {
            for bytes in [
                text.as_bytes().to_vec(),
                text.encode_utf16().flat_map(u16::to_le_bytes).collect(),
                text.encode_utf16().flat_map(u16::to_be_bytes).collect(),
            ] {
                assert_eq!(decode(&bytes).unwrap(), "a: ü🙂\r\n");
            }
        }
    }

    #[test]
    fn other_encodings_and_truncated_text_are_rejected() {
        for bytes in [b"a: \xfc".as_slice(), b"\xff\xfea", b"\xff\xfe\0\0a\0\0\0"] {
            assert!(decode(bytes).is_err(), "{bytes:?}");
        }
    }
}
