//! Limits for accounts, tokens and SSO.

use hyperverge_control_core::time::TimeDelta;

/// Maximum length of the browser or client name stored with a session.
pub const MAX_CLIENT_NAME_CHARS: usize = 200;
/// Lifetime of a password reset link.
pub const PASSWORD_RESET_TTL: TimeDelta = TimeDelta::from_hours(1);
/// Lifetime of an invitation.
pub const INVITATION_TTL: TimeDelta = TimeDelta::from_days(7);
/// Maximum number of API tokens per organisation.
pub const MAX_API_TOKENS: usize = 1_000;
