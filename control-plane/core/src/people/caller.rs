//! The identity behind a request: either a user or an API token.

use super::Role;
use crate::client_address::Network;
use crate::ids::{OrganisationId, SessionId, UserId};

/// An authenticated caller, as currently recorded in the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Caller {
    pub organisation: OrganisationId,
    /// ID of the user or API token.
    pub user: UserId,
    pub role: Role,
    /// ID of this session's refresh token family, or `None` for an API token.
    pub token_family: Option<SessionId>,
    pub network: Network,
}
