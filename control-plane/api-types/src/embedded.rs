//! A part of an answer that clients read as plain JSON.

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

/// The control plane writes a `T`, and a client reads JSON.
///
/// Types such as `Policy` also read requests, so they refuse unknown fields. A client that parsed
/// them would fail on the answers of a newer control plane.
#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub enum Embedded<T> {
    Typed(T),
    Json(Value),
}

/// Null, for a field that an older control plane does not send.
impl<T> Default for Embedded<T> {
    fn default() -> Self {
        Self::Json(Value::Null)
    }
}

impl<T> From<T> for Embedded<T> {
    fn from(value: T) -> Self {
        Self::Typed(value)
    }
}

impl<'de, T> Deserialize<'de> for Embedded<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Value::deserialize(deserializer).map(Self::Json)
    }
}
