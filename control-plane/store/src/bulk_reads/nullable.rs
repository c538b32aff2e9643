//! Reads nullable byte and UUID columns, which arrive as bytes from PostgreSQL and as hex strings
//! from SQLite.
//!
//! SQLite returns an empty string for `NULL`, so these columns must never store empty values.

use hyperverge_control_core::ids::Id;
use serde::Deserializer;
use serde::de::{Error, Visitor};
use std::fmt;
use uuid::Uuid;

pub(crate) fn deserialize_nullable_bytes<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Option<Vec<u8>>, D::Error> {
    let bytes = deserializer.deserialize_any(BytesVisitor)?;
    Ok((!bytes.is_empty()).then_some(bytes))
}

pub(crate) fn deserialize_nullable_id<'de, D: Deserializer<'de>, T: Id>(
    deserializer: D,
) -> Result<Option<T>, D::Error> {
    let Some(bytes) = deserialize_nullable_bytes(deserializer)? else { return Ok(None) };
    let uuid = Uuid::from_slice(&bytes).map_err(D::Error::custom)?;
    Ok(Some(T::from_uuid(uuid)))
}

struct BytesVisitor;

impl Visitor<'_> for BytesVisitor {
    type Value = Vec<u8>;

    fn expecting(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str("bytes, a hex string or null")
    }

    fn visit_unit<E: Error>(self) -> Result<Vec<u8>, E> {
        Ok(Vec::new())
    }

    fn visit_bytes<E: Error>(self, bytes: &[u8]) -> Result<Vec<u8>, E> {
        Ok(bytes.to_vec())
    }

    fn visit_str<E: Error>(self, digits: &str) -> Result<Vec<u8>, E> {
        hex::decode(digits).map_err(E::custom)
    }
}
