//! Limits what one client of the API may use, so that it cannot take the share of another one.
//!
//! | type | limits |
//! |---|---|
//! | [`Buckets`] | requests in a second, and sign-ins in a minute |
//! | [`Budget`] | memory of the requests that are under way |

mod buckets;
mod budget;

pub use buckets::{Buckets, Rate};
pub use budget::{Budget, Exhausted};
