//! Loads the secrets referenced by a monitor or channel that is being created or updated.

use crate::{Problem, teams};
use hyperverge_control_base::keys::Keys;
use hyperverge_control_core::ids::{Id, SecretId};
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::people::teams::Ownership;
use hyperverge_control_core::secrets::named::{
    MAX_SECRETS_PER_RESOURCE, NamedSecrets, is_valid_name,
};
use hyperverge_control_store::Tx;
use hyperverge_control_store::named_secrets::{self, uses};
use hyperverge_protocol::problem::FieldProblem;
use std::collections::BTreeSet;

/// A set of `(field path, lowercase secret name)` pairs.
type SecretReferences = BTreeSet<(String, String)>;

/// The secrets referenced by a monitor or channel, and any errors in resolving them.
#[derive(Debug, Default)]
pub(in crate::v1) struct ResolvedSecrets {
    pub(in crate::v1) ids: Vec<SecretId>,
    pub(in crate::v1) secrets: NamedSecrets,
    pub(in crate::v1) problems: Vec<FieldProblem>,
    /// Whether a secret has no value, because a viewer's preview doesn't read from secret managers.
    pub(in crate::v1) has_unread_value: bool,
}

/// Loads the secrets named in `references`, provided that the caller's teams may use them.
///
/// `stored_resource` holds the ID and current references of the resource being updated. Text saved
/// before named secrets existed may look like a reference. It has no record of using the secret,
/// and is treated as literal text.
pub(in crate::v1) async fn load_referenced_secrets(
    tx: &mut Tx,
    keys: &Keys,
    caller: Caller,
    references: &SecretReferences,
    stored_resource: Option<(impl Id, SecretReferences)>,
) -> Result<ResolvedSecrets, Problem> {
    let organisation = caller.organisation;
    let mut resolved_secrets = ResolvedSecrets::default();
    let secrets_in_use = match &stored_resource {
        Some((owner, _)) if !references.is_empty() => {
            uses::list_secrets(tx, organisation, *owner).await?
        }
        _ => Vec::new(),
    };

    let mut seen_names = BTreeSet::new();
    for (field, name) in references
        .iter()
        .filter(|(_, name)| seen_names.insert(name))
        .take(MAX_SECRETS_PER_RESOURCE + 1)
    {
        let mut add_error =
            |message: &str| resolved_secrets.problems.push(FieldProblem::new(field, message));
        let is_existing_reference = stored_resource
            .iter()
            .flat_map(|(_, previous_references)| previous_references)
            .any(|(_, previous_name)| previous_name == name);
        let row = match secrets_in_use.iter().find(|row| row.name.eq_ignore_ascii_case(name)) {
            Some(row) => Some(row.clone()),
            None if is_existing_reference => continue,
            None if is_valid_name(name) => {
                let row = named_secrets::lock_shared(tx, organisation, name).await?;
                if let Some(row) = &row {
                    let ownership =
                        Ownership::from_field(format!("secret {}", row.name), row.team.as_ref());
                    teams::load_permissions(tx, caller).await?.check_use(ownership)?;
                }
                row
            }
            None => None,
        };

        if !caller.can_edit() && row.as_ref().is_some_and(|row| row.sealed_value.is_empty()) {
            resolved_secrets.has_unread_value = true;
            continue;
        }
        match row.map(|row| (row.id, row.decrypt(keys, organisation))) {
            _ if resolved_secrets.ids.len() == MAX_SECRETS_PER_RESOURCE => {
                add_error(&format!("uses more than {MAX_SECRETS_PER_RESOURCE} secrets"))
            }
            None => add_error("refers to a secret that does not exist"),
            Some((_, Err(_))) => add_error(
                "refers to a secret that cannot be decrypted; re-enter the secret's value",
            ),
            Some((id, Ok(secret))) => {
                resolved_secrets.ids.push(id);
                resolved_secrets.secrets.insert(name.clone(), secret);
            }
        }
    }
    Ok(resolved_secrets)
}
