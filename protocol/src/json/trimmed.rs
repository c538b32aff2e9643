//! Trims whitespace from names and addresses during deserialisation.

use serde::de::{Deserialize, Deserializer};

/// Deserialises a string or list of strings, trimming whitespace from each.
pub fn trimmed<'de, T, D>(deserializer: D) -> Result<T, D::Error>
where
    T: MapStrings + Deserialize<'de>,
    D: Deserializer<'de>,
{
    T::deserialize(deserializer).map(|strings| strings.each(|text| text.trim().to_owned()))
}

/// A string, or a container of strings, that can be transformed.
pub trait MapStrings {
    /// Applies `f` to every string.
    fn each(self, f: impl Fn(String) -> String) -> Self;
}

impl MapStrings for String {
    fn each(self, f: impl Fn(Self) -> Self) -> Self {
        f(self)
    }
}

impl MapStrings for Option<String> {
    fn each(self, f: impl Fn(String) -> String) -> Self {
        self.map(f)
    }
}

impl MapStrings for Vec<String> {
    fn each(self, f: impl Fn(String) -> String) -> Self {
        self.into_iter().map(f).collect()
    }
}

impl MapStrings for Option<Vec<String>> {
    fn each(self, f: impl Fn(String) -> String) -> Self {
        self.map(|strings| strings.each(f))
    }
}
