//! Keys for the tests of the store.

use hyperverge_control_base::clock;
use hyperverge_control_base::keys::Keys;

/// For what is sealed, in tests that open nothing.
pub(crate) fn keys() -> Keys {
    Keys::generate(&mut clock::rng())
}
