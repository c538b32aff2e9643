//! Logarithmic duration buckets. Buckets are 2% apart, so a stored duration is accurate to within
//! 1%.

use crate::time::Micros;
use std::sync::LazyLock;

/// Ratio between the durations of adjacent buckets.
const GROWTH_FACTOR: f64 = 1.02;
/// Number of buckets: enough to cover a day, plus one for a missing duration and one for zero.
const BUCKET_COUNT: u16 = 1_280;

/// An optional duration, stored as a logarithmic bucket index.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct DurationBucket(pub u16);

static BUCKET_MICROS: LazyLock<Vec<i64>> = LazyLock::new(|| {
    let to_micros = |exponent: u16| GROWTH_FACTOR.powi(i32::from(exponent)).round() as i64;
    [0, 0].into_iter().chain((0..BUCKET_COUNT - 2).map(to_micros)).collect()
});

impl DurationBucket {
    pub const NONE: Self = Self(0);

    /// Returns the bucket closest to a duration in microseconds.
    pub fn from_micros(micros: Option<Micros>) -> Self {
        match micros {
            None => Self::NONE,
            Some(micros) if micros <= Micros::ZERO => Self(1),
            Some(micros) => {
                let exponent =
                    ((micros.as_micros() as f64).ln() / GROWTH_FACTOR.ln()).round() as u16;
                Self(exponent.saturating_add(2).min(BUCKET_COUNT - 1))
            }
        }
    }

    /// Returns the duration in microseconds, or `None` if it is missing.
    pub fn as_micros(self) -> Option<Micros> {
        (self.0 > 0)
            .then(|| Micros::from_micros(BUCKET_MICROS[usize::from(self.0.min(BUCKET_COUNT - 1))]))
    }

    /// Returns the duration in microseconds for a bucket that was merged with the bucket below it.
    pub(super) fn merged_bucket_midpoint(self) -> Option<Micros> {
        let lower = Self(self.0.saturating_sub(1)).as_micros().unwrap_or(Micros::ZERO);
        // Pick a value just below the midpoint, where the relative error is the same in both
        // directions.
        self.as_micros().map(|upper| lower + ((upper - lower) * 49 + Micros::from_micros(50)) / 100)
    }
}

/// A list of durations and their frequencies. `T::default()` represents a missing duration.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Distribution<T = DurationBucket>(pub(super) Vec<(T, u32)>);

impl<T: Copy + Default + Ord> Distribution<T> {
    /// Records `count` occurrences of `duration`, ignoring missing durations.
    pub fn add(&mut self, duration: T, count: u32) {
        if duration != T::default() && count > 0 {
            self.0.push((duration, count));
        }
    }

    /// Returns the duration that the given `fraction` of samples don't exceed.
    pub fn quantile(&mut self, fraction: f64) -> T {
        self.0.sort_unstable();
        let total: u64 = self.0.iter().map(|(_, count)| u64::from(*count)).sum();
        let rank = (total as f64 * fraction).ceil() as u64;
        let mut cumulative = 0;
        let entry = self.0.iter().find(|(_, count)| {
            cumulative += u64::from(*count);
            cumulative >= rank
        });
        entry.map_or_else(T::default, |(duration, _)| *duration)
    }

    pub fn median(&mut self) -> T {
        self.quantile(0.5)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::us;
    use proptest::prelude::*;

    #[test]
    fn missing_and_zero_durations_are_distinct() {
        assert_eq!(DurationBucket::from_micros(None).as_micros(), None);
        assert_eq!(DurationBucket::from_micros(Some(us(0))).as_micros(), Some(us(0)));
        assert_eq!(DurationBucket::from_micros(Some(us(1))).as_micros(), Some(us(1)));
    }

    proptest! {
        #[test]
        fn merged_bucket_error_is_within_two_percent(us in 1_000i64..=86_400_000_000) {
            let decoded =
                DurationBucket(DurationBucket::from_micros(Some(Micros::from_micros(us))).0 | 1).merged_bucket_midpoint().expect("a duration");
            prop_assert!(
                (decoded.as_micros() - us).abs() as f64 <= 1.5 + us as f64 * 0.0199,
                "{us} became {decoded}"
            );
        }

        #[test]
        fn bucket_error_is_within_one_percent(us in 1i64..=86_400_000_000) {
            let decoded = DurationBucket::from_micros(Some(Micros::from_micros(us))).as_micros().expect("a duration");
            prop_assert!(
                (decoded.as_micros() - us).abs() as f64 <= 0.5 + us as f64 * 0.0101,
                "{us} became {decoded}"
            );
        }
    }
}
