//! A forward-compatible wrapper for enums that a newer control plane may extend.

use serde::de::value::{Error, StrDeserializer};
use serde::de::{DeserializeOwned, Deserializer};
use serde::{Deserialize, Serialize};
use std::fmt;

/// An enum value in a response: either a variant of `T`, or a string that this version does not
/// recognise.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum OpenEnum<T> {
    Known(T),
    Other(String),
}

impl<T: DeserializeOwned> OpenEnum<T> {
    /// Parses a string, preserving it as is if it is not a known variant.
    pub fn parse(name: String) -> Self {
        T::deserialize(StrDeserializer::<Error>::new(&name)).map_or(Self::Other(name), Self::Known)
    }
}

impl<T: Copy + PartialEq> OpenEnum<T> {
    /// Returns the variant, or `None` if it is not recognised.
    pub fn known(&self) -> Option<T> {
        match self {
            Self::Known(value) => Some(*value),
            Self::Other(_) => None,
        }
    }

    /// Returns `true` if this is the known variant `value`.
    pub fn is(&self, value: T) -> bool {
        self.known() == Some(value)
    }
}

impl<T> Default for OpenEnum<T> {
    fn default() -> Self {
        Self::Other(String::new())
    }
}

impl<T> From<T> for OpenEnum<T> {
    fn from(value: T) -> Self {
        Self::Known(value)
    }
}

impl<T: Serialize> fmt::Display for OpenEnum<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.serialize(f)
    }
}

/// Compares with the serialised form, which is convenient in API tests.
impl<T: Serialize> PartialEq<&str> for OpenEnum<T> {
    fn eq(&self, other: &&str) -> bool {
        let serialised = self.to_string();
        serialised == *other
    }
}

impl<'de, T: DeserializeOwned> Deserialize<'de> for OpenEnum<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        String::deserialize(deserializer).map(Self::parse)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use hyperverge_control_core::people::Role;
    use serde_json::json;

    #[test]
    fn known_and_unknown_variants_round_trip() {
        for (text, expected_role) in [("admin", Some(Role::Admin)), ("auditor", None)] {
            let role = OpenEnum::<Role>::deserialize(json!(text)).unwrap();
            assert_eq!(role.known(), expected_role);
            assert_eq!(json!(role), text);
            assert_eq!(format!("{role:9}"), format!("{text:9}"));
        }
    }
}
