//! Limits of accounts, tokens and the sign-in provider.

use hyperverge_control_core::time::TimeDelta;

/// Characters of a browser's or program's name that a session stores.
pub const CLIENT_CHARS: usize = 200;
/// The lifetime of a password reset link, ms.
pub const RESET_LIFE_MS: TimeDelta = TimeDelta::from_hours(1);
/// The lifetime of an invitation, ms.
pub const INVITATION_LIFE_MS: TimeDelta = TimeDelta::from_days(7);
/// API tokens of an organisation.
pub const API_TOKENS: usize = 1_000;
