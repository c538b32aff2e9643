//! Names of monitors, regions, channels and routes.

use crate::json::MapStrings;
use crate::limits::MAX_NAME_BYTES;
use serde::de::{Deserialize, Deserializer};

/// The error message for an invalid name.
pub const NAME_RULE: &str = "must be 1 to 63 letters, digits and hyphens, such as my-website";

/// Returns `true` if `text` is a slug, consisting of lower-case letters, digits and interior
/// hyphens.
pub fn is_slug(text: &str) -> bool {
    !text.is_empty()
        && text.len() <= MAX_NAME_BYTES
        && text.bytes().all(|b| b.is_ascii_lowercase() || b.is_ascii_digit() || b == b'-')
        && !text.starts_with('-')
        && !text.ends_with('-')
}

/// Converts `text` to a slug, for example `My Website` to `my-website`. If that is not possible,
/// the text is only trimmed.
pub fn to_slug(text: String) -> String {
    if is_slug(&text) {
        return text;
    }
    let lowercase_text = text.to_ascii_lowercase();
    let is_separator = |c: char| c.is_whitespace() || "-_.".contains(c);
    let words: Vec<&str> =
        lowercase_text.split(is_separator).filter(|word| !word.is_empty()).collect();
    let slug = words.join("-");
    if is_slug(&slug) { slug } else { text.trim().to_owned() }
}

/// Deserialises a name or list of names, applying [`to_slug`] to each.
pub fn slugs<'de, T, D>(deserializer: D) -> Result<T, D::Error>
where
    T: MapStrings + Deserialize<'de>,
    D: Deserializer<'de>,
{
    T::deserialize(deserializer).map(|names| names.each(to_slug))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn to_slug_normalises_names() {
        for (input, slug) in [
            ("shop", "shop"),
            ("a--b", "a--b"),
            (" My Website ", "my-website"),
            ("API - Production", "api-production"),
            ("api.example.com", "api-example-com"),
            ("SHOP_1", "shop-1"),
            ("*", "*"),
            (" caf\u{e9} ", "caf\u{e9}"),
            ("a/b", "a/b"),
            ("", ""),
            ("...", "..."),
        ] {
            assert_eq!(to_slug(input.to_owned()), slug, "{input}");
        }
    }
}
