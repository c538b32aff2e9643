//! Short constructors for timestamps and durations.

use hyperverge_control_core::time::{Micros, TimeDelta, Timestamp, TimestampMicros};

pub(crate) const fn ts(millis: i64) -> Timestamp {
    Timestamp::from_millis(millis)
}

pub(crate) const fn ms(millis: i64) -> TimeDelta {
    TimeDelta::from_millis(millis)
}

pub(crate) const fn ts_us(micros: i64) -> TimestampMicros {
    TimestampMicros::from_micros(micros)
}

pub(crate) const fn us(micros: i64) -> Micros {
    Micros::from_micros(micros)
}
