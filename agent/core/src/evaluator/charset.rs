//! Detects a body's charset and transcodes the body to UTF-8.
//!
//! The precedence is the same as in browsers: a byte order mark, then `Content-Type`, then a
//! declaration in the document (`<meta charset>` or `<?xml encoding>`). Bodies that are UTF-8,
//! binary or have no known charset pass through unchanged.

use encoding_rs::{Decoder, Encoding, UTF_8, UTF_16BE, UTF_16LE};
use std::borrow::Cow;

/// Number of leading bytes to scan for a charset declaration, as in the HTML standard's prescan.
const PRESCAN_BYTES: usize = 1_024;
/// Substrings of a `Content-Type` that indicate a text format.
const TEXT_CONTENT_TYPES: [&str; 6] = ["text/", "json", "xml", "html", "javascript", "yaml"];
const CHARSET: &str = "charset";
const ENCODING: &str = "encoding";

/// Converts a body to UTF-8, chunk by chunk.
#[derive(Debug)]
pub(super) enum CharsetDecoder {
    Utf8,
    /// Buffering input to detect the charset. `is_markup` is set for HTML and XML, which can
    /// declare their own charset.
    Sniffing {
        buffer: Vec<u8>,
        is_markup: bool,
    },
    Transcoding(Box<Decoder>),
}

impl CharsetDecoder {
    /// Creates a decoder for the given `Content-Type`.
    pub(super) fn from_content_type(content_type: Option<&str>) -> Self {
        let media_type = content_type.unwrap_or("text/").to_ascii_lowercase();
        if !TEXT_CONTENT_TYPES.iter().any(|marker| media_type.contains(marker)) {
            return Self::Utf8;
        }
        match attribute_value(&media_type, CHARSET).and_then(Encoding::for_label) {
            Some(encoding) if encoding == UTF_8 => Self::Utf8,
            Some(encoding) => Self::Transcoding(Box::new(encoding.new_decoder())),
            None => {
                let is_markup = media_type.contains("html") || media_type.contains("xml");
                Self::Sniffing { buffer: Vec::new(), is_markup }
            }
        }
    }

    /// Processes the next chunk and returns any text that is ready.
    pub(super) fn push<'c>(&mut self, chunk: &'c [u8]) -> Cow<'c, [u8]> {
        match self {
            Self::Utf8 => chunk.into(),
            Self::Transcoding(decoder) => decode(decoder, chunk, false).into(),
            Self::Sniffing { buffer, is_markup } => {
                let bytes_needed = if *is_markup { PRESCAN_BYTES } else { 2 };
                if buffer.len() + chunk.len() < bytes_needed {
                    buffer.extend_from_slice(chunk);
                    return Cow::default();
                }
                if buffer.is_empty() {
                    *self = Self::sniff(chunk, *is_markup);
                    return self.push(chunk);
                }
                buffer.extend_from_slice(chunk);
                self.finish().into()
            }
        }
    }

    /// Returns any buffered text at the end of the body.
    pub(super) fn finish(&mut self) -> Vec<u8> {
        match self {
            Self::Utf8 => Vec::new(),
            Self::Transcoding(decoder) => decode(decoder, &[], true),
            Self::Sniffing { buffer, is_markup } => {
                let buffered = std::mem::take(buffer);
                *self = Self::sniff(&buffered, *is_markup);
                self.push(&buffered).into_owned()
            }
        }
    }

    /// Detects the charset from the first bytes of the body.
    fn sniff(prefix: &[u8], is_markup: bool) -> Self {
        let encoding = match prefix {
            [0xfe, 0xff, ..] => Some(UTF_16BE),
            [0xff, 0xfe, ..] => Some(UTF_16LE),
            [0xef, 0xbb, 0xbf, ..] => None,
            _ if is_markup => declared_encoding(&prefix[..prefix.len().min(PRESCAN_BYTES)]),
            _ => None,
        };
        match encoding.filter(|encoding| *encoding != UTF_8) {
            Some(encoding) => Self::Transcoding(Box::new(encoding.new_decoder())),
            None => Self::Utf8,
        }
    }
}

fn decode(decoder: &mut Decoder, chunk: &[u8], is_last: bool) -> Vec<u8> {
    // `None` means that the text would be larger than the address space.
    let capacity = decoder.max_utf8_buffer_length(chunk.len()).unwrap_or_default();
    let mut text = String::with_capacity(capacity);
    let (_, _, _) = decoder.decode_to_string(chunk, &mut text, is_last);
    text.into_bytes()
}

/// Returns the charset declared in an HTML or XML document.
///
/// If the document declares UTF-16, returns UTF-8. The declaration was readable as ASCII, so the
/// document can't really be UTF-16.
fn declared_encoding(prefix: &[u8]) -> Option<&'static Encoding> {
    let text = String::from_utf8_lossy(prefix).to_ascii_lowercase();
    let from_meta_tag = || {
        text.split("<meta").skip(1).find_map(|tag| attribute_value(tag.split('>').next()?, CHARSET))
    };
    let from_xml_declaration =
        || attribute_value(text.trim_start().strip_prefix("<?xml")?.split('>').next()?, ENCODING);
    let encoding = Encoding::for_label(from_xml_declaration().or_else(from_meta_tag)?)?;
    Some(if encoding == UTF_16BE || encoding == UTF_16LE { UTF_8 } else { encoding })
}

/// Finds `name=value` in `text`, and returns the value without any quotes.
fn attribute_value<'t>(text: &'t str, name: &str) -> Option<&'t [u8]> {
    text.split(name).skip(1).find_map(|rest| {
        let value = rest.trim_start().strip_prefix('=')?.trim_start();
        let value = match value.strip_prefix(['"', '\'']) {
            Some(quoted) => quoted.split(['"', '\'']).next(),
            None => value.split([';', ' ', '"', '\'', '/', ',']).next(),
        };
        value.map(str::as_bytes).filter(|value| !value.is_empty())
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn decode_in_chunks(content_type: Option<&str>, body: &[u8], chunk_size: usize) -> String {
        let mut charset = CharsetDecoder::from_content_type(content_type);
        let mut text: Vec<u8> =
            body.chunks(chunk_size).flat_map(|chunk| charset.push(chunk).into_owned()).collect();
        text.extend(charset.finish());
        String::from_utf8_lossy(&text).into_owned()
    }

    #[test]
    fn body_is_decoded_with_declared_charset() {
        let page = |head: &str| [head.as_bytes(), b"St\xf6rung"].concat();
        let utf16: Vec<u8> = "\u{feff}Störung".encode_utf16().flat_map(u16::to_le_bytes).collect();
        for (content_type, body) in [
            (Some("text/html; charset=ISO-8859-1"), page("")),
            (Some("text/html;Charset=\"latin1\""), page("")),
            (Some("application/json; charset = 'windows-1252'"), page("")),
            (Some("text/html"), page("<html><META CHARSET=iso-8859-15>")),
            (Some("text/html; charset=no-such"), page("<meta charset='latin1'/>")),
            (None, utf16.clone()),
            (Some("text/plain"), utf16.clone()),
            (Some("text/plain; charset=utf-16le"), utf16),
            (Some("application/xhtml+xml"), page("<?xml version='1.0' encoding=\"latin1\"?>")),
            (
                Some("text/html"),
                page("<meta http-equiv=Content-Type content=\"text/html; charset=latin1\">"),
            ),
            (Some("text/plain; charset=utf-8"), "Störung".into()),
            (Some("text/html"), ["<p>Störung".as_bytes(), &[b' '; 2_000]].concat()),
            (Some("text/html"), "\u{feff}<meta charset=latin1>Störung".into()),
        ] {
            for chunk in [1, 7, 5_000] {
                let text = decode_in_chunks(content_type, &body, chunk);
                assert!(text.contains("Störung"), "{content_type:?}, {chunk}: {text}");
            }
        }
        assert_eq!(
            decode_in_chunks(Some("text/html; charset=gbk"), b"\xd5\xfd\xb3\xa3", 1),
            "正常"
        );
    }

    #[test]
    fn binary_body_passes_through_unchanged() {
        let bytes = [0xff, 0xfe, 1, 2, 0xff];
        for content_type in ["image/png", "application/dns-message", "application/octet-stream"] {
            let mut charset = CharsetDecoder::from_content_type(Some(content_type));
            assert_eq!(charset.push(&bytes), &bytes[..], "{content_type}");
        }
    }
}
