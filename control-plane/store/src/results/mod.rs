//! Step 4: results, one for each check, and missed slots.
//!
//! | table | has |
//! |---|---|
//! | `checks` | recent results, and always the newest of each series |
//! | `segments` | older results, packed by day (`../segments.rs`) |
//! | `results` | what an older version stored, until it is converted (`old.rs`) |
//!
//! To read a time range, use [`mod@span`], which reads all three. If you need only the newest results,
//! read `checks`.
//!
//! The key is the time when the slot was due, so the first commit wins, and a second copy is a
//! duplicate. Thousands of rows arrive together, so each database has its own insert
//! (`sqlite/results.rs`, `postgres/results.rs`).

mod current;
mod evidence;
mod insert;
mod newest;
pub(crate) mod old;
mod outcomes;
mod read;
mod recent;
mod search;
mod span;
mod spans;
mod timings;

use hyperverge_control_core::ids::{OrganisationId, RegionId};
use hyperverge_control_core::time::Timestamp;

pub use current::{CurrentResult, current};
pub use evidence::{Evidence, evidence};
pub use hyperverge_control_core::results::{NewMissed, NewResult, missed_word};
pub(crate) use insert::NewCheck;
pub use insert::{insert, insert_all, insert_missed};
pub use newest::newest;
pub use old::watched;
pub use outcomes::Outcomes;
pub use read::{Filter, Position, StoredResult, page, seen};
pub(crate) use recent::recent;
pub use search::{Found, search};
pub use span::{Direction, count, latest, span};
pub use spans::{SeriesRange, spans};
pub use timings::{timings, timings_from};

/// Where a batch came from. Everything but `complete_through` is verified, and not taken from the
/// batch.
#[derive(Debug, Clone)]
pub struct Origin {
    pub organisation_id: OrganisationId,
    pub region_id: RegionId,
    pub agent_id: String,
    pub undated: bool,
    pub received_at: Timestamp,
    /// The agent had reported everything up to this time, if the batch says so.
    pub complete_through: Option<Timestamp>,
}
