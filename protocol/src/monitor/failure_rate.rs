//! The `policy.failure_rate` option: the percentages of failed checks at which a monitor is
//! degraded or down.

use super::{Problems, Share};
use serde::de::value::MapAccessDeserializer;
use serde::de::{Deserializer, Error, MapAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};
use std::fmt;
use std::ops::RangeInclusive;

/// Allowed thresholds in percent. Detecting a lower rate needs more checks than a monitor retains,
/// and a higher rate is effectively a full outage.
const PERCENT: RangeInclusive<u8> = 5..=90;

/// Detection of intermittent failures. Set to `false` to disable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FailureRate(pub Option<FailureShares>);

/// The percentages of failed checks at which a monitor is degraded or down, from 5% to 90%.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct FailureShares {
    /// Failure rate at which the monitor is degraded. Defaults to 5%.
    #[serde(deserialize_with = "share")]
    pub degraded: Share,
    /// Failure rate at which the monitor is down. Defaults to 50%.
    #[serde(deserialize_with = "share")]
    pub down: Share,
}

impl Default for FailureRate {
    fn default() -> Self {
        Self(Some(FailureShares::default()))
    }
}

impl Default for FailureShares {
    fn default() -> Self {
        Self { degraded: Share(5), down: Share(50) }
    }
}

fn share<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Share, D::Error> {
    const RULE: &str = "must be a share of the checks in whole percent, such as \"10%\"";
    Share::deserialize(deserializer).map_err(|_| D::Error::custom(RULE))
}

impl FailureRate {
    pub(super) fn check(self, found: &mut Problems) {
        let Some(FailureShares { degraded, down }) = self.0 else { return };
        let (low, high) = ("policy.failure_rate.degraded", "policy.failure_rate.down");
        found.unless(PERCENT.contains(&degraded.0), low, "must be 5% to 90%");
        found.unless(PERCENT.contains(&down.0), high, "must be 5% to 90%");
        let is_in_order = degraded.0 <= down.0 || !PERCENT.contains(&down.0);
        found.unless(is_in_order, low, format!("must be at most {high} ({down})"));
    }
}

impl Serialize for FailureRate {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self.0 {
            Some(shares) => shares.serialize(serializer),
            None => serializer.serialize_bool(false),
        }
    }
}

impl<'de> Deserialize<'de> for FailureRate {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(SwitchOrShares)
    }
}

struct SwitchOrShares;

const RULE: &str = "`false`, or shares such as {\"degraded\": \"5%\", \"down\": \"50%\"}";

impl<'de> Visitor<'de> for SwitchOrShares {
    type Value = FailureRate;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(RULE)
    }

    fn visit_bool<E: Error>(self, is_on: bool) -> Result<FailureRate, E> {
        Ok(FailureRate(is_on.then(FailureShares::default)))
    }

    fn visit_str<E: Error>(self, word: &str) -> Result<FailureRate, E> {
        match word.trim().to_ascii_lowercase().as_str() {
            "off" | "false" => self.visit_bool(false),
            "on" | "true" => self.visit_bool(true),
            _ => Err(E::custom(format!("must be {RULE}"))),
        }
    }

    fn visit_map<A: MapAccess<'de>>(self, fields: A) -> Result<FailureRate, A::Error> {
        let shares = FailureShares::deserialize(MapAccessDeserializer::new(fields))?;
        Ok(FailureRate(Some(shares)))
    }
}

#[cfg(feature = "openapi")]
mod schema {
    use super::{FailureRate, FailureShares};
    use utoipa::openapi::{OneOfBuilder, RefOr, Schema};
    use utoipa::{PartialSchema, ToSchema};

    impl PartialSchema for FailureRate {
        fn schema() -> RefOr<Schema> {
            let about = "The rule for checks that fail now and then. `false` turns it off.";
            let forms = OneOfBuilder::new().item(bool::schema()).item(FailureShares::schema());
            forms.description(Some(about)).into()
        }
    }

    impl ToSchema for FailureRate {}
}
