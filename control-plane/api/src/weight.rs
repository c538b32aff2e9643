//! Estimates the memory needed to process a JSON document, before parsing it.
//!
//! Input length is a poor estimate: once parsed, `{"":{"":…}}` uses over 100 times as much memory
//! as its source text.

use crate::limits::{JSON_COPIES, JSON_NAME_BYTES, JSON_VALUE_MEMORY, JSON_VALUES};
use serde::de::{DeserializeSeed, Deserializer, Error, MapAccess, SeqAccess, Visitor};
use std::fmt;

/// The UTF-8 byte order mark, which some editors write at the start of a file.
pub(super) const BYTE_ORDER_MARK: &[u8] = b"\xef\xbb\xbf";
/// A special key whose string value `serde_json` parses as nested JSON, which could bypass the
/// value limit.
const EMBEDDED_JSON: &str = "$serde_json::private::RawValue";

/// Estimates the peak memory, in bytes, needed to process `json`. Returns an error message if the
/// document exceeds a limit.
pub(super) fn of(json: &[u8]) -> Result<usize, String> {
    let mut count = Count::default();
    let json = json.strip_prefix(BYTE_ORDER_MARK).unwrap_or(json);
    // Ignore syntax errors here. The real parser stops at the same position and reports them.
    (&mut count).deserialize(&mut serde_json::Deserializer::from_slice(json)).ok();

    if count.values > JSON_VALUES {
        return Err(format!("must have at most {JSON_VALUES} JSON values"));
    }
    if count.longest_name > JSON_NAME_BYTES {
        return Err(format!("must have no field name of more than {JSON_NAME_BYTES} bytes"));
    }
    Ok(count.values * JSON_VALUE_MEMORY + json.len() * JSON_COPIES)
}

/// A visitor that counts JSON values, stopping as soon as the limit is exceeded.
#[derive(Default)]
struct Count {
    values: usize,
    longest_name: usize,
}

impl<'de> DeserializeSeed<'de> for &mut Count {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        self.values += 1;
        if self.values > JSON_VALUES {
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

impl<'de> Visitor<'de> for &mut Count {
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
            if name == EMBEDDED_JSON {
                self.values += JSON_VALUES;
            }
            self.longest_name = self.longest_name.max(name.len());
            fields.next_value_seed(&mut *self)?;
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn too_many_values_are_refused_in_every_form() {
        let list = |count| format!("[{}]", vec!["0"; count].join(","));
        assert!(of(list(JSON_VALUES - 1).as_bytes()).is_ok());
        let many = list(JSON_VALUES);
        assert!(of(format!("\"{many}\"").as_bytes()).is_ok(), "text is one value");
        for json in [
            format!("\u{feff}{many}"),
            format!("{{\"a\": {many}, broken"),
            format!("{{\"{EMBEDDED_JSON}\": \"{many}\"}}"),
            many,
        ] {
            assert!(of(json.as_bytes()).is_err(), "{json:.40}");
        }
    }
}
