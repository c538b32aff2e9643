//! Applies secrets defined in configuration files.

use super::create::insert;
use super::delete::end;
use super::revision::{SecretChange, revise};
use crate::input::JsonBody;
use crate::resource::record;
use crate::v1::apply::Put;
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
    pub(in crate::v1) async fn put(
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        (present, values): (Option<SecretId>, &SourceValues),
    ) -> Result<Put, Problem> {
        let (organisation, draft) =
            (caller.organisation, body.copied::<types::NewNamedSecret>(&returned::SECRET)?);
        if let Some(before) = SECRETS.lock_optional(tx, organisation, present).await? {
            let change = (draft.map(SecretChange::from), values);
            let (secret, changes) = revise(tx, api, caller, before, change).await?;
            return Ok(Put { id: Some(secret.id), name: secret.name, is_new: false, changes });
        }

        if caller.role < Role::Admin {
            return Err(Problem::forbidden("only admins create a secret"));
        }
        let secret = insert(tx, api, organisation, draft, values).await?;
        let changes = Diff::added(&secret);
        record(tx, &caller, "created", "secret", &secret, changes.clone()).await?;
        Ok(Put { id: Some(secret.id), name: secret.name, is_new: true, changes: changes.into() })
    }

    /// Deletes a secret. Returns its name, or `None` if it does not exist.
    pub(in crate::v1) async fn end(
        tx: &mut Tx,
        caller: Caller,
        id: SecretId,
    ) -> Result<Option<String>, Problem> {
        let Some(row) = SECRETS.lock(tx, caller.organisation, id).await? else { return Ok(None) };
        if caller.role < Role::Admin {
            return Err(Problem::forbidden("only admins delete a secret"));
        }
        end(tx, &caller, &row).await?;
        Ok(Some(row.name))
    }
}
