//! Estimates the memory needed to process a JSON document, before parsing it.
//!
//! Input length is a poor estimate: once parsed, `{"":{"":…}}` uses over 100 times as much memory
//! as its source text.

use crate::limits::{BYTES_PER_JSON_VALUE, JSON_TEXT_COPIES, MAX_JSON_KEY_BYTES, MAX_JSON_VALUES};
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use std::fmt;

/// A special key whose string value `serde_json` parses as nested JSON, which could bypass the
/// value limit.
const RAW_VALUE_KEY: &str = "$serde_json::private::RawValue";

/// Estimates the peak memory, in bytes, needed to process `json`. Returns an error message if the
/// document exceeds a limit.
pub(super) fn estimate_memory(json: &[u8]) -> Result<usize, String> {
    let mut counter = ValueCounter::default();
    // Ignore syntax errors here. The real parser stops at the same position and reports them.
    (&mut counter).deserialize(&mut serde_json::Deserializer::from_slice(json)).ok();

    if counter.values > MAX_JSON_VALUES {
        return Err(format!("must contain at most {MAX_JSON_VALUES} JSON values"));
    }
    if counter.max_key_len > MAX_JSON_KEY_BYTES {
        return Err(format!("must not contain field names longer than {MAX_JSON_KEY_BYTES} bytes"));
    }
    Ok(counter.values * BYTES_PER_JSON_VALUE + json.len() * JSON_TEXT_COPIES)
}

/// A visitor that counts JSON values, stopping as soon as the limit is exceeded.
#[derive(Default)]
struct ValueCounter {
    values: usize,
    max_key_len: usize,
}

impl<'de> DeserializeSeed<'de> for &mut ValueCounter {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        self.values += 1;
        if self.values > MAX_JSON_VALUES {
            return Err(D::Error::custom("too many values"));
        }
        deserializer.deserialize_any(self)
    }
}

macro_rules! plain_values {
    ($($method:ident($($value:ty)?))*) => {
        $(fn $method<E>(self $(, _: $value)?) -> Result<(), E> {
            Ok(())
        })*
    };
}

impl<'de> Visitor<'de> for &mut ValueCounter {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    plain_values! {
        visit_unit() visit_bool(bool) visit_u64(u64) visit_i64(i64) visit_f64(f64) visit_str(&str)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(&mut *self)?.is_some() {}
        Ok(())
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<(), A::Error> {
        while let Some(name) = fields.next_key::<String>()? {
            if name == RAW_VALUE_KEY {
                self.values += MAX_JSON_VALUES;
            }
            self.max_key_len = self.max_key_len.max(name.len());
            fields.next_value_seed(&mut *self)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn json_value_count_limit_cannot_be_bypassed() {
        let array_of = |count| format!("[{}]", vec!["0"; count].join(","));
        assert!(estimate_memory(array_of(MAX_JSON_VALUES - 1).as_bytes()).is_ok());
        let oversized_array = array_of(MAX_JSON_VALUES);
        assert!(
            estimate_memory(format!("\"{oversized_array}\"").as_bytes()).is_ok(),
            "text is one value"
        );
        for json in [
            format!("{{\"a\": {oversized_array}, broken"),
            format!("{{\"{RAW_VALUE_KEY}\": \"{oversized_array}\"}}"),
            oversized_array,
        ] {
            assert!(estimate_memory(json.as_bytes()).is_err(), "{json:.40}");
        }
    }
}
