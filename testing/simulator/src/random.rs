//! Deterministic random number generation.
//!
//! Each part of the simulation has its own stream, so that drawing more numbers in one part doesn't
//! affect the others, and targets behave identically under every alerting rule. ChaCha8 has a fixed
//! specification, so a seed produces the same run on every machine and with every version of the
//! RNG crate.

use hyperverge_control_core::ids::Id;
use rand::rngs::ChaCha8Rng;
use rand::{Rng, RngExt, SeedableRng};
use uuid::Uuid;

/// Identifies an independent random number stream.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stream {
    /// Used for generated names and the time offsets of check schedules.
    World = 1,
    /// Used for the delays between connection attempts.
    Reconnections = 2,
    /// Used for message arrival times.
    Links = 3,
    /// Used for transaction durations and replica selection.
    Control = 4,
    /// Used to generate scenarios.
    Scenarios = 5,
    /// Used to generate operator actions, overload limits and on-call situations.
    Operations = 6,
    /// Used to generate the scenarios of paired runs.
    Pairs = 7,
    /// Used to generate the scenarios that test independence.
    Neighbours = 8,
}

/// A seeded random number generator for one stream.
#[derive(Debug)]
pub struct Random(ChaCha8Rng);

impl Random {
    /// Creates the generator for the given seed and stream.
    pub fn new(seed: u64, stream: Stream) -> Self {
        let mut generator = ChaCha8Rng::seed_from_u64(seed);
        generator.set_stream(stream as u64);
        Self(generator)
    }

    /// Creates the generator for one check, so that its outcome doesn't depend on other events.
    pub fn for_check(seed: u64, monitor: usize, region: usize, due_at: i64) -> Self {
        let words = [seed, monitor as u64, region as u64, due_at.cast_unsigned()];
        let mut key = [0; 32];
        key.copy_from_slice(words.map(u64::to_le_bytes).as_flattened());
        Self(ChaCha8Rng::from_seed(key))
    }

    /// Returns a random number in `min..=max`.
    pub fn between(&mut self, min: i64, max: i64) -> i64 {
        if max <= min { min } else { self.0.random_range(min..=max) }
    }

    /// Returns `true` with the given probability.
    pub fn chance(&mut self, probability: f64) -> bool {
        probability > 0.0 && (probability >= 1.0 || self.0.random_bool(probability))
    }

    /// Returns a random element of `items`, or `None` if it is empty.
    pub fn choose<'a, T>(&mut self, items: &'a [T]) -> Option<&'a T> {
        let last_index = i64::try_from(items.len()).unwrap_or(i64::MAX) - 1;
        let index = usize::try_from(self.between(0, last_index)).unwrap_or(0);
        items.get(index)
    }

    /// Returns a random UUID.
    pub fn uuid<I: Id>(&mut self) -> I {
        I::from_uuid(Uuid::from_u128(self.0.random()))
    }

    /// Returns the underlying generator.
    pub fn rng(&mut self) -> &mut impl Rng {
        &mut self.0
    }
}
