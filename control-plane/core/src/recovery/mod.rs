//! Proof of recovery, and the ways in which an incident can be resolved without such proof.

mod end;
mod proof;

pub use end::{EndKind, IncidentCloseReason, ResolutionOutcome, StoredResolution};
pub(crate) use proof::Observation;
pub use proof::{FailedRegion, Proof};
