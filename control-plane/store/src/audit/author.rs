//! Who caused an entry of the audit log.

use crate::users::User;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::{OrganisationId, UserId};
use hyperverge_control_core::people::Caller;

/// A person, a program, the sign-in provider, or a command on the host.
#[derive(Debug, Clone)]
pub struct Author {
    pub(super) organisation: OrganisationId,
    /// Nil for an author without an account.
    pub(super) id: UserId,
    /// `None`: the present name of `id`.
    pub(super) name: Option<String>,
    pub(super) network: Option<Network>,
}

impl Author {
    /// A person who acts on their own account without a session.
    pub fn person(user: &User, network: Network) -> Self {
        Self { id: user.id, ..Self::visitor(user.organisation, user.email.clone(), network) }
    }

    /// A person who tries to sign in, and may have no account.
    pub fn visitor(organisation: OrganisationId, name: String, network: Network) -> Self {
        Self { organisation, id: UserId::nil(), name: Some(name), network: Some(network) }
    }

    pub fn provider(organisation: OrganisationId) -> Self {
        Self::system(organisation, "sign-in provider")
    }

    pub fn secret_manager(organisation: OrganisationId) -> Self {
        Self::system(organisation, "secret manager")
    }

    pub fn host(organisation: OrganisationId) -> Self {
        Self::system(organisation, "command on the host")
    }

    fn system(organisation: OrganisationId, name: &str) -> Self {
        Self { organisation, id: UserId::nil(), name: Some(name.to_owned()), network: None }
    }
}

impl From<&Caller> for Author {
    fn from(caller: &Caller) -> Self {
        let Caller { organisation, user: id, network, .. } = *caller;
        Self { organisation, id, name: None, network: Some(network) }
    }
}
