//! Arithmetic and formatting, which are the same for both precisions.

use std::fmt;
use std::iter::Sum;
use std::ops::{Add, AddAssign, Div, Mul, Neg, Rem, Sub, SubAssign};

use super::{Micros, TimeDelta, Timestamp, TimestampMicros};

/// Implements what timestamps and durations share: formatting, and adding or subtracting a duration.
macro_rules! impl_common {
    ($name:ident, $delta:ident) => {
        impl $name {
            pub const MIN: Self = Self(i64::MIN);
            pub const MAX: Self = Self(i64::MAX);

            pub const fn saturating_add(self, delta: $delta) -> Self {
                Self(self.0.saturating_add(delta.0))
            }

            pub const fn saturating_sub(self, delta: $delta) -> Self {
                Self(self.0.saturating_sub(delta.0))
            }

            pub fn checked_add(self, delta: $delta) -> Option<Self> {
                self.0.checked_add(delta.0).map(Self)
            }

            pub fn checked_sub(self, delta: $delta) -> Option<Self> {
                self.0.checked_sub(delta.0).map(Self)
            }

            /// Returns the distance to `other`, saturating on overflow.
            pub const fn abs_diff(self, other: Self) -> $delta {
                $delta(self.0.saturating_sub(other.0).saturating_abs())
            }

            /// Rounds down to a multiple of `step`.
            pub const fn floor(self, step: $delta) -> Self {
                Self(self.0 - self.0.rem_euclid(step.0))
            }

            /// Returns the number of whole steps since zero, rounding down.
            pub const fn div_euclid(self, step: $delta) -> i64 {
                self.0.div_euclid(step.0)
            }

            /// Returns the time since the previous multiple of `step`.
            pub const fn rem_euclid(self, step: $delta) -> $delta {
                $delta(self.0.rem_euclid(step.0))
            }
        }

        impl Add<$delta> for $name {
            type Output = Self;

            fn add(self, rhs: $delta) -> Self {
                Self(self.0 + rhs.0)
            }
        }

        impl Sub<$delta> for $name {
            type Output = Self;

            fn sub(self, rhs: $delta) -> Self {
                Self(self.0 - rhs.0)
            }
        }

        impl Rem<$delta> for $name {
            type Output = $delta;

            fn rem(self, rhs: $delta) -> $delta {
                $delta(self.0 % rhs.0)
            }
        }

        impl AddAssign<$delta> for $name {
            fn add_assign(&mut self, rhs: $delta) {
                self.0 += rhs.0;
            }
        }

        impl SubAssign<$delta> for $name {
            fn sub_assign(&mut self, rhs: $delta) {
                self.0 -= rhs.0;
            }
        }

        impl fmt::Debug for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Debug::fmt(&self.0, f)
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                fmt::Display::fmt(&self.0, f)
            }
        }
    };
}

/// Implements a timestamp type and the duration type of the same precision.
macro_rules! impl_pair {
    ($timestamp:ident, $delta:ident) => {
        impl_common!($timestamp, $delta);
        impl_common!($delta, Self);

        impl $timestamp {
            pub const UNIX_EPOCH: Self = Self(0);

            /// Returns `self - earlier` without overflowing. The result can be negative.
            pub const fn saturating_since(self, earlier: Self) -> $delta {
                $delta(self.0.saturating_sub(earlier.0))
            }
        }

        impl Sub for $timestamp {
            type Output = $delta;

            fn sub(self, rhs: Self) -> $delta {
                $delta(self.0 - rhs.0)
            }
        }

        impl $delta {
            pub const ZERO: Self = Self(0);

            pub const fn abs(self) -> Self {
                Self(self.0.abs())
            }

            pub const fn is_zero(self) -> bool {
                self.0 == 0
            }

            pub const fn is_positive(self) -> bool {
                self.0 > 0
            }

            pub const fn saturating_mul(self, factor: i64) -> Self {
                Self(self.0.saturating_mul(factor))
            }
        }

        impl Mul<i64> for $delta {
            type Output = Self;

            fn mul(self, rhs: i64) -> Self {
                Self(self.0 * rhs)
            }
        }

        impl Mul<$delta> for i64 {
            type Output = $delta;

            fn mul(self, rhs: $delta) -> $delta {
                $delta(self * rhs.0)
            }
        }

        impl Div<i64> for $delta {
            type Output = Self;

            fn div(self, rhs: i64) -> Self {
                Self(self.0 / rhs)
            }
        }

        impl Div for $delta {
            type Output = i64;

            fn div(self, rhs: Self) -> i64 {
                self.0 / rhs.0
            }
        }

        impl Neg for $delta {
            type Output = Self;

            fn neg(self) -> Self {
                Self(-self.0)
            }
        }

        impl Sum for $delta {
            fn sum<I: Iterator<Item = Self>>(deltas: I) -> Self {
                deltas.fold(Self::ZERO, Add::add)
            }
        }
    };
}

impl_pair!(Timestamp, TimeDelta);
impl_pair!(TimestampMicros, Micros);
