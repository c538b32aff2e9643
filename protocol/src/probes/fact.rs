//! Facts: named result values, such as `ntp.offset`, that a monitor kind declares in its own
//! module. Includes their wire and JSON encodings.
//!
//! HTTP, TLS, DNS and ICMP have dedicated messages in [`crate::wire`]. All newer kinds use facts
//! instead.

use super::Kind;
use crate::limits::MAX_DETAIL_TEXT_BYTES;
use crate::wire;
use serde::{Serialize, Serializer};
use std::collections::BTreeMap;

/// Describes a named value, such as `ntp.offset`, that a monitor kind reports in its results.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FactInfo {
    /// The name used in assertions and on the wire, in the form `kind.field`, such as `ntp.offset`.
    pub name: &'static str,
    pub value: FactType,
    /// The description shown in the API documentation.
    pub about: &'static str,
}

/// The type of a fact's value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FactType {
    Number,
    /// A duration in microseconds. The API appends `_us` to the field name, and assertions see the
    /// value in milliseconds.
    Micros,
    Text,
}

/// The value of a fact.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(untagged)]
pub enum FactValue {
    Number(i64),
    Text(String),
}

impl FactInfo {
    /// Returns the kind and field name under which the API exposes this fact.
    fn api_path(&self) -> (&'static str, String) {
        let (kind, field) = self.name.split_once('.').unwrap_or((self.name, ""));
        let suffix = if self.value == FactType::Micros { "_us" } else { "" };
        (kind, format!("{field}{suffix}"))
    }

    /// Returns `true` if checks of `kind` report this fact.
    pub(crate) fn is_available_for(&self, kind: Kind) -> bool {
        kind.info().facts.contains(&self)
    }

    /// Decodes a value from the wire, truncating long strings. Returns `None` if it has the wrong
    /// type.
    fn decode_value(&self, encoded: &wire::Fact) -> Option<FactValue> {
        match (self.value, encoded.value.as_ref()?) {
            (FactType::Number | FactType::Micros, wire::fact::Value::Number(number)) => {
                Some(FactValue::Number(*number))
            }
            (FactType::Text, wire::fact::Value::Text(text)) => {
                Some(FactValue::Text(sanitise_detail(text)))
            }
            _ => None,
        }
    }
}

/// The kind-specific values reported by one check. Serialised as one JSON object per monitor kind.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct KindFacts(Vec<(&'static FactInfo, FactValue)>);

impl KindFacts {
    /// Adds a fact, which must not already be present.
    pub fn add(&mut self, fact: &'static FactInfo, value: FactValue) {
        self.0.push((fact, value));
    }

    /// Returns the value of `fact`, if the check reported it.
    pub fn get(&self, fact: &FactInfo) -> Option<&FactValue> {
        self.0.iter().find(|(other, _)| *other == fact).map(|(_, value)| value)
    }

    /// Returns all string values, so that the caller can redact secrets.
    pub fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        self.0.iter_mut().filter_map(|(_, value)| match value {
            FactValue::Text(text) => Some(text),
            FactValue::Number(_) => None,
        })
    }

    /// Converts to the wire format, truncating long strings.
    pub(crate) fn to_wire(&self) -> Vec<wire::Fact> {
        let encode = |(fact, value): &(&FactInfo, FactValue)| wire::Fact {
            name: fact.name.to_owned(),
            value: Some(match value {
                FactValue::Number(number) => wire::fact::Value::Number(*number),
                FactValue::Text(text) => wire::fact::Value::Text(sanitise_detail(text)),
            }),
        };
        self.0.iter().map(encode).collect()
    }

    /// Converts from the wire format, ignoring unknown facts.
    pub(crate) fn from_wire(wire_facts: &[wire::Fact]) -> Self {
        if wire_facts.is_empty() {
            return Self::default();
        }
        let known_facts = super::facts().filter_map(|fact| {
            let encoded = wire_facts.iter().find(|encoded| encoded.name == fact.name)?;
            Some((fact, fact.decode_value(encoded)?))
        });
        Self(known_facts.collect())
    }
}

impl Serialize for KindFacts {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let mut kinds: BTreeMap<&str, BTreeMap<String, &FactValue>> = BTreeMap::new();
        for (fact, value) in &self.0 {
            let (kind, field) = fact.api_path();
            kinds.entry(kind).or_default().insert(field, value);
        }
        kinds.serialize(serializer)
    }
}

/// Truncates `text` to the detail length limit at a character boundary, and strips control
/// characters.
pub(crate) fn sanitise_detail(text: &str) -> String {
    let end = text.floor_char_boundary(MAX_DETAIL_TEXT_BYTES);
    text[..end].chars().filter(|c| !c.is_control()).collect()
}

#[cfg(feature = "openapi")]
mod schema {
    use super::{FactType, Kind, KindFacts};
    use utoipa::openapi::schema::Type;
    use utoipa::openapi::{ObjectBuilder, RefOr, Schema};
    use utoipa::{PartialSchema, ToSchema};

    impl PartialSchema for KindFacts {
        fn schema() -> RefOr<Schema> {
            let mut kinds = ObjectBuilder::new().schema_type(Type::Object);
            for kind in Kind::ALL.into_iter().filter(|kind| !kind.info().facts.is_empty()) {
                let mut facts = ObjectBuilder::new().schema_type(Type::Object);
                for fact in kind.info().facts {
                    let schema_type = match fact.value {
                        FactType::Number | FactType::Micros => Type::Integer,
                        FactType::Text => Type::String,
                    };
                    let field = ObjectBuilder::new().schema_type(schema_type);
                    facts = facts.property(fact.api_path().1, field.description(Some(fact.about)));
                }
                kinds = kinds.property(kind.as_str(), facts);
            }
            kinds.into()
        }
    }

    impl ToSchema for KindFacts {}
}
