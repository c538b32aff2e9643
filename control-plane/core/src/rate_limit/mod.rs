//! Per-client API limits, which stop one client from starving the others.
//!
//! | Type | Limits |
//! |---|---|
//! | [`TokenBuckets`] | Requests per second and sign-ins per minute |
//! | [`MemoryBudget`] | Memory used by in-flight requests |

mod buckets;
mod budget;

pub use buckets::{Rate, TokenBuckets};
pub use budget::{BudgetExhausted, MemoryBudget};
