//! The `policy.failure_rate` option: the percentages of failed checks at which a monitor is
//! degraded or down.

use super::{Percentage, Problems};
use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserializer, Error, MapAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};
use std::fmt;
use std::ops::RangeInclusive;

/// Allowed thresholds in percent. Detecting a lower rate needs more checks than a monitor retains,
/// and a higher rate is effectively a full outage.
const THRESHOLD_RANGE: RangeInclusive<Percentage> = Percentage(5)..=Percentage(90);

/// Detection of intermittent failures. Set to `false` to disable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FailureRate(pub Option<FailureThresholds>);

/// The percentages of failed checks at which a monitor is degraded or down, from 5% to 90%.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(as = FailureShares))]
pub struct FailureThresholds {
    /// Failure rate at which the monitor is degraded. Defaults to 5%.
    #[serde(deserialize_with = "deserialize_threshold")]
    pub degraded: Percentage,
    /// Failure rate at which the monitor is down. Defaults to 50%.
    #[serde(deserialize_with = "deserialize_threshold")]
    pub down: Percentage,
}

impl Default for FailureRate {
    fn default() -> Self {
        Self(Some(FailureThresholds::default()))
    }
}

impl Default for FailureThresholds {
    fn default() -> Self {
        Self { degraded: Percentage(5), down: Percentage(50) }
    }
}

fn deserialize_threshold<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<Percentage, D::Error> {
    const ERROR_MESSAGE: &str = "must be a whole percentage from 5% to 90%, such as \"10%\"";
    Percentage::deserialize(deserializer).map_err(|_| D::Error::custom(ERROR_MESSAGE))
}

impl FailureRate {
    pub(super) fn check(self, problems: &mut Problems) {
        let Some(FailureThresholds { degraded, down }) = self.0 else { return };
        let degraded_field = "policy.failure_rate.degraded";
        let down_field = "policy.failure_rate.down";
        problems.require_range(degraded_field, degraded, THRESHOLD_RANGE);
        problems.require_range(down_field, down, THRESHOLD_RANGE);
        let is_in_order = degraded <= down || !THRESHOLD_RANGE.contains(&down);
        problems.require(
            is_in_order,
            degraded_field,
            format!("must be at most {down_field} ({down}), not {degraded}"),
        );
    }
}

impl Serialize for FailureRate {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Some(thresholds) => thresholds.serialize(serializer),
            None => serializer.serialize_bool(false),
        }
    }
}

impl<'de> Deserialize<'de> for FailureRate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(FailureRateVisitor)
    }
}

struct FailureRateVisitor;

const EXPECTED_FORMAT: &str =
    "`false`, or thresholds such as {\"degraded\": \"5%\", \"down\": \"50%\"}";

impl<'de> Visitor<'de> for FailureRateVisitor {
    type Value = FailureRate;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(EXPECTED_FORMAT)
    }

    fn visit_bool<E: Error>(self, enabled: bool) -> Result<FailureRate, E> {
        Ok(FailureRate(enabled.then(FailureThresholds::default)))
    }

    fn visit_str<E: Error>(self, value: &str) -> Result<FailureRate, E> {
        match value.trim().to_ascii_lowercase().as_str() {
            "off" | "false" => self.visit_bool(false),
            "on" | "true" => self.visit_bool(true),
            _ => Err(E::custom(format!("must be {EXPECTED_FORMAT}"))),
        }
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<FailureRate, A::Error> {
        let thresholds = FailureThresholds::deserialize(MapAccessDeserializer::new(fields))?;
        Ok(FailureRate(Some(thresholds)))
    }
}

#[cfg(feature = "openapi")]
mod schema {
    use super::{FailureRate, FailureThresholds};
    use utoipa::openapi::{OneOfBuilder, RefOr, Schema};
    use utoipa::{PartialSchema, ToSchema};

    impl PartialSchema for FailureRate {
        fn schema() -> RefOr<Schema> {
            let description = "Failure rate thresholds for detecting intermittent failures. Set to `false` to \
                 disable.";
            let one_of = OneOfBuilder::new().item(bool::schema()).item(FailureThresholds::schema());
            one_of.description(Some(description)).into()
        }
    }

    impl ToSchema for FailureRate {}
}
