//! Reads text files that users write. Windows PowerShell saves redirected output as UTF-16, and
//! several editors add a byte order mark to UTF-8.

use encoding_rs::UTF_8;
use std::borrow::Cow;
use std::io::{Error, ErrorKind, Read, Result};
use std::path::Path;

const ADVICE: &str = "save it again as UTF-8 (in Excel, as \"CSV UTF-8\")";
const NO_BREAK_SPACES: [char; 3] = ['\u{a0}', '\u{2007}', '\u{202f}'];
const QUOTES: [&str; 4] = ["\"\"\"", "'''", "\"", "'"];

/// Decodes UTF-8, or the encoding that a byte order mark specifies. Other encodings are rejected,
/// because a wrong guess would silently change a password or an assertion.
pub fn decode(bytes: &[u8]) -> Result<String> {
    let (text, encoding, is_malformed) = UTF_8.decode(bytes);
    let error = |message: String| Err(Error::new(ErrorKind::InvalidData, message));
    if text.contains('\0') {
        return error(format!(
            "contains NUL characters, as UTF-32 and UTF-16 without a byte order mark do; {ADVICE}"
        ));
    }
    if is_malformed {
        let valid_text = text.split(char::REPLACEMENT_CHARACTER).next().unwrap_or_default();
        let line = valid_text.split('\n').count();
        let name = encoding.name();
        return error(format!(
            "line {line} is not valid {name}, and encodings such as Windows-1252 (ANSI) are not supported; {ADVICE}"
        ));
    }

    // Each of several concatenated files starts with its own byte order mark.
    Ok(text.replace("\n\u{feff}", "\n"))
}

/// Like [`decode`], but replaces malformed characters. Use it only for text that may be truncated or
/// partly unreadable, and that is searched rather than stored.
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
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

/// Cleans a pasted value that isn't free text, such as a time or a number, of no-break spaces and
/// surrounding whitespace.
pub fn normalise_value(text: &str) -> String {
    text.replace(NO_BREAK_SPACES, " ").trim().to_owned()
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
    fn byte_order_mark_selects_the_encoding() {
        let marked = "\u{feff}a: ü🙂\r\n";
        for bytes in [
            "a: ü🙂\r\n".as_bytes().to_vec(),
            marked.as_bytes().to_vec(),
            marked.encode_utf16().flat_map(u16::to_le_bytes).collect(),
            marked.encode_utf16().flat_map(u16::to_be_bytes).collect(),
        ] {
            assert_eq!(decode(&bytes).unwrap(), "a: ü🙂\r\n");
            assert_eq!(decode(&bytes.repeat(2)).unwrap(), "a: ü🙂\r\n".repeat(2));
        }
    }

    #[test]
    fn no_break_spaces_are_preserved_only_in_strings() {
        let text = "a_=_\"b\\\"~c\"_# it's\nd_=_['e~\\',_'',_\"\"\"\n\"~\"\"\"\"]_\n";
        let expected = text.replace('_', " ").replace('~', "\u{a0}");
        assert_eq!(normalise_unquoted_spaces(&text.replace(['_', '~'], "\u{a0}")), expected);
    }

    #[test]
    fn other_encodings_and_truncated_text_are_rejected_by_name() {
        for (bytes, expected) in [
            (b"a: b\nc: \xfc".as_slice(), "line 2 is not valid UTF-8"),
            (b"\xff\xfea", "line 1 is not valid UTF-16LE"),
            (b"a\0b\0", "UTF-16 without a byte order mark"),
            (b"\xff\xfe\0\0a\0\0\0", "UTF-32"),
        ] {
            let message = decode(bytes).unwrap_err().to_string();
            assert!(message.contains(expected), "{message}");
        }
    }
}
