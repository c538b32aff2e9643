//! Keeps monitor revisions unique after a backup is restored.

use crate::time::{TimeDelta, Timestamp};

/// Returns the revision that follows `revision`, which was stored at `updated_at`.
///
/// A restore loses the revisions after the backup, but agents still have their checks and results.
/// The first edit after a restore therefore skips one number for every second in which an edit may
/// have been lost. Restoring the same backup again later skips further.
pub fn next_revision(revision: i64, updated_at: Timestamp, restored_at: Option<Timestamp>) -> i64 {
    let skipped_count = restored_at.map_or(0, |at| (at - updated_at) / TimeDelta::from_secs(1));
    revision + 1 + skipped_count.max(0)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::time::units::ts;

    #[test]
    fn only_first_edit_after_restore_skips_revisions() {
        assert_eq!(next_revision(3, ts(0), None), 4);
        assert_eq!(next_revision(3, ts(0), Some(ts(60_000))), 64);
        assert_eq!(next_revision(64, ts(70_000), Some(ts(60_000))), 65);
    }
}
