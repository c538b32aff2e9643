//! Works around `boon` using floating-point division for `multipleOf`, which makes it reject 19.99
//! as a multiple of 0.01.

use boon::{ErrorKind, ValidationError};

/// Returns `true` if the value would have been valid with exact decimal arithmetic.
pub(super) fn explains(error: &ValidationError<'_, '_>) -> bool {
    match &error.kind {
        ErrorKind::MultipleOf { got, want } => {
            got.as_f64().zip(want.as_f64()).is_some_and(|(got, want)| {
                let times = got / want;
                (times - times.round()).abs() <= times.abs() * 4.0 * f64::EPSILON
            })
        }
        ErrorKind::AnyOf | ErrorKind::OneOf(None) => error.causes.iter().any(explains),
        ErrorKind::Group
        | ErrorKind::Schema { .. }
        | ErrorKind::Reference { .. }
        | ErrorKind::AllOf => !error.causes.is_empty() && error.causes.iter().all(explains),
        _ => false,
    }
}
