//! Looks up the email addresses of users who acted on an incident.

use crate::Problem;
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{ActorId, OrganisationId};
use hyperverge_control_store::{Tx, users};
use std::collections::BTreeMap;

/// Email addresses keyed by user ID.
#[derive(Debug, Default)]
pub(super) struct UserEmails(BTreeMap<ActorId, String>);

impl UserEmails {
    /// Loads the email addresses of the given users.
    pub(super) async fn load(
        tx: &mut Tx,
        organisation: OrganisationId,
        ids: impl IntoIterator<Item = ActorId>,
    ) -> Result<Self, Problem> {
        let mut ids: Vec<ActorId> = ids.into_iter().collect();
        ids.sort_unstable();
        ids.dedup();
        if ids.is_empty() {
            return Ok(Self::default());
        }
        Ok(Self(users::display_names(tx, organisation, ids).await?.into_iter().collect()))
    }

    /// Returns the API representation of a user.
    pub(super) fn user_response(&self, id: ActorId) -> types::Person {
        types::Person { id: id.as_uuid(), email: self.0.get(&id).cloned(), name: None }
    }

    /// Returns the user's email address, or a placeholder if the user has been removed.
    pub(super) fn display_name(&self, id: ActorId) -> String {
        self.0.get(&id).cloned().unwrap_or_else(|| "a removed user".to_owned())
    }
}
