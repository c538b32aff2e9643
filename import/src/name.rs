//! Makes names of monitors from other text.

/// The longest name, in characters. It leaves room for a number.
pub const NAME_CHARS: usize = 58;
/// The characters of a hash, with the hyphen before it.
const HASH_CHARS: usize = 7;

/// Converts a name to the form that the control plane accepts.
pub fn slug(text: &str) -> String {
    let lower = any_ascii::any_ascii(text).to_lowercase();
    let words = lower.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let name: String = words.collect::<Vec<_>>().join("-").chars().take(NAME_CHARS).collect();
    let name = name.trim_matches('-');
    if name.is_empty() { "monitor".to_owned() } else { name.to_owned() }
}

/// Ends a slug with a hash of `identity`. A long slug is cut.
pub fn hashed(slug: &str, identity: &str) -> String {
    format!("{}-{:06x}", cut(slug, NAME_CHARS - HASH_CHARS), hash(identity))
}

pub fn cut(slug: &str, chars: usize) -> &str {
    slug.get(..chars).unwrap_or(slug).trim_end_matches('-')
}

/// 24 bits of FNV-1a, which is the same in every release.
fn hash(text: &str) -> u32 {
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    text.bytes().fold(0x811c_9dc5, step) & 0x00ff_ffff
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_are_spelt_in_latin_letters() {
        assert_eq!(slug("Käse-Shop (EU)"), "kase-shop-eu");
        assert_eq!(slug("магазин"), "magazin");
        assert_eq!(slug("🧀"), "cheese");
        assert_eq!(slug("…"), "monitor");
    }
}
