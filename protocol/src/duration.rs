//! Human-readable durations such as `500ms`, `30s`, `5m`, `1h30m`, `1 min` and `PT30S`.
//!
//! A number without a unit is rejected, because it could mean seconds or milliseconds. Fields where
//! it can only mean seconds can opt in with [`seconds`].

use serde::de::{self, Deserialize, Deserializer, Visitor};
use serde::{Serialize, Serializer};
use std::time::Duration;

/// A duration written as a string, such as `30s`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
#[cfg_attr(feature = "openapi", schema(value_type = String, example = "30s", pattern = "^[0-9]{1,15}(ms|s|m|h|d)$"))]
pub struct Span(pub Duration);

/// An error parsing a duration.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum SpanError {
    #[error("must have a unit, such as 500ms, 30s or 5m")]
    NoUnit,
    #[error(
        "must have a unit, such as 30s or 5m, because this number could be seconds or milliseconds"
    )]
    MaybeMillis,
    #[error("must be a duration such as 500ms, 30s, 5m or 1h30m")]
    Unreadable,
}

/// Maximum length of a duration string.
const MAX_INPUT_BYTES: usize = 64;

/// Unit suffixes used for formatting, with each unit's length in milliseconds.
const UNITS: [(&str, u64); 5] =
    [("d", 86_400_000), ("h", 3_600_000), ("m", 60_000), ("s", 1_000), ("ms", 1)];

impl Span {
    pub const fn from_millis(millis: u64) -> Self {
        Self(Duration::from_millis(millis))
    }

    pub const fn from_secs(secs: u64) -> Self {
        Self(Duration::from_secs(secs))
    }

    pub fn as_millis(self) -> u64 {
        u64::try_from(self.0.as_millis()).unwrap_or(u64::MAX)
    }
}

impl std::str::FromStr for Span {
    type Err = SpanError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let text = text.trim();
        if text.is_empty() || text.len() > MAX_INPUT_BYTES {
            return Err(SpanError::Unreadable);
        }
        if text.bytes().all(|b| b.is_ascii_digit() || b == b'.') {
            return Err(SpanError::NoUnit);
        }

        let text = text.to_ascii_lowercase().replace(char::is_whitespace, " ");
        let span: jiff::Span = text.parse().map_err(|_| SpanError::Unreadable)?;
        // This rejects months and years, which have no fixed length.
        let duration = span
            .to_duration(jiff::SpanRelativeTo::days_are_24_hours())
            .map_err(|_| SpanError::Unreadable)?;
        require_whole_millis(duration.try_into().map_err(|_| SpanError::Unreadable)?)
    }
}

/// Rejects sub-millisecond precision, because durations are stored in milliseconds.
fn require_whole_millis(duration: Duration) -> Result<Span, SpanError> {
    match duration.subsec_nanos() % 1_000_000 {
        0 => Ok(Span(duration)),
        _ => Err(SpanError::Unreadable),
    }
}

impl std::fmt::Display for Span {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let millis = self.as_millis();
        let (suffix, unit) = UNITS
            .iter()
            .find(|(_, unit)| millis > 0 && millis.is_multiple_of(*unit))
            .unwrap_or(&("s", 1_000));
        write!(f, "{}{suffix}", millis / unit)
    }
}

impl Serialize for Span {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Span {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        deserializer.deserialize_any(SpanVisitor { default_unit: None })
    }
}

/// Deserialises a duration, treating a number without a unit as seconds.
pub fn seconds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Span, D::Error> {
    deserializer.deserialize_any(SpanVisitor { default_unit: Some(Duration::from_secs(1)) })
}

/// Like [`seconds`], but for a field that may be absent or null.
pub fn some_seconds<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Option<Span>, D::Error> {
    #[derive(serde::Deserialize)]
    struct Seconds(#[serde(deserialize_with = "seconds")] Span);
    Ok(Option::<Seconds>::deserialize(deserializer)?.map(|Seconds(span)| span))
}

struct SpanVisitor {
    /// The unit assumed for a bare number, or `None` if a unit is required.
    default_unit: Option<Duration>,
}

impl SpanVisitor {
    fn visit_number<E: de::Error>(&self, number: f64) -> Result<Span, E> {
        let unit = self.default_unit.ok_or(SpanError::NoUnit).map_err(E::custom)?;
        // Reject values such as 5000 and 60000, which were probably meant as milliseconds.
        if number >= 1_000.0 && number % 1_000.0 == 0.0 {
            return Err(E::custom(SpanError::MaybeMillis));
        }
        let duration = Duration::try_from_secs_f64(number * unit.as_secs_f64());
        let result = duration.map_err(|_| SpanError::Unreadable).and_then(require_whole_millis);
        result.map_err(E::custom)
    }
}

impl Visitor<'_> for SpanVisitor {
    type Value = Span;

    fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a duration such as \"30s\"")
    }

    fn visit_str<E: de::Error>(self, text: &str) -> Result<Span, E> {
        match (text.parse(), text.trim().parse()) {
            (Err(SpanError::NoUnit), Ok(number)) if self.default_unit.is_some() => {
                self.visit_number(number)
            }
            (result, _) => result.map_err(E::custom),
        }
    }

    fn visit_u64<E: de::Error>(self, number: u64) -> Result<Span, E> {
        self.visit_number(number as f64)
    }

    fn visit_i64<E: de::Error>(self, number: i64) -> Result<Span, E> {
        self.visit_number(number as f64)
    }

    fn visit_f64<E: de::Error>(self, number: f64) -> Result<Span, E> {
        self.visit_number(number)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn parses_common_duration_formats() {
        for (text, millis) in [
            ("500ms", 500),
            ("30s", 30_000),
            ("5m", 300_000),
            ("0s", 0),
            ("1d", 86_400_000),
            (" 30 s ", 30_000),
            ("30sec", 30_000),
            ("30 Seconds", 30_000),
            ("1 min", 60_000),
            ("1\u{a0}min", 60_000),
            ("0.5m", 30_000),
            ("1.5s", 1_500),
            ("1h30m", 5_400_000),
            ("1h 30min", 5_400_000),
            ("PT30S", 30_000),
            ("PT1H30M", 5_400_000),
            ("P1D", 86_400_000),
            ("1w", 604_800_000),
        ] {
            assert_eq!(text.parse(), Ok(Span::from_millis(millis)), "{text}");
        }
        for text in
            ["", "s", "-1s", "1e3s", "0.5ms", "99999999999999999h", "1 month", "٣s", "1s ago"]
        {
            assert_eq!(text.parse::<Span>(), Err(SpanError::Unreadable), "{text}");
        }
        for text in ["30", "0.5"] {
            assert_eq!(text.parse::<Span>(), Err(SpanError::NoUnit), "{text}");
        }
    }

    #[test]
    fn unitless_duration_is_rejected_unless_field_has_default_unit() {
        #[derive(Debug, serde::Deserialize)]
        struct Durations {
            #[serde(default, deserialize_with = "some_seconds")]
            #[serde(rename = "clear")]
            unit_optional: Option<Span>,
            #[serde(rename = "unclear")]
            unit_required: Option<Span>,
        }
        for json in [r#"{"clear":30}"#, r#"{"clear":"30"}"#, r#"{"clear":30.0}"#] {
            let times: Durations = serde_json::from_str(json).expect(json);
            assert_eq!(times.unit_optional, Some(Span::from_secs(30)), "{json}");
        }
        for json in [r#"{"unclear":30}"#, r#"{"unclear":"30"}"#] {
            let error = serde_json::from_str::<Durations>(json).expect_err(json).to_string();
            assert!(error.starts_with("must have a unit"), "{error}");
        }
        for json in [r#"{"clear":-1}"#, r#"{"clear":0.0001}"#, r#"{"clear":1e300}"#] {
            assert!(serde_json::from_str::<Durations>(json).is_err(), "{json}");
        }
        let times: Durations = serde_json::from_str(r#"{"clear":null}"#).expect("null is absent");
        assert_eq!((times.unit_optional, times.unit_required), (None, None));
    }

    proptest! {
        #[test]
        fn display_and_parse_round_trip(millis in 0u64..1_000_000_000_000) {
            let span = Span::from_millis(millis);
            prop_assert_eq!(span.to_string().parse(), Ok(span));
        }
    }
}
