//! Percentage values, such as the minimum remaining lifetime of a certificate.

use crate::json::Document;
use serde::de::{Deserializer, Error};
use serde::{Deserialize, Serialize, Serializer};
use std::fmt;

/// A whole-number percentage, written as a string such as `"25%"`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(value_type = String, pattern = "^[0-9]{1,2}%$", example = "25%"))]
#[cfg_attr(feature = "openapi", schema(as = Share))]
pub struct Percentage(pub u8);

const ERROR_MESSAGE: &str =
    "must be a percentage of the certificate's lifetime from 1% to 90%, such as \"25%\"";

impl fmt::Display for Percentage {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}%", self.0)
    }
}

impl Serialize for Percentage {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Percentage {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text =
            String::deserialize(deserializer).map_err(|_| D::Error::custom(ERROR_MESSAGE))?;
        let percent = text.trim().strip_suffix('%').and_then(|percent| percent.trim().parse().ok());
        percent.map(Self).ok_or_else(|| D::Error::custom(ERROR_MESSAGE))
    }
}

/// Pairs each `*_days` field of `expect` and `warn` with its percentage counterpart.
///
/// The API documents `*_days` as a number, so a percentage given there is moved to the
/// counterpart.
pub const EXPIRY_FIELD_PAIRS: [(&str, &str); 2] =
    [("certificate_days", "certificate_share"), ("chain_days", "chain_share")];

/// Moves percentages from `*_days` fields to the corresponding `*_share` fields.
pub(super) fn move_percentages(document: &mut Document) {
    for section in ["expect", "warn"] {
        for (days_field, percentage_field) in EXPIRY_FIELD_PAIRS {
            document.move_text(section, (days_field, percentage_field), |text| {
                text.trim_end().ends_with('%')
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn percentage_requires_percent_sign() {
        for json in [r#""25%""#, r#"" 25 % ""#] {
            let percentage = serde_json::from_str::<Percentage>(json).expect(json);
            assert_eq!(serde_json::to_string(&percentage).expect("JSON"), r#""25%""#);
        }
        for json in ["25", r#""25""#, r#""%""#, r#""256%""#, "null"] {
            let error = serde_json::from_str::<Percentage>(json).expect_err(json).to_string();
            assert!(error.starts_with("must be a percentage"), "{json}: {error}");
        }
    }
}
