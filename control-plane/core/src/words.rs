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
macro_rules! words {
    ($(#[doc = $text:literal])? $type:ident, $($rest:tt)+) => {
        $crate::words::words!($(#[doc = $text])? $type as $type, $($rest)+);
    };
    (
        $(#[doc = $text:literal])? $type:ident as $schema:ident,
        $what:literal,
        $($variant:ident = $word:literal),+ $(,)?
    ) => {
        #[cfg(feature = "openapi")]
        impl utoipa::PartialSchema for $type {
            fn schema() -> utoipa::openapi::RefOr<utoipa::openapi::Schema> {
                utoipa::openapi::ObjectBuilder::new()
                    .schema_type(utoipa::openapi::Type::String)
                    .enum_values(Some([$($word),+]))
                    $(.description(Some($text.trim())))?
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
                match self { $(Self::$variant => $word),+ }
            }
        }
        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str(self.as_str())
            }
        }
        impl std::str::FromStr for $type {
            type Err = $crate::words::UnknownWord;
            fn from_str(word: &str) -> Result<Self, Self::Err> {
                match word {
                    $($word => Ok(Self::$variant),)+
                    _ => Err($crate::words::UnknownWord { word: word.to_owned(), what: $what }),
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
                let word = <String as serde::Deserialize>::deserialize(deserializer)?;
                word.trim().to_ascii_lowercase().parse().map_err(|_: $crate::words::UnknownWord| {
                    let words = [$($word),+].join(", ");
                    serde::de::Error::custom(format!("must be one of {words}"))
                })
            }
        }
    };
}
pub(crate) use words;
