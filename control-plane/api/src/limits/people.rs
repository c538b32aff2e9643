//! Limits for accounts, tokens and SSO.

use hyperverge_control_core::time::TimeDelta;

/// Maximum length of the browser or client name stored with a session.
pub const CLIENT_CHARS: usize = 200;
/// Lifetime of a password reset link.
pub const RESET_LIFE_MS: TimeDelta = TimeDelta::from_hours(1);
/// Lifetime of an invitation.
pub const INVITATION_LIFE_MS: TimeDelta = TimeDelta::from_days(7);
/// Maximum number of API tokens per organisation.
pub const API_TOKENS: usize = 1_000;
