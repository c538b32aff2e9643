//! SLO targets, stored as integer parts per million so that comparisons are exact.

use crate::time::TimeDelta;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use std::fmt;

const MILLION: i64 = 1_000_000;
const EXPECTED_FORMAT: &str =
    "a percentage below 100 and above 1, with at most 4 decimals, such as 99.9";

/// The percentage of time for which the monitors must be healthy. `"99.9 %"` and `0.999` are both
/// accepted as `99.9`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(as = ObjectiveTarget, value_type = f64, example = 99.9))]
pub struct Target(i64);

impl Target {
    pub fn percent(self) -> f64 {
        self.0 as f64 / 1e4
    }

    /// Returns the target as a fraction between 0 and 1.
    pub fn fraction(self) -> f64 {
        self.0 as f64 / 1e6
    }

    /// Returns the downtime allowed in a period of the given length, in milliseconds.
    pub fn allowed_downtime(self, period: TimeDelta) -> f64 {
        (i128::from(period.as_millis()) * i128::from(MILLION - self.0)) as f64 / 1e6
    }

    fn from_percent(percent: f64) -> Result<Self, InvalidTarget> {
        let millionths = (percent * 1e4).round();
        let is_valid =
            (percent * 1e4 - millionths).abs() < 1e-6 && percent > 1.0 && millionths < 1e6;
        is_valid.then_some(Self(millionths as i64)).ok_or(InvalidTarget)
    }

    fn from_fraction_or_percent(number: f64) -> Result<Self, InvalidTarget> {
        Self::from_percent(if number <= 1.0 { number * 100.0 } else { number })
    }
}

impl std::str::FromStr for Target {
    type Err = InvalidTarget;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let parse_number =
            |text: &str| text.trim().replace(',', ".").parse().map_err(|_| InvalidTarget);
        match text.trim().strip_suffix('%') {
            Some(percent) => Self::from_percent(parse_number(percent)?),
            None => Self::from_fraction_or_percent(parse_number(text)?),
        }
    }
}

impl Serialize for Target {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_f64(self.percent())
    }
}

impl<'de> Deserialize<'de> for Target {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(TargetVisitor)
    }
}

struct TargetVisitor;

impl de::Visitor<'_> for TargetVisitor {
    type Value = Target;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(EXPECTED_FORMAT)
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Target, E> {
        text.parse().map_err(E::custom)
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Target, E> {
        self.visit_f64(number as f64)
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<Target, E> {
        Target::from_fraction_or_percent(number).map_err(E::custom)
    }
}

/// The error returned when parsing an SLO [`Target`] fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("must be {EXPECTED_FORMAT}")]
pub struct InvalidTarget;
