//! Bounded JSON parsing for `response.json()`.
//!
//! Parsed JSON can use sixteen times as much memory as its source (`[0,0,…]`), so values are
//! counted before parsing. `serde_json` limits nesting to 128 levels.

use super::error::Error;

/// The UTF-8 byte order mark, which Windows and .NET prepend to text. JSON parsers may ignore it
/// (RFC 8259, section 8.1).
const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";

pub(super) fn read(body: &[u8], most_values: usize) -> Result<serde_json::Value, Error> {
    let body = body.strip_prefix(BYTE_ORDER_MARK).unwrap_or(body);
    // Skip the count if the body is too short to exceed the limit.
    if body.len() >= most_values && values(body) > most_values {
        return Err(Error::JsonTooLarge(most_values));
    }

    serde_json::from_slice(body).or_else(|error| {
        // Retry without lone surrogates. They are valid JSON (RFC 8259, section 8.2), and many
        // servers produce them by truncating a string in the middle of an emoji.
        let mended = without_halves(body).ok_or_else(|| Error::NotJson(error.to_string()))?;
        serde_json::from_slice(&mended).map_err(|error| Error::NotJson(error.to_string()))
    })
}

/// Replaces each lone surrogate escape with U+FFFD. Returns `None` if there are none.
fn without_halves(text: &[u8]) -> Option<Vec<u8>> {
    const ESCAPE_BYTES: usize = 6;
    let unit = |at: usize| {
        let escape = text.get(at..at + ESCAPE_BYTES)?.strip_prefix(b"\\u")?;
        u16::from_str_radix(std::str::from_utf8(escape).ok()?, 16).ok()
    };

    let mut mended: Option<Vec<u8>> = None;
    let mut at = 0;
    while at < text.len() {
        at += match (unit(at), unit(at + ESCAPE_BYTES)) {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => 2 * ESCAPE_BYTES,
            (Some(0xd800..=0xdfff), _) => {
                let mended = mended.get_or_insert_with(|| text.to_vec());
                mended[at..at + ESCAPE_BYTES].copy_from_slice(b"\\ufffd");
                ESCAPE_BYTES
            }
            _ if text[at] == b'\\' => 2,
            _ => 1,
        };
    }
    mended
}

/// Returns an upper bound on the number of JSON values, given that every value except the first
/// follows one of `,:[{`.
fn values(text: &[u8]) -> usize {
    let (mut count, mut quoted, mut escaped) = (1, false, false);
    for byte in text {
        match (byte, quoted) {
            _ if escaped => escaped = false,
            (b'\\', true) => escaped = true,
            (b'"', _) => quoted = !quoted,
            (b',' | b':' | b'[' | b'{', false) => count += 1,
            _ => {}
        }
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::JSON_VALUES;

    #[test]
    fn a_body_is_json_within_its_bounds_or_the_error_says_why() {
        let read = |body: &[u8]| read(body, JSON_VALUES);
        assert_eq!(read(br#"{"a": [1, "x,[{"]}"#), Ok(serde_json::json!({"a": [1, "x,[{"]})));
        assert_eq!(read(b"\xef\xbb\xbf{}"), Ok(serde_json::json!({})));
        assert!(matches!(read(b"\xef\xbb\xbf\xef\xbb\xbf{}"), Err(Error::NotJson(_))));

        let halves = br#"{"a": "\ud83d", "b": "\uDE00x", "c": "\ud83d\ude00", "d": "\\ud83d"}"#;
        let whole = serde_json::json!({"a": "\u{fffd}", "b": "\u{fffd}x", "c": "\u{1f600}", "d": "\\ud83d"});
        assert_eq!(read(halves), Ok(whole));
        assert!(matches!(read(br#"{"a": "\ud83d"#), Err(Error::NotJson(_))));

        assert!(matches!(read(b"<html>"), Err(Error::NotJson(_))));
        assert!(matches!(read(b""), Err(Error::NotJson(_))));
        assert!(matches!(read(&[b'['; 90_000]), Err(Error::NotJson(_))));
        assert_eq!(read(&[b'['; 1_000_000]), Err(Error::JsonTooLarge(JSON_VALUES)));

        let many = format!("[{}0]", "0,".repeat(JSON_VALUES));
        assert_eq!(read(many.as_bytes()), Err(Error::JsonTooLarge(JSON_VALUES)));
        let long = format!("[\"{}\"]", ",".repeat(JSON_VALUES));
        assert!(read(long.as_bytes()).is_ok());
    }
}
