//! Timestamps and durations.
//!
//! Decisions use milliseconds ([`Timestamp`] and [`TimeDelta`]), while check results use
//! microseconds ([`TimestampMicros`] and [`Micros`]). All four types are formatted and serialised as
//! plain integers. For human-readable output, see [`time_text`](crate::time_text).

mod ops;

use std::time::Duration;

use serde::{Deserialize, Serialize};

/// A point in time, in milliseconds since the Unix epoch.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Timestamp(i64);

impl Timestamp {
    pub const fn from_millis(millis: i64) -> Self {
        Self(millis)
    }

    pub const fn as_millis(self) -> i64 {
        self.0
    }

    pub const fn from_secs(secs: i64) -> Self {
        Self(secs * 1_000)
    }

    /// Returns whole seconds, rounding towards zero.
    pub const fn as_secs(self) -> i64 {
        self.0 / 1_000
    }

    /// Converts to microsecond precision, saturating on overflow.
    pub const fn to_micros(self) -> TimestampMicros {
        TimestampMicros(self.0.saturating_mul(1_000))
    }
}

/// A signed duration in milliseconds.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct TimeDelta(i64);

impl TimeDelta {
    pub const MILLISECOND: Self = Self(1);

    pub const fn from_millis(millis: i64) -> Self {
        Self(millis)
    }

    pub const fn as_millis(self) -> i64 {
        self.0
    }

    pub const fn from_secs(secs: i64) -> Self {
        Self(secs * 1_000)
    }

    pub const fn from_mins(mins: i64) -> Self {
        Self(mins * 60_000)
    }

    pub const fn from_hours(hours: i64) -> Self {
        Self(hours * 3_600_000)
    }

    pub const fn from_days(days: i64) -> Self {
        Self(days * 86_400_000)
    }

    /// Returns whole seconds, rounding towards zero.
    pub const fn as_secs(self) -> i64 {
        self.0 / 1_000
    }

    pub const fn as_secs_f64(self) -> f64 {
        self.0 as f64 / 1_000.0
    }

    /// Truncates `duration` to whole milliseconds, saturating on overflow.
    pub fn from_std(duration: Duration) -> Self {
        i64::try_from(duration.as_millis()).map_or(Self::MAX, Self)
    }

    /// Converts to a [`Duration`]. A negative value becomes zero.
    pub fn to_std(self) -> Duration {
        Duration::from_millis(u64::try_from(self.0).unwrap_or(0))
    }

    /// Converts to microsecond precision, saturating on overflow.
    pub const fn to_micros(self) -> Micros {
        Micros(self.0.saturating_mul(1_000))
    }
}

/// A point in time, in microseconds since the Unix epoch.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct TimestampMicros(i64);

impl TimestampMicros {
    pub const fn from_micros(micros: i64) -> Self {
        Self(micros)
    }

    pub const fn as_micros(self) -> i64 {
        self.0
    }

    /// Converts to millisecond precision, rounding towards zero.
    pub const fn to_millis(self) -> Timestamp {
        Timestamp(self.0 / 1_000)
    }

    /// Converts to millisecond precision, rounding down.
    pub const fn floor_millis(self) -> Timestamp {
        Timestamp(self.0.div_euclid(1_000))
    }
}

/// A signed duration in microseconds.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Micros(i64);

impl Micros {
    pub const MICROSECOND: Self = Self(1);

    pub const fn from_micros(micros: i64) -> Self {
        Self(micros)
    }

    pub const fn as_micros(self) -> i64 {
        self.0
    }

    pub const fn from_millis(millis: i64) -> Self {
        Self(millis * 1_000)
    }

    pub const fn from_secs(secs: i64) -> Self {
        Self(secs * 1_000_000)
    }

    /// Converts to millisecond precision, rounding towards zero.
    pub const fn to_millis(self) -> TimeDelta {
        TimeDelta(self.0 / 1_000)
    }

    /// Converts to millisecond precision, rounding down.
    pub const fn floor_millis(self) -> TimeDelta {
        TimeDelta(self.0.div_euclid(1_000))
    }
}

/// Short constructors for unit tests.
#[cfg(test)]
pub(crate) mod units {
    use super::*;

    pub(crate) const fn ts(millis: i64) -> Timestamp {
        Timestamp(millis)
    }

    pub(crate) const fn ms(millis: i64) -> TimeDelta {
        TimeDelta(millis)
    }

    pub(crate) const fn us(micros: i64) -> Micros {
        Micros(micros)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const SECOND: TimeDelta = TimeDelta::from_secs(1);

    #[test]
    fn time_types_format_and_serialise_as_integers() {
        let at = Timestamp::from_millis(1_500);
        assert_eq!(format!("{at} {at:?} {SECOND:>5}"), "1500 1500  1000");
        assert_eq!(serde_json::to_string(&(at, at.to_micros())).unwrap(), "[1500,1500000]");
        assert_eq!(serde_json::from_str::<TimeDelta>("-1000").unwrap(), -SECOND);
    }

    #[test]
    fn difference_between_timestamps_is_signed() {
        let start = Timestamp::from_secs(10);
        let end = start + 3 * SECOND;
        assert_eq!((end - start) / SECOND, 3);
        assert_eq!(start - end, TimeDelta::from_secs(-3));
        assert_eq!(end.saturating_since(Timestamp::MIN), TimeDelta::MAX);
    }

    #[test]
    fn floor_rounds_down_on_both_sides_of_the_epoch() {
        assert_eq!(Timestamp::from_millis(1_999).floor(SECOND), Timestamp::from_secs(1));
        assert_eq!(Timestamp::from_millis(-1).floor(SECOND), Timestamp::from_secs(-1));
    }

    #[test]
    fn time_unit_conversions_truncate_and_saturate() {
        assert_eq!(TimestampMicros::from_micros(1_999).to_millis(), Timestamp::from_millis(1));
        assert_eq!(Micros::from_micros(-1_999).to_millis(), -TimeDelta::MILLISECOND);
        assert_eq!(Timestamp::MAX.to_micros(), TimestampMicros::MAX);
        assert_eq!(TimeDelta::from_std(Duration::MAX), TimeDelta::MAX);
        assert_eq!((-SECOND).to_std(), Duration::ZERO);
    }
}
