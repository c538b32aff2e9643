//! Who caused an entry of the audit log.

use crate::users::User;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::people::Caller;
use uuid::Uuid;

/// A person, a program, the sign-in provider, or a command on the host.
#[derive(Debug, Clone)]
pub struct Author {
    pub(super) organisation: Uuid,
    /// Nil for an author without an account.
    pub(super) id: Uuid,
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
    pub fn visitor(organisation: Uuid, name: String, network: Network) -> Self {
        Self { organisation, id: Uuid::nil(), name: Some(name), network: Some(network) }
    }

    pub fn provider(organisation: Uuid) -> Self {
        Self::system(organisation, "sign-in provider")
    }

    pub fn secret_manager(organisation: Uuid) -> Self {
        Self::system(organisation, "secret manager")
    }

    pub fn host(organisation: Uuid) -> Self {
        Self::system(organisation, "command on the host")
    }

    fn system(organisation: Uuid, name: &str) -> Self {
        Self { organisation, id: Uuid::nil(), name: Some(name.to_owned()), network: None }
    }
}

impl From<&Caller> for Author {
    fn from(caller: &Caller) -> Self {
        let Caller { organisation, user: id, network, .. } = *caller;
        Self { organisation, id, name: None, network: Some(network) }
    }
}
