//! Checks whether existing keys can be used. A missing key is not a problem here: the first start
//! creates it, and only the database knows whether this is the first.

use super::StartupError;
use hyperverge_control_base::keys::{self, KeyFileError, KeyKind};
use hyperverge_control_base::settings::Settings;

/// Every key that cannot be used, each read as `serve` reads it. `with_assignment` is false for a
/// process that needs only the public half of that key.
pub(super) fn judge(settings: &Settings, with_assignment: bool) -> Vec<StartupError> {
    let wrong = KeyKind::ALL.into_iter();
    let wrong = wrong.filter_map(|kind| keys::examine(settings, kind, with_assignment).err());
    wrong
        .filter(|error| !matches!(error, KeyFileError::Missing(_)))
        .map(StartupError::from)
        .collect()
}
