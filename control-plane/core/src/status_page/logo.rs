//! The logo of a status page, as a `data:` URL.
//!
//! It has no address at our origin and appears only as an image, where browsers run no script of an SVG.

use base64::prelude::{BASE64_STANDARD, Engine};

/// The largest image, bytes.
pub const BYTES: usize = 64 * 1024;

/// The URL of an image. The error is the rule that it breaks.
pub fn url(image: &[u8]) -> Result<String, LogoError> {
    if image.len() > BYTES {
        return Err(LogoError::TooLarge);
    }
    let format = match image {
        [0x89, b'P', b'N', b'G', ..] => "png",
        [0xff, 0xd8, 0xff, ..] => "jpeg",
        [b'G', b'I', b'F', b'8', ..] => "gif",
        [b'R', b'I', b'F', b'F', _, _, _, _, b'W', b'E', b'B', b'P', ..] => "webp",
        _ if is_svg(&String::from_utf8_lossy(image)) => "svg+xml",
        _ => return Err(LogoError::UnsupportedFormat),
    };
    Ok(format!("data:image/{format};base64,{}", BASE64_STANDARD.encode(image)))
}

/// Reads Base64, with or without the beginning of a `data:` URL. The bytes decide the type.
pub(super) fn read(text: &str) -> Result<String, LogoError> {
    let encoded = text.split_once(";base64,").map_or(text, |(_, encoded)| encoded);
    let image = BASE64_STANDARD.decode(encoded.split_whitespace().collect::<String>());
    url(&image.map_err(|_| LogoError::NotBase64)?)
}

/// Browsers show no SVG without its namespace.
fn is_svg(text: &str) -> bool {
    text.contains("<svg") && text.contains("http://www.w3.org/2000/svg")
}

/// The reason an image can't be used as a logo.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum LogoError {
    #[error("must be at most {} KiB", BYTES / 1024)]
    TooLarge,
    #[error("must be a PNG, JPEG, GIF, WebP or SVG image")]
    UnsupportedFormat,
    #[error("must be the image itself in Base64, not its address or file name")]
    NotBase64,
}
