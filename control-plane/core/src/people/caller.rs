//! The identity behind a request: either a user or an API token.

use super::Role;
use crate::client_address::Network;
use crate::ids::{ActorId, OrganisationId, SessionId};
use serde::{Deserialize, Serialize};

/// An authenticated caller, as currently recorded in the database.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct Caller {
    pub organisation: OrganisationId,
    pub actor: ActorId,
    pub role: Role,
    /// Whether the caller is a viewer who belongs to a [team](super::teams).
    pub is_team_editor: bool,
    /// ID of this session's refresh token family, or `None` for an API token.
    pub token_family: Option<SessionId>,
    pub network: Network,
}

impl Caller {
    /// Returns `true` if the caller may change at least some resources.
    pub fn can_edit(&self) -> bool {
        self.role >= Role::Editor || self.is_team_editor
    }

    /// Returns `true` if a write may include changes that need an admin. This doesn't authorise the
    /// write itself. Viewers qualify because they can only preview files that somebody else applies.
    pub fn can_stage_admin_changes(&self) -> bool {
        self.role >= Role::Admin || !self.can_edit()
    }
}
