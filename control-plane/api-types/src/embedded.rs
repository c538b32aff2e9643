//! A wrapper for response fields that clients read as untyped JSON.

use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;

/// A value that the control plane serialises as a `T`, but that clients deserialise as untyped
/// JSON.
///
/// Types such as `Policy` reject unknown fields, because they are also used in requests. A client
/// that parsed them would fail on responses from a newer control plane.
#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub enum Embedded<T> {
    Typed(T),
    Json(Value),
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
