//! A lenient deserialiser for [`Node`] trees that tracks the path to each error.
//!
//! Enum variants are case-insensitive (`get` matches `GET`), a single value is accepted as a
//! one-element list, and `"3"` is accepted as a number. Structs must be objects, however: derived
//! implementations would otherwise also accept a list of fields in declaration order.

use super::error::{DeserializeError, describe_unexpected, format_alternatives};
use super::node::{Node, PathSegment};
use serde::de::value::StrDeserializer;
use serde::de::{
    DeserializeSeed, Deserializer, EnumAccess, Error, IntoDeserializer, MapAccess, SeqAccess,
    Unexpected, VariantAccess, Visitor,
};
use serde::forward_to_deserialize_any;
use std::slice::from_ref;

/// Strings to try for a [`Node::Placeholder`], in order, until one deserialises successfully.
const PLACEHOLDER_STRINGS: [&str; 5] =
    ["", "a", "1s", "2000-01-01T00:00:00Z", "00000000-0000-0000-0000-000000000000"];

/// The enum variant that can be abbreviated to a bare number.
const COUNT_VARIANT: &str = "count";

/// Returns `true` if there is another placeholder string to try after `index`.
pub(super) fn has_next_placeholder(index: usize) -> bool {
    index + 1 < PLACEHOLDER_STRINGS.len()
}

#[derive(Clone, Copy)]
pub(super) struct NodeDeserializer<'de> {
    pub(super) node: &'de Node,
    /// Whether the input is a query string, in which all values are strings.
    pub(super) is_query_string: bool,
}

impl<'de> NodeDeserializer<'de> {
    fn with_node(self, node: &'de Node) -> Self {
        Self { node, ..self }
    }

    fn unexpected(self) -> Unexpected<'de> {
        match self.node {
            Node::Null => Unexpected::Unit,
            Node::Bool(value) => Unexpected::Bool(*value),
            Node::Number(value) if value.is_f64() => Unexpected::Float(0.0),
            Node::Number(_) => Unexpected::Signed(0),
            Node::Text(value) => Unexpected::Str(value),
            Node::List(_) => Unexpected::Seq,
            Node::Object(_) => Unexpected::Map,
            Node::Placeholder(_) => Unexpected::Other("nothing"),
        }
    }

    /// Deserialises an integer, also accepting forms such as `3.0` and `"3"`.
    fn deserialize_integer<V: Visitor<'de>>(
        self,
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        let text = match self.node {
            Node::Placeholder(_) => return visitor.visit_u64(1),
            Node::Number(number) if number.is_f64() => number.to_string(),
            Node::Text(text) if self.is_query_string || text.trim().parse::<f64>().is_ok() => {
                text.trim().to_owned()
            }
            _ => return self.deserialize_any(visitor),
        };
        match text.strip_suffix(".0").unwrap_or(&text).parse::<i64>() {
            Ok(number) => visitor.visit_i64(number),
            Err(_) if text.parse().is_ok_and(|number: f64| number.abs() >= 1e18) => {
                Err(DeserializeError::new("must have at most 18 digits"))
            }
            Err(_) => Err(DeserializeError::new("must be a whole number")),
        }
    }
}

macro_rules! forward_integer_methods {
    ($($method:ident)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
            self.deserialize_integer(visitor)
        })*
    };
}

impl<'de> Deserializer<'de> for NodeDeserializer<'de> {
    type Error = DeserializeError;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        match self.node {
            Node::Null => visitor.visit_unit(),
            Node::Bool(value) => visitor.visit_bool(*value),
            Node::Number(value) => match (value.as_u64(), value.as_i64()) {
                (Some(value), _) => visitor.visit_u64(value),
                (None, Some(value)) => visitor.visit_i64(value),
                (None, None) => visitor.visit_f64(value.as_f64().unwrap_or(f64::NAN)),
            },
            Node::Text(value) => visitor.visit_borrowed_str(value),
            Node::List(items) => {
                visitor.visit_seq(ListAccess { parent: self, items, next_index: 0 })
            }
            Node::Object(fields) => {
                visitor.visit_map(ObjectAccess { parent: self, fields, next_index: 0 })
            }
            Node::Placeholder(placeholder_index) => visitor
                .visit_borrowed_str(PLACEHOLDER_STRINGS.get(*placeholder_index).unwrap_or(&"")),
        }
    }

    forward_integer_methods! {
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        match self.node {
            Node::Placeholder(_) => visitor.visit_bool(false),
            Node::Text(text) => match text.trim().to_ascii_lowercase().as_str() {
                "true" | "1" => visitor.visit_bool(true),
                "false" | "0" => visitor.visit_bool(false),
                _ => Err(DeserializeError::new("must be true or false")),
            },
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        match self.node {
            Node::Null | Node::Placeholder(_) => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        match self.node {
            Node::Placeholder(_) => {
                visitor.visit_seq(ListAccess { parent: self, items: &[], next_index: 0 })
            }
            Node::Text(_) | Node::Number(_) => visitor.visit_seq(ListAccess {
                parent: self,
                items: from_ref(self.node),
                next_index: 0,
            }),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, DeserializeError> {
        match self.node {
            Node::Placeholder(_) => {
                visitor.visit_map(ObjectAccess { parent: self, fields: &[], next_index: 0 })
            }
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        match self.node {
            Node::Object(_) | Node::Placeholder(_) => self.deserialize_map(visitor),
            _ => Err(DeserializeError::invalid_type(self.unexpected(), &"an object")),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, DeserializeError> {
        let (name, value) = match self.node {
            Node::Text(name) => (name.as_str(), None),
            // A quorum of `2` is short for `{"count": 2}`.
            Node::Number(_) if variants.contains(&COUNT_VARIANT) => (COUNT_VARIANT, Some(self)),
            Node::Placeholder(_) => (variants.first().copied().unwrap_or(""), Some(self)),
            Node::Object(fields) => match fields.as_slice() {
                [(name, value)] => (name.as_str(), Some(self.with_node(value))),
                _ => {
                    return Err(DeserializeError::new(format!(
                        "must have exactly one field, {}",
                        format_alternatives(variants)
                    )));
                }
            },
            _ => {
                let found_type = describe_unexpected(self.unexpected());
                return Err(DeserializeError::new(format!(
                    "must be {}, not {found_type}",
                    format_alternatives(variants)
                )));
            }
        };

        let normalise = |text: &str| text.trim().replace(['-', ' '], "_").to_ascii_lowercase();
        let variant =
            variants.iter().find(|candidate| normalise(candidate) == normalise(name)).copied();
        let variant = variant.ok_or_else(|| {
            DeserializeError::new(format!("must be {}", format_alternatives(variants)))
        })?;
        visitor.visit_enum(VariantDeserializer { variant, value })
    }

    forward_to_deserialize_any! {
        i128 u128 f32 f64 char str string bytes byte_buf unit unit_struct tuple tuple_struct
        identifier ignored_any
    }
}

struct ListAccess<'de> {
    parent: NodeDeserializer<'de>,
    items: &'de [Node],
    next_index: usize,
}

impl<'de> SeqAccess<'de> for ListAccess<'de> {
    type Error = DeserializeError;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, DeserializeError> {
        let index = self.next_index;
        let Some(item) = self.items.get(index) else { return Ok(None) };
        self.next_index += 1;
        let result = seed.deserialize(self.parent.with_node(item));
        result.map(Some).map_err(|error| error.prepend_segment(PathSegment::Index(index)))
    }
}

struct ObjectAccess<'de> {
    parent: NodeDeserializer<'de>,
    fields: &'de [(String, Node)],
    next_index: usize,
}

impl<'de> MapAccess<'de> for ObjectAccess<'de> {
    type Error = DeserializeError;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, DeserializeError> {
        let Some((name, _)) = self.fields.get(self.next_index) else { return Ok(None) };
        let name: StrDeserializer<'de, DeserializeError> = name.as_str().into_deserializer();
        seed.deserialize(name).map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(
        &mut self,
        seed: V,
    ) -> Result<V::Value, DeserializeError> {
        let Some((name, value)) = self.fields.get(self.next_index) else {
            return Err(DeserializeError::new("must have a value"));
        };
        self.next_index += 1;
        let result = seed.deserialize(self.parent.with_node(value));
        result.map_err(|error| error.prepend_segment(PathSegment::Field(name.clone())))
    }
}

/// An enum variant's name and optional payload.
struct VariantDeserializer<'de> {
    variant: &'static str,
    value: Option<NodeDeserializer<'de>>,
}

impl<'de> EnumAccess<'de> for VariantDeserializer<'de> {
    type Error = DeserializeError;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(
        self,
        seed: V,
    ) -> Result<(V::Value, Self), DeserializeError> {
        let variant: StrDeserializer<'de, DeserializeError> = self.variant.into_deserializer();
        Ok((seed.deserialize(variant)?, self))
    }
}

impl<'de> VariantAccess<'de> for VariantDeserializer<'de> {
    type Error = DeserializeError;

    fn unit_variant(self) -> Result<(), DeserializeError> {
        match self.value {
            Some(NodeDeserializer { node: Node::Null | Node::Placeholder(_), .. }) | None => Ok(()),
            Some(_) => Err(DeserializeError::new("must be null")
                .prepend_segment(PathSegment::Field(self.variant.to_owned()))),
        }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(
        self,
        seed: T,
    ) -> Result<T::Value, DeserializeError> {
        let variant = self.variant;
        let Some(value) = self.value else {
            return Err(DeserializeError::new(format!(
                "must specify a value for `{variant}`: {{\"{variant}\": …}}"
            )));
        };
        seed.deserialize(value)
            .map_err(|error| error.prepend_segment(PathSegment::Field(variant.to_owned())))
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, _: V) -> Result<V::Value, DeserializeError> {
        Err(DeserializeError::new("must be valid"))
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        _: &'static [&'static str],
        _: V,
    ) -> Result<V::Value, DeserializeError> {
        Err(DeserializeError::new("must be valid"))
    }
}
