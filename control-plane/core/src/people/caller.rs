//! Who makes a request: a person, or a program with an API token.

use super::Role;
use crate::client_address::Network;
use crate::ids::{OrganisationId, SessionId, UserId};

/// A signed-in caller, as the database knows them at the moment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Caller {
    pub organisation: OrganisationId,
    /// The person, or the API token.
    pub user: UserId,
    pub role: Role,
    /// The family of refresh tokens of this sign-in. A program has none.
    pub family: Option<SessionId>,
    pub network: Network,
}
