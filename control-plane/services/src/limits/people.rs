//! Limits of accounts, tokens and the sign-in provider.

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// People and open invitations of an organisation.
pub const PEOPLE: usize = 2_000;
/// How long a user may take to sign in at the provider.
pub const JOURNEY: Duration = Duration::from_secs(600);
/// The longest answer of the sign-in provider, bytes.
pub const FETCHED_BYTES: usize = 1024 * 1024;
/// The longest `sub` of OpenID Connect, bytes.
pub const SUBJECT_BYTES: usize = 255;
/// When the sign-in provider is asked again after it gave no answer about the person, ms.
pub const PROVIDER_RETRY_MS: TimeDelta = TimeDelta::from_hours(1);
/// People about whom it is asked in one round.
pub const PROVIDER_CHECKS: usize = 100;
/// How long its answer confirms a person, ms.
pub const CONFIRMED_FOR_MS: TimeDelta = super::PROVIDER_CHECK_MS.saturating_mul(2);
