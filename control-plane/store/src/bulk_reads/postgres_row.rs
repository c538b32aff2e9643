//! Deserialises a PostgreSQL row as a sequence of columns, like the JSON array that SQLite returns.

use serde::de::value::{Error, SeqDeserializer};
use serde::de::{DeserializeOwned, Error as _, IntoDeserializer, Visitor};
use serde::{Deserializer, forward_to_deserialize_any};
use sqlx::error::BoxDynError;
use sqlx::postgres::{PgColumn, PgRow};
use sqlx::{Column, Decode, Postgres, Row, TypeInfo, ValueRef};

pub(super) fn deserialize<T: DeserializeOwned>(row: &PgRow) -> Result<T, BoxDynError> {
    let mut fields = Vec::with_capacity(row.len());
    for column in row.columns() {
        fields.push(Field::decode(row, column)?);
    }
    Ok(T::deserialize(SeqDeserializer::new(fields.into_iter()))?)
}

/// A column's value, borrowed from its row.
enum Field<'a> {
    Null,
    Integer(i64),
    Text(&'a str),
    Bytes(&'a [u8]),
}

impl<'a> Field<'a> {
    fn decode(row: &'a PgRow, column: &PgColumn) -> Result<Self, BoxDynError> {
        let value = row.try_get_raw(column.ordinal())?;
        if value.is_null() {
            return Ok(Self::Null);
        }
        match column.type_info().name() {
            "INT8" | "INT4" | "INT2" => Decode::<Postgres>::decode(value).map(Self::Integer),
            "TEXT" => value.as_str().map(Self::Text),
            "UUID" | "BYTEA" => value.as_bytes().map(Self::Bytes),
            other => Err(format!("{} has unsupported type {other}", column.name()).into()),
        }
    }
}

impl<'de> IntoDeserializer<'de> for Field<'de> {
    type Deserializer = Self;

    fn into_deserializer(self) -> Self {
        self
    }
}

impl<'de> Deserializer<'de> for Field<'de> {
    type Error = Error;

    fn deserialize_any<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Self::Null => visitor.visit_unit(),
            Self::Integer(number) => visitor.visit_i64(number),
            Self::Text(text) => visitor.visit_borrowed_str(text),
            Self::Bytes(bytes) => visitor.visit_borrowed_bytes(bytes),
        }
    }

    fn deserialize_option<V: Visitor<'de>>(self, visitor: V) -> Result<V::Value, Error> {
        match self {
            Self::Null => visitor.visit_none(),
            _ => visitor.visit_some(self),
        }
    }

    fn deserialize_newtype_struct<V: Visitor<'de>>(
        self,
        _name: &'static str,
        visitor: V,
    ) -> Result<V::Value, Error> {
        visitor.visit_newtype_struct(self)
    }

    fn deserialize_enum<V: Visitor<'de>>(
        self,
        name: &'static str,
        _variants: &'static [&'static str],
        visitor: V,
    ) -> Result<V::Value, Error> {
        match self {
            Self::Text(variant) => visitor.visit_enum(variant.into_deserializer()),
            _ => Err(Error::custom(format!("expected text for {name}"))),
        }
    }

    forward_to_deserialize_any! {
        bool i8 i16 i32 i64 u8 u16 u32 u64 f32 f64 char str string bytes byte_buf unit unit_struct
        seq tuple tuple_struct map struct identifier ignored_any
    }
}
