//! Trims whitespace from names and addresses during deserialisation.

use serde::de::{Deserialize, Deserializer};

/// Deserialises a string or list of strings, trimming whitespace from each.
pub fn trimmed<'de, T, D>(deserializer: D) -> Result<T, D::Error>
where
    T: Texts + Deserialize<'de>,
    D: Deserializer<'de>,
{
    T::deserialize(deserializer).map(|texts| texts.each(|text| text.trim().to_owned()))
}

/// A string, or a container of strings, that can be transformed.
pub trait Texts {
    /// Applies `f` to every string.
    fn each(self, change: impl Fn(String) -> String) -> Self;
}

impl Texts for String {
    fn each(self, change: impl Fn(Self) -> Self) -> Self {
        change(self)
    }
}

impl Texts for Option<String> {
    fn each(self, change: impl Fn(String) -> String) -> Self {
        self.map(change)
    }
}

impl Texts for Vec<String> {
    fn each(self, change: impl Fn(String) -> String) -> Self {
        self.into_iter().map(change).collect()
    }
}

impl Texts for Option<Vec<String>> {
    fn each(self, change: impl Fn(String) -> String) -> Self {
        self.map(|texts| texts.each(change))
    }
}
