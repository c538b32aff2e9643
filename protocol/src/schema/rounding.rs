//! Works around `boon` using floating-point division for `multipleOf`, which makes it reject 19.99
//! as a multiple of 0.01.

use boon::{ErrorKind, ValidationError};

/// Returns `true` if the value would have been valid with exact decimal arithmetic.
pub(super) fn is_rounding_error(error: &ValidationError<'_, '_>) -> bool {
    match &error.kind {
        ErrorKind::MultipleOf { got, want } => {
            got.as_f64().zip(want.as_f64()).is_some_and(|(got, want)| {
                let quotient = got / want;
                (quotient - quotient.round()).abs() <= quotient.abs() * 4.0 * f64::EPSILON
            })
        }
        ErrorKind::AnyOf | ErrorKind::OneOf(None) => error.causes.iter().any(is_rounding_error),
        ErrorKind::Group
        | ErrorKind::Schema { .. }
        | ErrorKind::Reference { .. }
        | ErrorKind::AllOf => {
            !error.causes.is_empty() && error.causes.iter().all(is_rounding_error)
        }
        _ => false,
    }
}
