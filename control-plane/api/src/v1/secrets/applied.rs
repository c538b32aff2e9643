//! Applies secrets defined in configuration files.

use super::create::insert;
use super::delete::delete_locked_secret;
use super::revision::{SecretChange, update_locked_secret};
use crate::input::JsonBody;
use crate::resource::audit_change;
use crate::v1::apply::UpsertOutcome;
use crate::{Api, Problem, returned};
use hyperverge_api_types as types;
use hyperverge_control_core::audit::Diff;
use hyperverge_control_core::ids::SecretId;
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_services::secrets::SourceValues;
use hyperverge_control_store::Tx;
use hyperverge_control_store::named_secrets::SECRETS;

pub(in crate::v1) struct Secrets;

impl Secrets {
    /// Creates a secret, or updates the secret with `existing_id`. `values` holds the values
    /// already fetched from external sources.
    pub(in crate::v1) async fn upsert(
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        existing_id: Option<SecretId>,
        values: &SourceValues,
    ) -> Result<UpsertOutcome, Problem> {
        let organisation = caller.organisation;
        let draft = body.parse_create::<types::NewNamedSecret>(&returned::SECRET)?;
        if let Some(old_row) = SECRETS.lock_optional(tx, organisation, existing_id).await? {
            let (secret, changes) = update_locked_secret(
                tx,
                api,
                caller,
                old_row,
                draft.map(SecretChange::from),
                values,
            )
            .await?;
            return Ok(UpsertOutcome {
                id: Some(secret.id),
                name: secret.name,
                is_new: false,
                changes,
            });
        }

        if caller.role < Role::Admin {
            return Err(Problem::forbidden("only admins create a secret"));
        }
        let secret = insert(tx, api, organisation, draft, values).await?;
        let changes = Diff::added(&secret);
        audit_change(tx, &caller, "created", "secret", &secret, changes.clone()).await?;
        Ok(UpsertOutcome {
            id: Some(secret.id),
            name: secret.name,
            is_new: true,
            changes: changes.into(),
        })
    }

    /// Deletes a secret. Returns its name, or `None` if it does not exist.
    pub(in crate::v1) async fn delete(
        tx: &mut Tx,
        caller: Caller,
        id: SecretId,
    ) -> Result<Option<String>, Problem> {
        let Some(row) = SECRETS.lock(tx, caller.organisation, id).await? else { return Ok(None) };
        if caller.role < Role::Admin {
            return Err(Problem::forbidden("only admins delete a secret"));
        }
        delete_locked_secret(tx, &caller, &row).await?;
        Ok(Some(row.name))
    }
}
