//! Identifies the actor behind an audit log entry.

use crate::users::User;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::{ActorId, OrganisationId};
use hyperverge_control_core::people::Caller;

/// The name under which a restore records the revocations that it carries over.
pub(crate) const RESTORE_ACTOR: &str = "backup restore";

/// The actor behind an audit log entry: a user, an API client, the SSO provider or a command run on
/// the host.
#[derive(Debug, Clone)]
pub struct Author {
    pub(super) organisation: OrganisationId,
    /// The account ID, or nil if the author has no account.
    pub(super) id: ActorId,
    /// The name to record. If `None`, the current name is looked up from `id`.
    pub(super) name: Option<String>,
    pub(super) network: Option<Network>,
}

impl Author {
    /// Creates the author for a user who acts on their own account without a session.
    pub fn from_user(user: &User, network: Network) -> Self {
        Self {
            id: user.id.into(),
            ..Self::unauthenticated(user.organisation, user.email.clone(), network)
        }
    }

    /// Creates the author for a sign-in attempt, which may not match any account.
    pub fn unauthenticated(organisation: OrganisationId, name: String, network: Network) -> Self {
        Self { organisation, id: ActorId::nil(), name: Some(name), network: Some(network) }
    }

    pub fn sso_provider(organisation: OrganisationId) -> Self {
        Self::system(organisation, "sign-in provider")
    }

    pub fn secret_manager(organisation: OrganisationId) -> Self {
        Self::system(organisation, "secret manager")
    }

    pub fn host_command(organisation: OrganisationId) -> Self {
        Self::system(organisation, "command on the host")
    }

    pub fn restore(organisation: OrganisationId) -> Self {
        Self::system(organisation, RESTORE_ACTOR)
    }

    fn system(organisation: OrganisationId, name: &str) -> Self {
        Self { organisation, id: ActorId::nil(), name: Some(name.to_owned()), network: None }
    }
}

impl From<&Caller> for Author {
    fn from(caller: &Caller) -> Self {
        let Caller { organisation, actor: id, network, .. } = *caller;
        Self { organisation, id, name: None, network: Some(network) }
    }
}
