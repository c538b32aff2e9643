//! Validates existing key files. Missing keys are allowed here, because they are created on first
//! startup and only the database can tell whether this is the first.

use super::StartupError;
use hyperverge_control_base::keys::{self, KeyFileError, KeyKind};
use hyperverge_control_base::settings::Settings;

/// Reads each key as `serve` does, and returns the errors. If `signs_assignments` is false, only
/// the public assignment key is needed.
pub(super) fn validate(settings: &Settings, signs_assignments: bool) -> Vec<StartupError> {
    let kinds = KeyKind::ALL.into_iter();
    let errors =
        kinds.filter_map(|kind| keys::load_fingerprints(settings, kind, signs_assignments).err());
    errors
        .filter(|error| !matches!(error, KeyFileError::Missing(_)))
        .map(StartupError::from)
        .collect()
}
