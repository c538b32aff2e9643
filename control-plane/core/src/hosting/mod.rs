//! Decides when the control plane backs itself up, renews its own certificates and deletes old
//! data, and what a restore keeps.

mod backup;
mod certificate;
mod restore;
mod retention_clock;
pub mod revocations;

pub use backup::{BackupSchedule, database_reserve_bytes, has_outgrown_backup};
pub use certificate::{CertificateStatus, OrderFailure, Renewal, RenewalInfo, Validity};
pub use restore::next_revision;
pub use retention_clock::advance_retention_clock;
