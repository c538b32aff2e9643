//! A lenient deserialiser for third-party and hand-written configuration, which also reports unused
//! keys.
//!
//! | Field type | Also accepts |
//! |---|---|
//! | Any | null, `""`, `[]` and `{}`, all treated as absent |
//! | String | Numbers and booleans |
//! | Number | Numeric strings |
//! | `bool` | 0, 1 and YAML 1.1 booleans such as `yes` |
//! | List | A single value |
//! | Enum | Variant names in any case |
//!
//! Errors include the key but never the value, which may be a secret.
//!
//! Target structs should use `#[serde(default)]`. Avoid `#[serde(flatten)]`, which prevents unused
//! keys from being detected.

use serde::de::value::{MapDeserializer, SeqDeserializer};
use serde::de::{DeserializeOwned, Deserializer, Error as _, IntoDeserializer, Visitor};
use serde_json::{Error, Value};
use std::cell::RefCell;

/// Returns `true` if an unused key and its value have no effect on the check, and so need not be
/// reported.
pub(super) type IgnoreKeyFn = fn(&str, &Value) -> bool;

/// A field of the source that the importer's struct didn't consume.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) struct UnreadField {
    /// The path from the deserialised value, such as `alerts[0].type`.
    pub(super) path: String,
}

impl UnreadField {
    /// Returns `true` if this is the field at `path`, or is nested in that field.
    pub(super) fn is_under(&self, path: &str) -> bool {
        self.path
            .strip_prefix(path)
            .is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
    }
}

impl std::fmt::Display for UnreadField {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(formatter, "the `{}` option", self.path)
    }
}

/// Deserialises `value`. Also returns each unused key that `is_ignorable` doesn't
/// accept.
pub(super) fn deserialize<T: DeserializeOwned>(
    value: &Value,
    is_ignorable: IgnoreKeyFn,
) -> Result<(T, Vec<UnreadField>), String> {
    let diagnostics = RefCell::default();
    let result = T::deserialize(LenientDeserializer {
        value,
        path: String::new(),
        is_ignorable,
        diagnostics: &diagnostics,
    });
    let Diagnostics { current_path, unused_keys } = diagnostics.into_inner();
    match result {
        Ok(parsed) => Ok((parsed, unused_keys)),
        Err(error) if current_path.is_empty() => Err(format!("the entry {error}")),
        Err(error) => Err(format!("`{current_path}` {error}")),
    }
}

/// Deserialises a simple value without reporting unused keys. Returns `None` on error.
pub(super) fn from_value<T: DeserializeOwned>(value: &Value) -> Option<T> {
    deserialize(value, |_, _| true).ok().map(|(parsed, _)| parsed)
}

/// Returns `true` for null and for empty strings, arrays and objects, which are all treated as
/// absent.
pub(super) fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(text) => text.is_empty(),
        Value::Array(items) => items.is_empty(),
        Value::Object(fields) => fields.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

#[derive(Default)]
struct Diagnostics {
    /// The path of the most recently visited value, used in error messages.
    current_path: String,
    unused_keys: Vec<UnreadField>,
}

struct LenientDeserializer<'a> {
    value: &'a Value,
    path: String,
    is_ignorable: IgnoreKeyFn,
    diagnostics: &'a RefCell<Diagnostics>,
}

impl<'a> LenientDeserializer<'a> {
    fn field(&self, key: &str, value: &'a Value) -> Self {
        let separator = if self.path.is_empty() { "" } else { "." };
        Self { value, path: format!("{}{separator}{key}", self.path), ..*self }
    }

    fn fields(&self) -> Result<impl Iterator<Item = (&'a str, Self)>, Error> {
        let fields = self.value.as_object();
        if fields.is_none() && !is_empty(self.value) {
            return Err(Error::custom("must be an object"));
        }
        let fields = fields.into_iter().flatten();
        Ok(fields.map(|(key, value)| (key.as_str(), self.field(key, value))))
    }

    fn coerce_string(&self) -> Option<String> {
        match self.value {
            Value::Null => Some(String::new()),
            Value::String(text) => Some(text.clone()),
            Value::Bool(_) | Value::Number(_) => Some(self.value.to_string()),
            Value::Array(_) | Value::Object(_) => None,
        }
    }

    fn coerce_number(&self) -> Option<f64> {
        self.coerce_string()?.trim().parse().ok().filter(|number: &f64| number.is_finite())
    }

    fn coerce_integer(&self, max: u32) -> Result<u32, Error> {
        let rule = format!("must be a whole number between 0 and {max}");
        let number = self.coerce_number().ok_or_else(|| Error::custom(&rule))?;
        let is_valid = number.fract() == 0.0 && (0.0..=max.into()).contains(&number);
        is_valid
            .then_some(number as u32)
            .ok_or_else(|| Error::custom(format!("{rule}, not {number}")))
    }
}

impl IntoDeserializer<'_, Error> for LenientDeserializer<'_> {
    type Deserializer = Self;

    /// Records the current path. Serde calls this just before reading a value, so any error that
    /// follows refers to this path.
    fn into_deserializer(self) -> Self {
        self.diagnostics.borrow_mut().current_path.clone_from(&self.path);
        self
    }
}

impl<'de> Deserializer<'de> for LenientDeserializer<'_> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        self.value.clone().deserialize_any(visitor)
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        if is_empty(self.value) { visitor.visit_none() } else { visitor.visit_some(self) }
    }

    fn deserialize_string<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_string(self.coerce_string().ok_or_else(|| Error::custom("must be a string"))?)
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self.coerce_string().unwrap_or_default().trim().to_lowercase().as_str() {
            "true" | "yes" | "on" | "y" | "1" | "1.0" => visitor.visit_bool(true),
            "false" | "no" | "off" | "n" | "0" | "0.0" => visitor.visit_bool(false),
            _ => Err(Error::custom("must be true or false")),
        }
    }

    fn deserialize_u8<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_u32(self.coerce_integer(u8::MAX.into())?)
    }

    fn deserialize_u32<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_u32(self.coerce_integer(u32::MAX)?)
    }

    fn deserialize_f64<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_f64(self.coerce_number().ok_or_else(|| Error::custom("must be a number"))?)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let text = self.coerce_string().unwrap_or_default();
        let variant = variants.iter().find(|variant| variant.eq_ignore_ascii_case(text.trim()));
        let error = || Error::custom(format!("must be one of {}", variants.join(", ")));
        visitor.visit_enum(variant.copied().ok_or_else(error)?.into_deserializer())
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        let items = self.value.as_array().map_or(std::slice::from_ref(self.value), Vec::as_slice);
        let items = items.iter().enumerate().filter(|(_, value)| !value.is_null());
        let item_deserializer =
            |(index, value)| Self { value, path: format!("{}[{index}]", self.path), ..self };
        visitor.visit_seq(SeqDeserializer::new(items.map(item_deserializer)))
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        visitor.visit_map(MapDeserializer::new(self.fields()?))
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        keys: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        let non_empty_fields = self.fields()?.filter(|(_, field)| !is_empty(field.value));
        let (known_fields, unknown_fields): (Vec<_>, Vec<_>) =
            non_empty_fields.partition(|(key, _)| keys.contains(key));
        for (key, field) in unknown_fields {
            if !(self.is_ignorable)(key, field.value) {
                self.diagnostics.borrow_mut().unused_keys.push(UnreadField { path: field.path });
            }
        }
        visitor.visit_map(MapDeserializer::new(known_fields.into_iter()))
    }

    serde::forward_to_deserialize_any! {
        i8 i16 i32 i64 u16 u64 f32 char str bytes byte_buf unit unit_struct newtype_struct tuple
        tuple_struct identifier ignored_any
    }
}
