//! Reads text files that users write. Windows PowerShell saves redirected output as UTF-16, and
//! several editors add a byte order mark to UTF-8.

use std::io::{Error, ErrorKind, Read, Result};
use std::path::Path;

const NO_BREAK_SPACES: [char; 3] = ['\u{a0}', '\u{2007}', '\u{202f}'];
const QUOTES: [&str; 4] = ["\"\"\"", "'''", "\"", "'"];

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

/// Cleans a pasted value that isn't free text, such as a time or a number, of any byte order mark,
/// no-break spaces and surrounding whitespace.
pub fn normalise_value(text: &str) -> String {
    text.trim_start_matches('\u{feff}').replace(NO_BREAK_SPACES, " ").trim().to_owned()
}

/// Replaces the no-break spaces outside the strings of a TOML file or an expression. They come from
/// text that was copied from a web page.
pub fn normalise_unquoted_spaces(text: &str) -> String {
    let mut output = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(start) = rest.find(['"', '\'', '#']) {
        let end = start + string_or_comment_len(&rest[start..]);
        output.extend([&rest[..start].replace(NO_BREAK_SPACES, " "), &rest[start..end]]);
        rest = &rest[end..];
    }
    output + &rest.replace(NO_BREAK_SPACES, " ")
}

fn string_or_comment_len(text: &str) -> usize {
    let Some(quote) = QUOTES.into_iter().find(|quote| text.starts_with(quote)) else {
        return text.find('\n').unwrap_or(text.len());
    };
    let mut chars = text.char_indices().skip(quote.len());
    while let Some((index, c)) = chars.next() {
        if text[index..].starts_with(quote) {
            // A multi-line string may end with more than three quotes.
            return text.len() - text[index..].trim_start_matches(c).len();
        }
        if c == '\\' && quote.starts_with('"') {
            chars.next();
        }
    }
    text.len()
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
    fn no_break_spaces_are_preserved_only_in_strings() {
        let text = "a_=_\"b\\\"~c\"_# it's\nd_=_['e~\\',_'',_\"\"\"\n\"~\"\"\"\"]_\n";
        let expected = text.replace('_', " ").replace('~', "\u{a0}");
        assert_eq!(normalise_unquoted_spaces(&text.replace(['_', '~'], "\u{a0}")), expected);
    }

    #[test]
    fn other_encodings_and_truncated_text_are_rejected() {
        for bytes in [b"a: \xfc".as_slice(), b"\xff\xfea", b"\xff\xfe\0\0a\0\0\0"] {
            assert!(decode(bytes).is_err(), "{bytes:?}");
        }
    }
}
