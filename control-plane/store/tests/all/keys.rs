//! Encryption keys for store tests.

use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;

/// Generates a fresh set of random keys.
pub(crate) fn random_keys() -> Keys {
    Keys::generate(&mut clock::rng())
}
