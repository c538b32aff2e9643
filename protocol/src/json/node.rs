//! A JSON tree that preserves field order and can be repaired in place.

use serde::de::{Deserialize, Deserializer, MapAccess, SeqAccess, Visitor};
use serde_json::Number;
use std::fmt;

#[derive(Debug, Clone, PartialEq)]
pub(super) enum Node {
    Null,
    Bool(bool),
    Number(Number),
    Text(String),
    List(Vec<Self>),
    /// An object's fields in source order, including duplicates.
    Object(Vec<(String, Self)>),
    /// Stands in for an invalid value and deserialises as any type. The index selects the entry of
    /// `PLACEHOLDER_STRINGS` to use where a string is expected.
    Placeholder(usize),
}

/// One segment of the path to a value.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum PathSegment {
    Field(String),
    Index(usize),
}

impl Node {
    /// Returns the value at `path`.
    pub(super) fn get_mut(&mut self, path: &[PathSegment]) -> Option<&mut Self> {
        path.iter().try_fold(self, |node, segment| match (node, segment) {
            (Self::Object(fields), PathSegment::Field(name)) => {
                fields.iter_mut().find(|(field, _)| field == name).map(|(_, value)| value)
            }
            (Self::List(items), PathSegment::Index(index)) => items.get_mut(*index),
            _ => None,
        })
    }

    /// Removes the field at `path` if it is null, because null is treated as absent. Returns `true`
    /// if it was removed.
    pub(super) fn remove_if_null(&mut self, path: &[PathSegment]) -> bool {
        let Some((PathSegment::Field(name), parent_path)) = path.split_last() else { return false };
        let is_null = matches!(self.get_mut(path), Some(Self::Null));
        is_null && self.get_mut(parent_path).is_some_and(|object| object.take(name).is_some())
    }

    /// Removes the last field with this name from an object.
    pub(super) fn take(&mut self, name: &str) -> Option<Self> {
        let Self::Object(fields) = self else { return None };
        let index = fields.iter().rposition(|(field, _)| field == name)?;
        Some(fields.remove(index).1)
    }
}

impl<'de> Deserialize<'de> for Node {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(NodeVisitor)
    }
}

struct NodeVisitor;

impl<'de> Visitor<'de> for NodeVisitor {
    type Value = Node;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("JSON")
    }

    fn visit_unit<E>(self) -> Result<Node, E> {
        Ok(Node::Null)
    }

    fn visit_bool<E>(self, value: bool) -> Result<Node, E> {
        Ok(Node::Bool(value))
    }

    fn visit_u64<E>(self, value: u64) -> Result<Node, E> {
        Ok(Node::Number(value.into()))
    }

    fn visit_i64<E>(self, value: i64) -> Result<Node, E> {
        Ok(Node::Number(value.into()))
    }

    fn visit_f64<E>(self, value: f64) -> Result<Node, E> {
        Ok(Number::from_f64(value).map_or(Node::Null, Node::Number))
    }

    fn visit_str<E>(self, value: &str) -> Result<Node, E> {
        Ok(Node::Text(value.to_owned()))
    }

    fn visit_string<E>(self, value: String) -> Result<Node, E> {
        Ok(Node::Text(value))
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<Node, A::Error> {
        let mut list = Vec::new();
        while let Some(item) = items.next_element()? {
            list.push(item);
        }
        Ok(Node::List(list))
    }

    fn visit_map<A: MapAccess<'de>>(self, mut fields: A) -> Result<Node, A::Error> {
        let mut object = Vec::new();
        while let Some(field) = fields.next_entry()? {
            object.push(field);
        }
        Ok(Node::Object(object))
    }
}
