//! Endpoints for named secrets, which can be shared between monitors and channels.

mod ephemeral;
mod references;
mod sharing;
mod write;

pub(super) use ephemeral::resolve_ephemeral_secrets;
pub(super) use references::{ResolvedSecrets, load_referenced_secrets};
pub(super) use sharing::remaining_use_warnings;
pub(super) use write::propagate_changes;

use crate::caller::require_role;
use crate::limits::MAX_LISTED_SECRET_USES;
use crate::resource::{Context, Endpoints, Identity, Kind, Resource, Schemas};
use crate::{Api, Problem, Timestamp as ApiTimestamp};
use hyperverge_api_types as types;
use hyperverge_control_core::ids::{OrganisationId, SecretId};
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_core::secrets::source::{SecretReader, SecretSource};
use hyperverge_control_services::secrets::{SecretManagers, SourceValues};
use hyperverge_control_store::named_secrets::{self, StoredSecret, uses};
use hyperverge_control_store::{StoreError, Tx, names, organisations};
use utoipa_axum::router::OpenApiRouter;

/// Maximum number of monitors and channels that an error or warning lists.
const MAX_NAMES_IN_MESSAGE: u8 = 5;

pub(super) const KIND: Kind = Kind {
    schemas: Some(Schemas { response: "Secret", request: "NewNamedSecret", patch: "SecretChange" }),
    file_kind: "Secret",
    names: Some(&names::SECRETS),
    create_role: Role::Admin,
    read_only_fields: &[
        "uses",
        "used_by",
        "value_changed_at",
        "refreshed_at",
        "failing_since",
        "failure",
    ],
    has_bulk_updates: true,
    audits_new_name: true,
    after_commit: |api| {
        api.shared.wake_signals.planner.notify_one();
        api.shared.wake_signals.delivery.notify_one();
    },
    ..Kind::new("/secrets", "secret", "monitors")
};

pub(super) fn router() -> OpenApiRouter<Api> {
    Endpoints::<types::Secret>::new()
        .list(
            "list_secrets",
            "Lists named secrets, oldest first. Secret values are never returned.",
        )
        .create(
            "create_secret",
            "Creates a named secret. If `source` is set, the value is fetched immediately, and \
             the request fails if it cannot be read.",
        )
        .get(
            "get_secret",
            "Returns a named secret's metadata and the resources that use it. The value is \
             never returned.",
        )
        .put(
            "replace_secret",
            "Replaces a named secret. If both `value` and `source` are omitted, the current \
             value is kept.",
        )
        .patch(
            "change_secret",
            "Updates a named secret. Editors can only change `value`, which takes effect within \
             seconds for all monitors and channels that use the secret.",
        )
        .delete(
            "delete_secret",
            "Deletes a named secret. Fails if any monitor or channel uses the secret.",
        )
        .into_router()
}

impl Resource for types::Secret {
    type Row = StoredSecret;

    const KIND: &'static Kind = &KIND;

    fn identity(&self) -> Identity<'_> {
        Identity { id: self.id, name: &self.name, revision: self.revision }
    }

    async fn from_rows(ctx: &mut Context<'_>, rows: Vec<Self::Row>) -> Result<Vec<Self>, Problem> {
        let mut secrets = Vec::new();
        for row in rows {
            secrets.push(load_secret_view(ctx.tx, ctx.organisation, row).await?);
        }
        Ok(secrets)
    }

    async fn delete(ctx: &mut Context<'_>, row: Self::Row) -> Result<bool, Problem> {
        // Editors can reach this through `apply`.
        if !ctx.caller.can_stage_admin_changes() {
            require_role(ctx.caller, KIND.create_role)?;
        }
        require_unused(ctx.tx, ctx.organisation, row.id, "deleted").await?;
        named_secrets::delete(ctx.tx, ctx.organisation, row.id).await?;
        Ok(true)
    }
}

async fn load_secret_view(
    tx: &mut Tx,
    organisation: OrganisationId,
    row: StoredSecret,
) -> Result<types::Secret, StoreError> {
    let owners =
        uses::list_owners(tx, organisation, row.id, MAX_LISTED_SECRET_USES).await?.into_iter();
    let used_by = owners.map(|uses::Owner { kind, id, name }| types::SecretUse { kind, id, name });
    Ok(types::Secret {
        id: row.id.as_uuid(),
        uses: uses::count(tx, organisation, row.id).await?,
        used_by: used_by.collect(),
        name: row.name,
        team: row.team,
        hosts: row.hosts,
        source: row.source,
        value_changed_at: ApiTimestamp::from(row.value_changed_at),
        refreshed_at: row.refreshed_at.map(ApiTimestamp::from),
        failing_since: row.failing_since.map(ApiTimestamp::from),
        failure: row.failure,
        revision: row.revision,
        created_at: ApiTimestamp::from(row.created_at),
        updated_at: ApiTimestamp::from(row.updated_at),
    })
}

/// Fetches secret values from external secret managers. This can take seconds, so call it before
/// starting a transaction.
///
/// Fetches nothing unless the caller is an admin, because only admins can set a source.
pub(super) async fn fetch_external_values(
    api: &Api,
    caller: Caller,
    sources: Vec<String>,
) -> Result<SourceValues, Problem> {
    let sources: Vec<SecretSource> = sources.iter().filter_map(|text| text.parse().ok()).collect();
    if sources.is_empty() || caller.role < Role::Admin {
        return Ok(SourceValues::new());
    }
    let primary = organisations::primary_id(&mut api.shared.store.read().await?).await?;
    let reader = SecretReader { organisation: caller.organisation, primary };
    let managers = SecretManagers::new(&api.shared.settings(), api.shared.roots());
    Ok(managers.fetch_all(reader, sources).await)
}

/// Returns an error if any monitor or channel uses the secret.
async fn require_unused(
    tx: &mut Tx,
    organisation: OrganisationId,
    id: SecretId,
    action: &str,
) -> Result<(), Problem> {
    let owners = uses::list_owners(tx, organisation, id, MAX_NAMES_IN_MESSAGE.into()).await?;
    let names: Vec<String> =
        owners.iter().map(|owner| format!("{} {}", owner.kind, owner.name)).collect();
    if names.is_empty() {
        Ok(())
    } else {
        Err(Problem::conflict(format!(
            "this secret is in use, so it cannot be {action}: {}",
            names.join(", ")
        )))
    }
}
