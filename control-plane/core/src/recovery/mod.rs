//! Green needs evidence: what shows that a failure is over, and how else an incident can end.

mod end;
mod proof;

pub use end::{End, EndFacts, EndKind, Ending};
pub(crate) use proof::Observation;
pub use proof::{FailedRegion, Proof};
