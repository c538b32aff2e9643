//! Logarithmic duration buckets. Buckets are 2% apart, so a stored duration is accurate to within
//! 1%.

use crate::time::Micros;
use std::sync::LazyLock;

/// Ratio between the durations of adjacent buckets.
const GROWTH: f64 = 1.02;
/// Number of buckets: enough to cover a day, plus one for a missing duration and one for zero.
const STEPS: u16 = 1_280;

/// An optional duration, stored as a logarithmic bucket index.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Step(pub u16);

static MICROSECONDS: LazyLock<Vec<i64>> = LazyLock::new(|| {
    let of = |step: u16| GROWTH.powi(i32::from(step)).round() as i64;
    [0, 0].into_iter().chain((0..STEPS - 2).map(of)).collect()
});

impl Step {
    pub const NONE: Self = Self(0);

    /// Returns the bucket closest to a duration in microseconds.
    pub fn of(us: Option<Micros>) -> Self {
        match us {
            None => Self::NONE,
            Some(us) if us <= Micros::ZERO => Self(1),
            Some(us) => {
                let step = ((us.as_micros() as f64).ln() / GROWTH.ln()).round() as u16;
                Self(step.saturating_add(2).min(STEPS - 1))
            }
        }
    }

    /// Returns the duration in microseconds, or `None` if it is missing.
    pub fn us(self) -> Option<Micros> {
        (self.0 > 0).then(|| Micros::from_micros(MICROSECONDS[usize::from(self.0.min(STEPS - 1))]))
    }

    /// Returns the duration in microseconds for a bucket that was merged with the bucket below it.
    pub(super) fn pair_us(self) -> Option<Micros> {
        let below = Self(self.0.saturating_sub(1)).us().unwrap_or(Micros::ZERO);
        // Pick a value just below the midpoint, where the relative error is the same in both
        // directions.
        self.us().map(|us| below + ((us - below) * 49 + Micros::from_micros(50)) / 100)
    }
}

/// A list of durations and their frequencies. `T::default()` represents a missing duration.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Spread<T = Step>(pub(super) Vec<(T, u32)>);

impl<T: Copy + Default + Ord> Spread<T> {
    /// Records `count` occurrences of `duration`, ignoring missing durations.
    pub fn add(&mut self, step: T, count: u32) {
        if step != T::default() && count > 0 {
            self.0.push((step, count));
        }
    }

    /// Returns the duration that the given `fraction` of samples don't exceed.
    pub fn quantile(&mut self, share: f64) -> T {
        self.0.sort_unstable();
        let all: u64 = self.0.iter().map(|(_, count)| u64::from(*count)).sum();
        let wanted = (all as f64 * share).ceil() as u64;
        let mut seen = 0;
        let found = self.0.iter().find(|(_, count)| {
            seen += u64::from(*count);
            seen >= wanted
        });
        found.map_or_else(T::default, |(step, _)| *step)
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
    fn none_and_zero_are_kept_apart() {
        assert_eq!(Step::of(None).us(), None);
        assert_eq!(Step::of(Some(us(0))).us(), Some(us(0)));
        assert_eq!(Step::of(Some(us(1))).us(), Some(us(1)));
    }

    proptest! {
        #[test]
        fn summarised_duration_is_off_by_two_percent(us in 1_000i64..=86_400_000_000) {
            let back =
                Step(Step::of(Some(Micros::from_micros(us))).0 | 1).pair_us().expect("a duration");
            prop_assert!(
                (back.as_micros() - us).abs() as f64 <= 1.5 + us as f64 * 0.0199,
                "{us} became {back}"
            );
        }

        #[test]
        fn a_duration_is_off_by_at_most_one_percent(us in 1i64..=86_400_000_000) {
            let back = Step::of(Some(Micros::from_micros(us))).us().expect("a duration");
            prop_assert!(
                (back.as_micros() - us).abs() as f64 <= 0.5 + us as f64 * 0.0101,
                "{us} became {back}"
            );
        }
    }
}
