//! A lenient deserialiser for [`Node`] trees that tracks the path to each error.
//!
//! Enum variants are case-insensitive (`get` matches `GET`), a single value is accepted as a
//! one-element list, and `"3"` is accepted as a number. Structs must be objects, however: derived
//! implementations would otherwise also accept a list of fields in declaration order.

use super::fault::{Fault, one_of, sort};
use super::node::{Node, Step};
use serde::de::value::StrDeserializer;
use serde::de::{
    DeserializeSeed, Deserializer, EnumAccess, Error, IntoDeserializer, MapAccess, SeqAccess,
    Unexpected, VariantAccess, Visitor,
};
use serde::forward_to_deserialize_any;
use std::slice::from_ref;

/// Strings to try for a [`Node::Placeholder`], in order, until one deserialises successfully.
const SAMPLES: [&str; 5] =
    ["", "a", "1s", "2000-01-01T00:00:00Z", "00000000-0000-0000-0000-000000000000"];

/// The enum variant that can be abbreviated to a bare number.
const COUNT: &str = "count";

/// Returns `true` if there is another placeholder string to try after `index`.
pub(super) fn has_next(sample: usize) -> bool {
    sample + 1 < SAMPLES.len()
}

#[derive(Clone, Copy)]
pub(super) struct Reader<'de> {
    pub(super) node: &'de Node,
    /// Whether the input is a query string, in which all values are strings.
    pub(super) is_text: bool,
}

impl<'de> Reader<'de> {
    fn other(self, node: &'de Node) -> Self {
        Self { node, ..self }
    }

    fn found(self) -> Unexpected<'de> {
        match self.node {
            Node::Null => Unexpected::Unit,
            Node::Bool(value) => Unexpected::Bool(*value),
            Node::Number(value) if value.is_f64() => Unexpected::Float(0.0),
            Node::Number(_) => Unexpected::Signed(0),
            Node::Text(value) => Unexpected::Str(value),
            Node::List(_) => Unexpected::Seq,
            Node::Object(_) => Unexpected::Map,
            Node::Hole(_) => Unexpected::Other("nothing"),
        }
    }

    /// Deserialises an integer, also accepting forms such as `3.0` and `"3"`.
    fn whole<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        let text = match self.node {
            Node::Hole(_) => return visitor.visit_u64(1),
            Node::Number(number) if number.is_f64() => number.to_string(),
            Node::Text(text) if self.is_text || text.trim().parse::<f64>().is_ok() => {
                text.trim().to_owned()
            }
            _ => return self.deserialize_any(visitor),
        };
        match text.strip_suffix(".0").unwrap_or(&text).parse::<i64>() {
            Ok(number) => visitor.visit_i64(number),
            Err(_) => Err(Fault::new("must be a whole number")),
        }
    }
}

macro_rules! whole_numbers {
    ($($method:ident)*) => {
        $(fn $method<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
            self.whole(visitor)
        })*
    };
}

impl<'de> Deserializer<'de> for Reader<'de> {
    type Error = Fault;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match self.node {
            Node::Null => visitor.visit_unit(),
            Node::Bool(value) => visitor.visit_bool(*value),
            Node::Number(value) => match (value.as_u64(), value.as_i64()) {
                (Some(value), _) => visitor.visit_u64(value),
                (None, Some(value)) => visitor.visit_i64(value),
                (None, None) => visitor.visit_f64(value.as_f64().unwrap_or(f64::NAN)),
            },
            Node::Text(value) => visitor.visit_borrowed_str(value),
            Node::List(items) => visitor.visit_seq(Items { of: self, items, next: 0 }),
            Node::Object(fields) => visitor.visit_map(Fields { of: self, fields, next: 0 }),
            Node::Hole(sample) => visitor.visit_borrowed_str(SAMPLES.get(*sample).unwrap_or(&"")),
        }
    }

    whole_numbers! {
        deserialize_u8 deserialize_u16 deserialize_u32 deserialize_u64
        deserialize_i8 deserialize_i16 deserialize_i32 deserialize_i64
    }

    fn deserialize_bool<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match self.node {
            Node::Hole(_) => visitor.visit_bool(false),
            Node::Text(text) => match text.trim().to_ascii_lowercase().as_str() {
                "true" | "1" => visitor.visit_bool(true),
                "false" | "0" => visitor.visit_bool(false),
                _ => Err(Fault::new("must be true or false")),
            },
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match self.node {
            Node::Null | Node::Hole(_) => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_seq<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match self.node {
            Node::Hole(_) => visitor.visit_seq(Items { of: self, items: &[], next: 0 }),
            Node::Text(_) | Node::Number(_) => {
                visitor.visit_seq(Items { of: self, items: from_ref(self.node), next: 0 })
            }
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_map<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Fault> {
        match self.node {
            Node::Hole(_) => visitor.visit_map(Fields { of: self, fields: &[], next: 0 }),
            _ => self.deserialize_any(visitor),
        }
    }

    fn deserialize_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        _: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Fault> {
        match self.node {
            Node::Object(_) | Node::Hole(_) => self.deserialize_map(visitor),
            _ => Err(Fault::invalid_type(self.found(), &"an object")),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _: &'static str,
        visitor: V,
    ) -> Result<V::Value, Fault> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        _: &'static str,
        known: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Fault> {
        let (word, value) = match self.node {
            Node::Text(word) => (word.as_str(), None),
            // A quorum of `2` is short for `{"count": 2}`.
            Node::Number(_) if known.contains(&COUNT) => (COUNT, Some(self)),
            Node::Hole(_) => (known.first().copied().unwrap_or(""), Some(self)),
            Node::Object(fields) => match fields.as_slice() {
                [(word, value)] => (word.as_str(), Some(self.other(value))),
                _ => {
                    return Err(Fault::new(format!(
                        "must have exactly one field, {}",
                        one_of(known)
                    )));
                }
            },
            _ => {
                let found = sort(self.found());
                return Err(Fault::new(format!("must be {}, not {found}", one_of(known))));
            }
        };

        let plain = |word: &str| word.trim().replace(['-', ' '], "_").to_ascii_lowercase();
        let word = known.iter().find(|known| plain(known) == plain(word)).copied();
        let word = word.ok_or_else(|| Fault::new(format!("must be {}", one_of(known))))?;
        visitor.visit_enum(Choice { word, value })
    }

    forward_to_deserialize_any! {
        i128 u128 f32 f64 char str string bytes byte_buf unit unit_struct tuple tuple_struct
        identifier ignored_any
    }
}

struct Items<'de> {
    of: Reader<'de>,
    items: &'de [Node],
    next: usize,
}

impl<'de> SeqAccess<'de> for Items<'de> {
    type Error = Fault;

    fn next_element_seed<T: DeserializeSeed<'de>>(
        &mut self,
        seed: T,
    ) -> Result<Option<T::Value>, Fault> {
        let index = self.next;
        let Some(item) = self.items.get(index) else { return Ok(None) };
        self.next += 1;
        let read = seed.deserialize(self.of.other(item));
        read.map(Some).map_err(|fault| fault.within(Step::Item(index)))
    }
}

struct Fields<'de> {
    of: Reader<'de>,
    fields: &'de [(String, Node)],
    next: usize,
}

impl<'de> MapAccess<'de> for Fields<'de> {
    type Error = Fault;

    fn next_key_seed<K: DeserializeSeed<'de>>(
        &mut self,
        seed: K,
    ) -> Result<Option<K::Value>, Fault> {
        let Some((name, _)) = self.fields.get(self.next) else { return Ok(None) };
        let name: StrDeserializer<'de, Fault> = name.as_str().into_deserializer();
        seed.deserialize(name).map(Some)
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, Fault> {
        let Some((name, value)) = self.fields.get(self.next) else {
            return Err(Fault::new("must have a value"));
        };
        self.next += 1;
        let read = seed.deserialize(self.of.other(value));
        read.map_err(|fault| fault.within(Step::Field(name.clone())))
    }
}

/// An enum variant's name and optional payload.
struct Choice<'de> {
    word: &'static str,
    value: Option<Reader<'de>>,
}

impl<'de> EnumAccess<'de> for Choice<'de> {
    type Error = Fault;
    type Variant = Self;

    fn variant_seed<V: DeserializeSeed<'de>>(self, seed: V) -> Result<(V::Value, Self), Fault> {
        let word: StrDeserializer<'de, Fault> = self.word.into_deserializer();
        Ok((seed.deserialize(word)?, self))
    }
}

impl<'de> VariantAccess<'de> for Choice<'de> {
    type Error = Fault;

    fn unit_variant(self) -> Result<(), Fault> {
        match self.value {
            Some(Reader { node: Node::Null | Node::Hole(_), .. }) | None => Ok(()),
            Some(_) => Err(Fault::new("must be null").within(Step::Field(self.word.to_owned()))),
        }
    }

    fn newtype_variant_seed<T: DeserializeSeed<'de>>(self, seed: T) -> Result<T::Value, Fault> {
        let word = self.word;
        let Some(value) = self.value else {
            return Err(Fault::new(format!("must give `{word}` a value: {{\"{word}\": …}}")));
        };
        seed.deserialize(value).map_err(|fault| fault.within(Step::Field(word.to_owned())))
    }

    fn tuple_variant<V: Visitor<'de>>(self, _: usize, _: V) -> Result<V::Value, Fault> {
        Err(Fault::new("must be valid"))
    }

    fn struct_variant<V: Visitor<'de>>(
        self,
        _: &'static [&'static str],
        _: V,
    ) -> Result<V::Value, Fault> {
        Err(Fault::new("must be valid"))
    }
}
