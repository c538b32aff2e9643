//! Enums whose variants have one string form, shared by the database, JSON and messages.

/// Error returned when a string matches none of an enum's variants.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("`{word}` is not a {what}")]
pub struct UnknownWord {
    pub word: String,
    pub what: &'static str,
}

/// Implements `as_str`, `Display`, `FromStr`, serde and an OpenAPI schema for a fieldless enum.
///
/// A doc comment before the type becomes the schema's description. Write `Type as Name` to give the
/// schema a different name.
macro_rules! string_enum {
    ($(#[doc = $doc:literal])? $type:ident, $($rest:tt)+) => {
        $crate::words::string_enum!($(#[doc = $doc])? $type as $type, $($rest)+);
    };
    (
        $(#[doc = $doc:literal])? $type:ident as $schema:ident,
        $description:literal,
        $($variant:ident = $string:literal),+ $(,)?
    ) => {
        #[cfg(feature = "openapi")]
        impl utoipa::PartialSchema for $type {
            fn schema() -> utoipa::openapi::RefOr<utoipa::openapi::Schema> {
                utoipa::openapi::ObjectBuilder::new()
                    .schema_type(utoipa::openapi::Type::String)
                    .enum_values(Some([$($string),+]))
                    $(.description(Some($doc.trim())))?
                    .into()
            }
        }
        #[cfg(feature = "openapi")]
        impl utoipa::ToSchema for $type {
            fn name() -> std::borrow::Cow<'static, str> {
                stringify!($schema).into()
            }
        }
        impl $type {
            /// Returns the string form used in the database and in JSON.
            pub fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $string),+ }
            }
        }
        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(self.as_str())
            }
        }
        impl std::str::FromStr for $type {
            type Err = $crate::words::UnknownWord;
            fn from_str(value: &str) -> Result<Self, Self::Err> {
                match value {
                    $($string => Ok(Self::$variant),)+
                    _ => Err($crate::words::UnknownWord { word: value.to_owned(), what: $description }),
                }
            }
        }
        impl serde::Serialize for $type {
            fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                serializer.serialize_str(self.as_str())
            }
        }
        impl<'de> serde::Deserialize<'de> for $type {
            fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                let value = <String as serde::Deserialize>::deserialize(deserializer)?;
                value.trim().to_ascii_lowercase().parse().map_err(|_: $crate::words::UnknownWord| {
                    let allowed = [$($string),+].join(", ");
                    serde::de::Error::custom(format!("must be one of {allowed}"))
                })
            }
        }
    };
}
pub(crate) use string_enum;
