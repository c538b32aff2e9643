//! Derives monitor names from arbitrary text.

use std::collections::BTreeMap;

/// Maximum length of a generated name, leaving room for a numeric suffix.
pub const NAME_CHARS: usize = 58;
/// Maximum length of a name prefix, in characters.
const PREFIX_CHARS: usize = 24;
/// Length of a hash suffix, including its leading hyphen.
const HASH_CHARS: usize = 7;

/// Allocates unique names. Maps each name in use to the last numeric suffix tried for it.
#[derive(Debug, Default)]
pub struct UniqueNames(BTreeMap<String, usize>);

impl UniqueNames {
    /// Reserves and returns `name`, appending `separator` and a number if it is already in use.
    pub fn add(&mut self, name: &str, gap: char) -> String {
        let (mut unique, mut number) = (name.to_owned(), self.0.get(name).copied().unwrap_or(1));
        while self.0.contains_key(&unique) {
            number += 1;
            unique = format!("{name}{gap}{number}");
        }
        self.0.extend([(unique.clone(), 1), (name.to_owned(), number)]);
        unique
    }

    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }
}

/// Converts text to a slug that the control plane accepts as a resource name.
pub fn slug(text: &str) -> String {
    let lower = any_ascii::any_ascii(text).to_lowercase();
    let words = lower.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let name: String = words.collect::<Vec<_>>().join("-").chars().take(NAME_CHARS).collect();
    let name = name.trim_matches('-');
    if name.is_empty() { "monitor".to_owned() } else { name.to_owned() }
}

/// Derives a monitor name prefix from an API's title.
pub fn prefix(title: &str) -> String {
    cut(&slug(title), PREFIX_CHARS).to_owned()
}

/// Makes `(name, identity)` pairs unique, regardless of their order. Names that are duplicated or
/// too long get a hash of their identity as a suffix.
pub(crate) fn distinct(names: &[(String, &str)]) -> Vec<String> {
    let mut uses = BTreeMap::<&str, usize>::new();
    names.iter().for_each(|(name, _)| *uses.entry(name).or_default() += 1);
    let is_free = |name: &str| name.len() <= NAME_CHARS && uses.get(name) == Some(&1);
    names
        .iter()
        .map(|(name, of)| if is_free(name) { name.clone() } else { hashed(name, of) })
        .collect()
}

/// Converts `listOrders` and `list_orders` to `list-orders`.
pub(crate) fn words(text: &str) -> String {
    let (mut spaced, mut was_lower) = (String::new(), false);
    for c in text.chars() {
        if was_lower && c.is_uppercase() {
            spaced.push(' ');
        }
        spaced.push(c);
        was_lower = c.is_lowercase() || c.is_ascii_digit();
    }
    slug(&spaced)
}

/// Returns the environment variable name for an API secret. The `API_` prefix prevents a document
/// from referencing unrelated variables.
pub(crate) fn variable(prefix: &str, name: &str) -> String {
    format!("API_{prefix}_{}", words(name)).replace('-', "_").to_uppercase()
}

/// Appends a hash of `identity` to `slug`, truncating the slug if necessary.
pub fn hashed(slug: &str, identity: &str) -> String {
    format!("{}-{:06x}", cut(slug, NAME_CHARS - HASH_CHARS), hash(identity))
}

pub fn cut(slug: &str, chars: usize) -> &str {
    slug.get(..chars).unwrap_or(slug).trim_end_matches('-')
}

/// Returns the low 24 bits of the FNV-1a hash, which is stable across releases.
pub fn hash(text: &str) -> u32 {
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    text.bytes().fold(0x811c_9dc5, step) & 0x00ff_ffff
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn taken_name_gets_the_next_free_number() {
        let mut names = UniqueNames::default();
        let given = ["a", "a-3", "a", "a", "a-2"].map(|name| names.add(name, '-'));
        assert_eq!(given, ["a", "a-3", "a-2", "a-4", "a-2-2"]);
    }

    #[test]
    fn names_are_spelt_in_latin_letters() {
        assert_eq!(slug("Käse-Shop (EU)"), "kase-shop-eu");
        assert_eq!(slug("магазин"), "magazin");
        assert_eq!(slug("🧀"), "cheese");
        assert_eq!(slug("…"), "monitor");
    }
}
