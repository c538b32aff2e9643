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
const TEXTS: [&str; 6] = ["text/", "json", "xml", "html", "javascript", "yaml"];
const CHARSET: &str = "charset";
const ENCODING: &str = "encoding";

/// Converts a body to UTF-8, chunk by chunk.
#[derive(Debug)]
pub(super) enum Charset {
    Utf8,
    /// Buffering input to detect the charset. `is_markup` is set for HTML and XML, which can
    /// declare their own charset.
    Begun {
        held: Vec<u8>,
        pages: bool,
    },
    Other(Box<Decoder>),
}

impl Charset {
    /// Creates a decoder for the given `Content-Type`.
    pub(super) fn declared(content_type: Option<&str>) -> Self {
        let told = content_type.unwrap_or("text/").to_ascii_lowercase();
        if !TEXTS.iter().any(|word| told.contains(word)) {
            return Self::Utf8;
        }
        match label(&told, CHARSET).and_then(Encoding::for_label) {
            Some(encoding) if encoding == UTF_8 => Self::Utf8,
            Some(encoding) => Self::Other(Box::new(encoding.new_decoder())),
            None => {
                let pages = told.contains("html") || told.contains("xml");
                Self::Begun { held: Vec::new(), pages }
            }
        }
    }

    /// Processes the next chunk and returns any text that is ready.
    pub(super) fn take<'c>(&mut self, chunk: &'c [u8]) -> Cow<'c, [u8]> {
        match self {
            Self::Utf8 => chunk.into(),
            Self::Other(decoder) => decode(decoder, chunk, false).into(),
            Self::Begun { held, pages } => {
                let needed = if *pages { PRESCAN_BYTES } else { 2 };
                if held.len() + chunk.len() < needed {
                    held.extend_from_slice(chunk);
                    return Cow::default();
                }
                if held.is_empty() {
                    *self = Self::found(chunk, *pages);
                    return self.take(chunk);
                }
                held.extend_from_slice(chunk);
                self.end().into()
            }
        }
    }

    /// Returns any buffered text at the end of the body.
    pub(super) fn end(&mut self) -> Vec<u8> {
        match self {
            Self::Utf8 => Vec::new(),
            Self::Other(decoder) => decode(decoder, &[], true),
            Self::Begun { held, pages } => {
                let held = std::mem::take(held);
                *self = Self::found(&held, *pages);
                self.take(&held).into_owned()
            }
        }
    }

    /// Detects the charset from the first bytes of the body.
    fn found(begin: &[u8], pages: bool) -> Self {
        let encoding = match begin {
            [0xfe, 0xff, ..] => Some(UTF_16BE),
            [0xff, 0xfe, ..] => Some(UTF_16LE),
            [0xef, 0xbb, 0xbf, ..] => None,
            _ if pages => of_page(&begin[..begin.len().min(PRESCAN_BYTES)]),
            _ => None,
        };
        match encoding.filter(|encoding| *encoding != UTF_8) {
            Some(encoding) => Self::Other(Box::new(encoding.new_decoder())),
            None => Self::Utf8,
        }
    }
}

fn decode(decoder: &mut Decoder, chunk: &[u8], last: bool) -> Vec<u8> {
    // `None` means that the text would be larger than the address space.
    let room = decoder.max_utf8_buffer_length(chunk.len()).unwrap_or_default();
    let mut text = String::with_capacity(room);
    let (_, _, _) = decoder.decode_to_string(chunk, &mut text, last);
    text.into_bytes()
}

/// Returns the charset declared in an HTML or XML document. A UTF-16 declaration is treated as
/// UTF-8, because it was readable as ASCII.
fn of_page(begin: &[u8]) -> Option<&'static Encoding> {
    let text = String::from_utf8_lossy(begin).to_ascii_lowercase();
    let of_meta =
        || text.split("<meta").skip(1).find_map(|tag| label(tag.split('>').next()?, CHARSET));
    let of_xml = || label(text.trim_start().strip_prefix("<?xml")?.split('>').next()?, ENCODING);
    let encoding = Encoding::for_label(of_xml().or_else(of_meta)?)?;
    Some(if encoding == UTF_16BE || encoding == UTF_16LE { UTF_8 } else { encoding })
}

/// Finds `name=value` in `text`, and returns the value without any quotes.
fn label<'t>(text: &'t str, name: &str) -> Option<&'t [u8]> {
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

    fn read(content_type: Option<&str>, body: &[u8], chunk: usize) -> String {
        let mut charset = Charset::declared(content_type);
        let mut text: Vec<u8> =
            body.chunks(chunk).flat_map(|chunk| charset.take(chunk).into_owned()).collect();
        text.extend(charset.end());
        String::from_utf8_lossy(&text).into_owned()
    }

    #[test]
    fn a_body_is_read_as_it_says() {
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
                let text = read(content_type, &body, chunk);
                assert!(text.contains("Störung"), "{content_type:?}, {chunk}: {text}");
            }
        }
        assert_eq!(read(Some("text/html; charset=gbk"), b"\xd5\xfd\xb3\xa3", 1), "正常");
    }

    #[test]
    fn what_is_no_text_is_taken_as_it_comes() {
        let bytes = [0xff, 0xfe, 1, 2, 0xff];
        for content_type in ["image/png", "application/dns-message", "application/octet-stream"] {
            let mut charset = Charset::declared(Some(content_type));
            assert_eq!(charset.take(&bytes), &bytes[..], "{content_type}");
        }
    }
}
