//! Limits for accounts, tokens and SSO.

use hyperverge_control_core::time::TimeDelta;
use std::time::Duration;

/// Maximum number of users per organisation, including pending invitations.
pub const MAX_USERS: usize = 2_000;
/// How long a user has to complete a sign-in at the SSO provider.
pub const SSO_FLOW_TIMEOUT: Duration = Duration::from_secs(600);
/// Maximum size of a response from the SSO provider.
pub const MAX_FETCH_RESPONSE_BYTES: usize = 1024 * 1024;
/// Maximum length of an OpenID Connect `sub` claim.
pub const MAX_SUBJECT_BYTES: usize = 255;
/// Delay before retrying after an inconclusive attempt to revalidate a user with the SSO provider.
pub const SSO_RETRY_DELAY: TimeDelta = TimeDelta::from_hours(1);
/// Maximum number of users revalidated with the SSO provider per run.
pub const SSO_REVALIDATION_BATCH_SIZE: usize = 100;
/// How long a user counts as verified after the SSO provider last confirmed their access.
pub const SSO_CONFIRMATION_TTL: TimeDelta = super::SSO_REVALIDATION_INTERVAL.saturating_mul(2);
