//! Bounded JSON parsing for `response.json()`.
//!
//! Parsed JSON can use sixteen times as much memory as its source (`[0,0,…]`), so values are
//! counted before parsing. `serde_json` limits nesting to 128 levels.

use super::error::Error;
use encoding_rs::Encoding;

pub(super) fn parse(body: &[u8], max_values: usize) -> Result<serde_json::Value, Error> {
    // .NET servers send a byte order mark, which parsers may ignore (RFC 8259, section 8.1).
    let body = &body[Encoding::for_bom(body).map_or(0, |(_, len)| len)..];
    // Skip counting values if the body is too short to contain more than `max_values`.
    if body.len() >= max_values && estimate_value_count(body) > max_values {
        return Err(Error::JsonTooLarge(max_values));
    }

    serde_json::from_slice(body).or_else(|error| {
        // Retry without lone surrogates. They are valid JSON (RFC 8259, section 8.2), and many
        // servers produce them by truncating a string in the middle of an emoji.
        let repaired_body =
            replace_lone_surrogates(body).ok_or_else(|| Error::NotJson(error.to_string()))?;
        serde_json::from_slice(&repaired_body).map_err(|error| Error::NotJson(error.to_string()))
    })
}

/// Replaces each lone surrogate escape with U+FFFD. Returns `None` if there are none.
fn replace_lone_surrogates(text: &[u8]) -> Option<Vec<u8>> {
    const ESCAPE_BYTES: usize = 6;
    let code_unit_at = |offset: usize| {
        let escape = text.get(offset..offset + ESCAPE_BYTES)?.strip_prefix(b"\\u")?;
        u16::from_str_radix(std::str::from_utf8(escape).ok()?, 16).ok()
    };

    let mut repaired: Option<Vec<u8>> = None;
    let mut offset = 0;
    while offset < text.len() {
        offset += match (code_unit_at(offset), code_unit_at(offset + ESCAPE_BYTES)) {
            (Some(0xd800..=0xdbff), Some(0xdc00..=0xdfff)) => 2 * ESCAPE_BYTES,
            (Some(0xd800..=0xdfff), _) => {
                let repaired = repaired.get_or_insert_with(|| text.to_vec());
                repaired[offset..offset + ESCAPE_BYTES].copy_from_slice(b"\\ufffd");
                ESCAPE_BYTES
            }
            _ if text[offset] == b'\\' => 2,
            _ => 1,
        };
    }
    repaired
}

/// Returns an upper bound on the number of JSON values, given that every value except the first
/// follows one of `,:[{`.
fn estimate_value_count(text: &[u8]) -> usize {
    let mut count = 1;
    let mut in_string = false;
    let mut escaped = false;
    for byte in text {
        match (byte, in_string) {
            _ if escaped => escaped = false,
            (b'\\', true) => escaped = true,
            (b'"', _) => in_string = !in_string,
            (b',' | b':' | b'[' | b'{', false) => count += 1,
            _ => {}
        }
    }
    count
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::limits::MAX_JSON_VALUES;

    #[test]
    fn json_parser_tolerates_encoding_quirks_and_enforces_limits() {
        let parse_body = |body: &[u8]| parse(body, MAX_JSON_VALUES);
        assert_eq!(parse_body(br#"{"a": [1, "x,[{"]}"#), Ok(serde_json::json!({"a": [1, "x,[{"]})));
        assert_eq!(parse_body(b"\xef\xbb\xbf{}"), Ok(serde_json::json!({})));
        assert!(matches!(parse_body(b"\xef\xbb\xbf\xef\xbb\xbf{}"), Err(Error::NotJson(_))));

        let lone_surrogates =
            br#"{"a": "\ud83d", "b": "\uDE00x", "c": "\ud83d\ude00", "d": "\\ud83d"}"#;
        let expected = serde_json::json!({"a": "\u{fffd}", "b": "\u{fffd}x", "c": "\u{1f600}", "d": "\\ud83d"});
        assert_eq!(parse_body(lone_surrogates), Ok(expected));
        assert!(matches!(parse_body(br#"{"a": "\ud83d"#), Err(Error::NotJson(_))));

        assert!(matches!(parse_body(b"<html>"), Err(Error::NotJson(_))));
        assert!(matches!(parse_body(b""), Err(Error::NotJson(_))));
        assert!(matches!(parse_body(&[b'['; 90_000]), Err(Error::NotJson(_))));
        assert_eq!(parse_body(&[b'['; 1_000_000]), Err(Error::JsonTooLarge(MAX_JSON_VALUES)));

        let too_many_values = format!("[{}0]", "0,".repeat(MAX_JSON_VALUES));
        assert_eq!(
            parse_body(too_many_values.as_bytes()),
            Err(Error::JsonTooLarge(MAX_JSON_VALUES))
        );
        let long_string = format!("[\"{}\"]", ",".repeat(MAX_JSON_VALUES));
        assert!(parse_body(long_string.as_bytes()).is_ok());
    }
}
