//! Derives monitor names from arbitrary text.

use hyperverge_control_core::secrets::{MARKER, redact_target};
use std::collections::BTreeMap;

/// Maximum length of a generated name, leaving room for a numeric suffix.
pub const MAX_NAME_LEN: usize = 58;
/// Maximum length of a name prefix, in characters.
const MAX_PREFIX_LEN: usize = 24;
/// Length of a hash suffix, including its leading hyphen.
const HASH_SUFFIX_LEN: usize = 7;

/// Allocates unique names. Maps each name in use to the last numeric suffix tried for it.
#[derive(Debug, Default)]
pub struct UniqueNames(BTreeMap<String, usize>);

impl UniqueNames {
    /// Reserves and returns `name`, appending `separator` and a number if it is already in use.
    pub fn allocate(&mut self, name: &str, separator: char) -> String {
        let mut unique_name = name.to_owned();
        let mut number = self.0.get(name).copied().unwrap_or(1);
        while self.0.contains_key(&unique_name) {
            number += 1;
            unique_name = format!("{name}{separator}{number}");
        }
        self.0.extend([(unique_name.clone(), 1), (name.to_owned(), number)]);
        unique_name
    }

    pub(crate) fn count(&self) -> usize {
        self.0.len()
    }
}

/// Converts text to a slug that the control plane accepts as a resource name.
pub fn slugify(text: &str) -> String {
    let lowercase_text = any_ascii::any_ascii(text).to_lowercase();
    let words =
        lowercase_text.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let name: String = words.collect::<Vec<_>>().join("-").chars().take(MAX_NAME_LEN).collect();
    let name = name.trim_matches('-');
    if name.is_empty() { "monitor".to_owned() } else { name.to_owned() }
}

/// Converts a host and path to a slug. Keys are left out, because names appear in alerts and
/// metrics, and a hash keeps the slugs of addresses with different keys apart.
pub fn slugify_address(address: &str) -> String {
    let redacted_address = redact_target(address);
    if redacted_address == address {
        return slugify(address);
    }
    with_hash_suffix(&slugify(&redacted_address.replace(MARKER, "")), address)
}

/// Derives a monitor name prefix from an API's title.
pub fn prefix_from_title(title: &str) -> String {
    truncate_slug(&slugify(title), MAX_PREFIX_LEN).to_owned()
}

/// Returns a unique name for each `(name, identity)` pair, regardless of input order. A name that
/// is duplicated or too long gets a hash of `identity` (such as the request path) as a suffix.
pub(crate) fn make_unique(names: &[(String, &str)]) -> Vec<String> {
    let mut counts = BTreeMap::<&str, usize>::new();
    names.iter().for_each(|(name, _)| *counts.entry(name).or_default() += 1);
    let is_usable = |name: &str| name.len() <= MAX_NAME_LEN && counts.get(name) == Some(&1);
    names
        .iter()
        .map(
            |(name, identity)| {
                if is_usable(name) { name.clone() } else { with_hash_suffix(name, identity) }
            },
        )
        .collect()
}

/// Converts `listOrders` and `list_orders` to `list-orders`.
pub(crate) fn to_kebab_case(text: &str) -> String {
    let mut spaced_text = String::new();
    let mut previous_was_lowercase = false;
    for c in text.chars() {
        if previous_was_lowercase && c.is_uppercase() {
            spaced_text.push(' ');
        }
        spaced_text.push(c);
        previous_was_lowercase = c.is_lowercase() || c.is_ascii_digit();
    }
    slugify(&spaced_text)
}

/// Returns the environment variable name for an API secret. The `API_` prefix prevents a document
/// from referencing unrelated variables.
pub(crate) fn secret_env_var(prefix: &str, name: &str) -> String {
    format!("API_{prefix}_{}", to_kebab_case(name)).replace('-', "_").to_uppercase()
}

/// Appends a hash of `identity` to `slug`, truncating the slug if necessary.
pub fn with_hash_suffix(slug: &str, identity: &str) -> String {
    format!("{}-{:06x}", truncate_slug(slug, MAX_NAME_LEN - HASH_SUFFIX_LEN), stable_hash(identity))
}

/// Returns `true` if `name` could be the result of [`with_hash_suffix`] for `slug`.
pub fn is_hashed_form(name: &str, slug: &str) -> bool {
    name.rsplit_once('-').is_some_and(|(stem, hash)| {
        stem == truncate_slug(slug, MAX_NAME_LEN - HASH_SUFFIX_LEN)
            && hash.len() + 1 == HASH_SUFFIX_LEN
            && hash.bytes().all(|byte| byte.is_ascii_hexdigit())
    })
}

pub fn truncate_slug(slug: &str, max_len: usize) -> &str {
    slug.get(..max_len).unwrap_or(slug).trim_end_matches('-')
}

/// Returns the low 24 bits of the FNV-1a hash, which is stable across releases.
pub fn stable_hash(text: &str) -> u32 {
    let step = |hash: u32, byte: u8| (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
    text.bytes().fold(0x811c_9dc5, step) & 0x00ff_ffff
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn duplicate_name_gets_next_free_suffix() {
        let mut names = UniqueNames::default();
        let allocated = ["a", "a-3", "a", "a", "a-2"].map(|name| names.allocate(name, '-'));
        assert_eq!(allocated, ["a", "a-3", "a-2", "a-4", "a-2-2"]);
    }

    #[test]
    fn address_slug_omits_keys() {
        let slug = |key| slugify_address(&format!("a.test/v3/{key}/status"));
        assert_eq!(slug("customer-subscriptions"), "a-test-v3-customer-subscriptions-status");
        assert!(is_hashed_form(&slug("9aa3d95b3bc440fa88ea"), "a-test-v3-status"));
        assert_ne!(slug("9aa3d95b3bc440fa88ea"), slug("b1b15e88fa7972254124"));
    }

    #[test]
    fn slugify_transliterates_to_ascii() {
        assert_eq!(slugify("Käse-Shop (EU)"), "kase-shop-eu");
        assert_eq!(slugify("магазин"), "magazin");
        assert_eq!(slugify("🧀"), "cheese");
        assert_eq!(slugify("…"), "monitor");
    }
}
