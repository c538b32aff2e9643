//! Validates and stores updates to a secret.

use super::{load_secret_view, map_name_conflict, require_unused};
use crate::input::null_as_default;
use crate::{Api, Problem};
use hyperverge_api_types as types;
use hyperverge_control_core::audit::Diff;
use hyperverge_control_core::ids::{OrganisationId, SecretId};
use hyperverge_control_core::people::{Caller, Role};
use hyperverge_control_core::secrets::MARKER;
use hyperverge_control_core::secrets::named::{
    INVALID_NAME_MESSAGE, is_valid_name, normalise_hosts, normalise_value,
};
use hyperverge_control_core::secrets::source::SecretSource;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::secrets::{PropagateError, SourceValues, propagate_to_owners};
use hyperverge_control_store::audit::{self, AuditEvent, Changes};
use hyperverge_control_store::named_secrets::{SECRETS, StoredSecret};
use hyperverge_control_store::{Record, Tx};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::problem::FieldProblem;
use serde::Deserialize;

/// The secret fields to update. Omitted fields are left unchanged. Editors can only change `value`.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct SecretChange {
    /// The new name. A secret cannot be renamed while it is in use.
    name: Option<String>,
    /// The hosts that the secret may be sent to. Must include every host that a monitor or channel
    /// currently sends it to.
    hosts: Option<Vec<String>>,
    /// The new value, which applies to all monitors and channels that use the secret.
    value: Option<String>,
    /// The external source to read the value from. Set to null to keep the current value and stop
    /// refreshing it.
    #[schema(value_type = Option<String>)]
    #[serde(default, deserialize_with = "null_as_default")]
    pub(super) source: Option<Option<String>>,
}

impl From<types::NewNamedSecret> for SecretChange {
    fn from(types::NewNamedSecret { name, hosts, value, source }: types::NewNamedSecret) -> Self {
        Self { name: Some(name), hosts: Some(hosts), value, source: Some(source) }
    }
}

/// Updates a secret that the caller has already locked. Returns the updated secret and the changed
/// fields, which must then be passed to [`propagate_changes`].
pub(super) async fn update_locked_secret(
    tx: &mut Tx,
    api: &Api,
    caller: Caller,
    old_row: StoredSecret,
    change: Draft<SecretChange>,
    values: &SourceValues,
) -> Result<(types::Secret, Changes), Problem> {
    let organisation = caller.organisation;
    let now = tx.now().await?;
    let forbidden =
        || Problem::forbidden("only admins change the name, hosts and source of a secret");
    let source = change
        .value
        .source
        .as_ref()
        .map(|source| source.as_ref().and_then(|source| source.parse().ok()));
    let current_source =
        old_row.source.as_ref().and_then(|source| source.parse::<SecretSource>().ok());
    if caller.role < Role::Admin && source.is_some_and(|source| source != current_source) {
        return Err(forbidden());
    }

    let mut row = apply_change(api, organisation, old_row.clone(), change, values, now)?;
    if caller.role < Role::Admin && (&row.name, &row.hosts) != (&old_row.name, &old_row.hosts) {
        return Err(forbidden());
    }

    let old_secret = load_secret_view(tx, organisation, old_row.clone()).await?;
    if row == old_row {
        return Ok((old_secret, Changes::new()));
    }
    if !row.name.eq_ignore_ascii_case(&old_row.name) {
        require_unused(tx, organisation, row.id, "renamed").await?;
    }

    row.bump_revision(now);
    SECRETS.update(tx, organisation, &row).await.map_err(map_name_conflict)?;
    let has_new_value = row.sealed_value != old_row.sealed_value;
    let new_secret = load_secret_view(tx, organisation, row).await?;

    let mut changes = Diff::between(&old_secret, &new_secret);
    if has_new_value {
        changes.add_secret_change("value");
    }
    let id = new_secret.id.to_string();
    let entry = AuditEvent {
        action: "changed",
        kind: "secret",
        id,
        name: &new_secret.name,
        changes: changes.clone(),
    };
    audit::record(tx, &caller, entry).await?;
    Ok((new_secret, changes.into()))
}

/// Validates a secret's `changes` against the monitors and channels that use it, and updates them
/// with any new value.
pub(in crate::v1) async fn propagate_changes(
    tx: &mut Tx,
    api: &Api,
    organisation: OrganisationId,
    secret: SecretId,
    changes: &Changes,
) -> Result<(), Problem> {
    let [hosts_changed, value_changed] =
        ["hosts", "value"].map(|field| changes.contains_key(field));
    if !hosts_changed && !value_changed {
        return Ok(());
    }
    propagate_to_owners(tx, &api.shared.keys, organisation, secret, value_changed).await.map_err(
        |error| match error {
            PropagateError::Store(error) => error.into(),
            validation_error => Problem::invalid_field(
                if hosts_changed { "hosts" } else { "value" },
                validation_error.to_string(),
            ),
        },
    )
}

/// Applies a change to `row`, returning either the updated row or all validation errors.
pub(super) fn apply_change(
    api: &Api,
    organisation: OrganisationId,
    mut row: StoredSecret,
    draft: Draft<SecretChange>,
    values: &SourceValues,
    now: Timestamp,
) -> Result<StoredSecret, Problem> {
    let change = &draft.value;
    let mut problems = Vec::new();
    row.name = change.name.as_deref().map_or(row.name, |name| name.trim().to_owned());
    problems.extend(
        (!is_valid_name(&row.name)).then(|| FieldProblem::new("name", INVALID_NAME_MESSAGE)),
    );
    match change.hosts.as_deref().map(normalise_hosts) {
        Some(Ok(hosts)) => row.hosts = hosts,
        Some(Err(errors)) => problems.extend(errors),
        None => {}
    }
    match resolve_new_value(&mut row, change, values, now) {
        Ok(Some(value)) => drop(row.set_value(&api.shared.keys, organisation, &value, now)),
        Ok(None) => {}
        Err(problem) => problems.push(problem),
    }
    draft.into_result(problems).map(|_| row).map_err(Problem::invalid)
}

/// Updates the row's source, and returns the secret's new value if the change provides one.
fn resolve_new_value(
    row: &mut StoredSecret,
    change: &SecretChange,
    values: &SourceValues,
    now: Timestamp,
) -> Result<Option<String>, FieldProblem> {
    let source =
        change.source.as_ref().unwrap_or(&row.source).as_deref().map(str::parse::<SecretSource>);
    let source =
        source.transpose().map_err(|error| FieldProblem::new("source", error.to_string()))?;
    let source_text = source.as_ref().map(ToString::to_string);
    let source_changed = source_text != row.source;
    if source_changed {
        (row.refreshed_at, row.failing_since, row.failure) =
            (source_text.as_ref().map(|_| now), None, None);
        row.source = source_text;
    }

    let field_error = |field, message: &str| FieldProblem::new(field, message);
    match (source, change.value.as_deref().filter(|value| *value != MARKER)) {
        (Some(_), Some(_)) => {
            Err(field_error("value", "must be absent while the secret has a `source`"))
        }
        (Some(source), None) if source_changed => match values.get(&source) {
            Some(Ok(value)) => Ok(Some(value.clone())),
            Some(Err(error)) => Err(field_error("source", &format!("cannot be read: {error}"))),
            None => Err(field_error("source", "can only be set by an admin")),
        },
        (None, Some(value)) => normalise_value(value)
            .map(Some)
            .map_err(|error| field_error("value", &error.to_string())),
        (None, None) if row.sealed_value.is_empty() => {
            Err(field_error("value", "must be the secret itself, or give a `source`"))
        }
        _ => Ok(None),
    }
}
