//! Decides when the control plane backs itself up and renews its own certificates, and what a
//! restore keeps.

mod backup;
mod certificate;
mod restore;
pub mod revocations;

pub use backup::{BackupSchedule, database_reserve_bytes};
pub use certificate::{CertificateStatus, OrderFailure, Renewal, RenewalInfo, Validity};
pub use restore::next_revision;
