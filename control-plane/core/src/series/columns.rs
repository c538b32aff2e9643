//! Columnar compression for the numeric fields of a day's checks.

use pco::ChunkConfig;
use pco::standalone::{simple_compress, simple_decompress};

/// Maximum number of checks in a day, allowing for one per second plus confirmation checks.
const ROWS: usize = 200_000;

/// Error returned when a packed day can't be decoded.
#[derive(Debug, thiserror::Error)]
#[error("a packed day cannot be read: {0}")]
pub struct Unreadable(pub(super) String);

impl Unreadable {
    pub(super) fn because(error: impl ToString) -> Self {
        Self(error.to_string())
    }
}

/// A compressed column of integers.
///
/// The values are stored in `narrow` (32-bit) or `wide` (64-bit). If both are empty, value `i` is
/// `first + step * i`.
#[derive(Clone, PartialEq, prost::Message)]
pub(super) struct Column {
    #[prost(sint64, tag = "1")]
    first: i64,
    #[prost(sint64, tag = "2")]
    step: i64,
    #[prost(bytes = "vec", tag = "3")]
    narrow: Vec<u8>,
    #[prost(bytes = "vec", tag = "4")]
    wide: Vec<u8>,
}

impl Column {
    pub(super) fn pack(numbers: &[i64]) -> Self {
        let first = numbers.first().copied().unwrap_or(0);
        let step = numbers.get(1).map_or(0, |second| second.wrapping_sub(first));
        if numbers.windows(2).all(|pair| pair[1].wrapping_sub(pair[0]) == step) {
            return Self { first, step, ..Self::default() };
        }

        // Compression only fails for an invalid configuration, so the errors below are ignored.
        let config = ChunkConfig::default();
        let narrow: Result<Vec<i32>, _> = numbers.iter().map(|one| i32::try_from(*one)).collect();
        match narrow {
            Ok(numbers) => Self {
                narrow: simple_compress(&numbers, &config).unwrap_or_default(),
                ..Self::default()
            },
            Err(_) => Self {
                wide: simple_compress(numbers, &config).unwrap_or_default(),
                ..Self::default()
            },
        }
    }

    pub(super) fn unpack(&self, rows: usize) -> Result<Vec<i64>, Unreadable> {
        if rows > ROWS {
            return Err(Unreadable(format!("it says that it has {rows} checks")));
        }

        let numbers = if !self.wide.is_empty() {
            simple_decompress::<i64>(&self.wide).map_err(Unreadable::because)?
        } else if !self.narrow.is_empty() {
            let narrow = simple_decompress::<i32>(&self.narrow).map_err(Unreadable::because)?;
            narrow.into_iter().map(i64::from).collect()
        } else {
            let at = |place: usize| self.step.wrapping_mul(place as i64).wrapping_add(self.first);
            (0..rows).map(at).collect()
        };

        match numbers.len() == rows {
            true => Ok(numbers),
            false => Err(Unreadable(format!("a column has {} of {rows} numbers", numbers.len()))),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;
    use prost::Message;

    #[test]
    fn what_grows_evenly_takes_a_few_bytes() {
        let due: Vec<i64> =
            (0..2_880).map(|slot| 1_700_000_000_000_000 + slot * 30_000_000).collect();
        assert!(Column::pack(&due).encoded_len() < 20);
    }

    proptest! {
        #[test]
        fn numbers_come_back(numbers in proptest::collection::vec(any::<i64>(), 0..300)) {
            let column = Column::pack(&numbers);
            prop_assert_eq!(column.unpack(numbers.len()).expect("readable"), numbers);
        }

        #[test]
        fn damaged_bytes_are_no_panic(
            numbers in proptest::collection::vec(0i64..500, 2..300),
            place: proptest::sample::Index, byte: u8,
        ) {
            let mut column = Column::pack(&numbers);
            if !column.narrow.is_empty() {
                let place = place.index(column.narrow.len());
                column.narrow[place] = byte;
            }
            // Decoding may succeed or fail, but must not panic.
            drop(column.unpack(numbers.len()));
        }
    }
}
