//! Makes names of monitors from other text.

use std::collections::BTreeMap;

/// The longest name, in characters. It leaves room for a number.
pub const NAME_CHARS: usize = 58;
/// The longest prefix, in characters.
const PREFIX_CHARS: usize = 24;
/// The characters of a hash, with the hyphen before it.
const HASH_CHARS: usize = 7;

/// The names that are taken, each with the last number that was tried after it.
#[derive(Debug, Default)]
pub struct UniqueNames(BTreeMap<String, usize>);

impl UniqueNames {
    /// Takes `name`, with a number after `gap` if it is taken already.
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

/// Converts a name to the form that the control plane accepts.
pub fn slug(text: &str) -> String {
    let lower = any_ascii::any_ascii(text).to_lowercase();
    let words = lower.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let name: String = words.collect::<Vec<_>>().join("-").chars().take(NAME_CHARS).collect();
    let name = name.trim_matches('-');
    if name.is_empty() { "monitor".to_owned() } else { name.to_owned() }
}

/// The beginning of the names of an API with this title.
pub fn prefix(title: &str) -> String {
    cut(&slug(title), PREFIX_CHARS).to_owned()
}

/// Makes each name distinct by its identity, whatever their order. A long or shared one ends with a hash.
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

/// The environment variable for a secret of an API. `API_` keeps a document from naming a variable
/// that has another purpose.
pub(crate) fn variable(prefix: &str, name: &str) -> String {
    format!("API_{prefix}_{}", words(name)).replace('-', "_").to_uppercase()
}

/// Ends a slug with a hash of `identity`. A long slug is cut.
pub fn hashed(slug: &str, identity: &str) -> String {
    format!("{}-{:06x}", cut(slug, NAME_CHARS - HASH_CHARS), hash(identity))
}

pub fn cut(slug: &str, chars: usize) -> &str {
    slug.get(..chars).unwrap_or(slug).trim_end_matches('-')
}

/// 24 bits of FNV-1a, which is the same in every release.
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
