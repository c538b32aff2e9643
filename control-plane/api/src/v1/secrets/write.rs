//! Validates and stores secrets.

use super::{fetch_external_values, remaining_use_warnings, require_unused};
use crate::input::JsonBody;
use crate::resource::table::{self, TableResource};
use crate::resource::{Context, Input, ResourceRequest, Saved, SourceFilter, Stored, Writable};
use crate::{Problem, limits, teams};
use hyperverge_api_types as types;
use hyperverge_api_types::NewNamedSecret;
use hyperverge_control_core::ids::SecretId;
use hyperverge_control_core::secrets::MARKER;
use hyperverge_control_core::secrets::named::{
    INVALID_NAME_MESSAGE, is_valid_name, normalise_hosts, normalise_value,
};
use hyperverge_control_core::secrets::source::SecretSource;
use hyperverge_control_core::time::Timestamp;
use hyperverge_control_services::secrets::{PropagateError, SourceValues, propagate_to_owners};
use hyperverge_control_store::Table;
use hyperverge_control_store::audit::Changes;
use hyperverge_control_store::named_secrets::{SECRETS, StoredSecret};
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::problem::FieldProblem;

impl Writable for types::Secret {
    type Request = NewNamedSecret;
    type Prepared = SourceValues;

    async fn prepare(
        request: &ResourceRequest,
        body: &JsonBody,
    ) -> Result<Option<Self::Prepared>, Problem> {
        let sources = Vec::from_iter(body.string_field("source"));
        Ok(Some(fetch_external_values(&request.api, request.caller, sources).await?))
    }

    async fn store(
        ctx: &mut Context<'_>,
        old_row: Option<Self::Row>,
        input: Input<'_, Self>,
    ) -> Result<Stored<Self::Row>, Problem> {
        let is_admin = ctx.caller.can_stage_admin_changes();
        let forbidden = || {
            Problem::forbidden(
                "only admins can create a secret or change its name, hosts, source or team",
            )
        };
        let parse_source = |source: &Option<String>| source.as_ref()?.parse::<SecretSource>().ok();
        let source = parse_source(&input.draft.value.source);
        if !is_admin && old_row.as_ref().is_none_or(|old| parse_source(&old.source) != source) {
            return Err(forbidden());
        }

        let base = old_row.clone().unwrap_or_else(|| empty_row(ctx.now));
        let team = teams::resolve_owner(
            input.draft.value.team.as_deref(),
            base.team.as_ref(),
            input.is_patch,
        )?;
        let row =
            apply_request(ctx, StoredSecret { team, ..base.clone() }, input.draft, input.prepared)?;
        if !is_admin && (row.name != base.name || row.hosts != base.hosts || row.team != base.team)
        {
            return Err(forbidden());
        }

        let has_new_value = old_row.is_some() && row.sealed_value != base.sealed_value;
        let stored =
            table::store::<Self>(ctx, old_row, Draft { value: row, problems: Vec::new() }).await?;
        Ok(Stored { changed_secret: has_new_value.then_some("value"), ..stored })
    }

    async fn finish(
        ctx: &mut Context<'_>,
        saved: &mut Saved<Self>,
    ) -> Result<Vec<String>, Problem> {
        let id = SecretId::from_uuid(saved.view.id);
        propagate_changes(ctx, id, &saved.changes).await?;
        remaining_use_warnings(ctx, id, &saved.changes).await
    }
}

impl TableResource for types::Secret {
    type Filter = SourceFilter;

    const TABLE: &'static Table<Self::Row> = &SECRETS;
    const LIMIT: i64 = limits::MAX_SECRETS;

    async fn validate(
        ctx: &mut Context<'_>,
        old_row: Option<&Self::Row>,
        row: &Self::Row,
    ) -> Result<Vec<FieldProblem>, Problem> {
        if old_row.is_some_and(|old_row| !row.name.eq_ignore_ascii_case(&old_row.name)) {
            require_unused(ctx.tx, ctx.organisation, row.id, "renamed").await?;
        }
        Ok(Vec::new())
    }
}

fn empty_row(now: Timestamp) -> StoredSecret {
    StoredSecret {
        id: hyperverge_control_base::clock::new_id(),
        name: String::new(),
        team: None,
        hosts: Vec::new(),
        source: None,
        sealed_value: Vec::new(),
        value_changed_at: now,
        refreshed_at: None,
        failing_since: None,
        failure: None,
        revision: 1,
        created_at: now,
        updated_at: now,
    }
}

/// Validates a secret's `changes` against the monitors and channels that use it, and updates them
/// with any new value.
pub(in crate::v1) async fn propagate_changes(
    ctx: &mut Context<'_>,
    secret: SecretId,
    changes: &Changes,
) -> Result<(), Problem> {
    let [hosts_changed, value_changed] =
        ["hosts", "value"].map(|field| changes.contains_key(field));
    if !hosts_changed && !value_changed {
        return Ok(());
    }
    propagate_to_owners(ctx.tx, &ctx.api.shared.keys, ctx.organisation, secret, value_changed)
        .await
        .map_err(|error| match error {
            PropagateError::Store(error) => error.into(),
            validation_error => Problem::invalid_field(
                if hosts_changed { "hosts" } else { "value" },
                validation_error.to_string(),
            ),
        })
}

/// Applies a request to `row`, returning either the updated row or all validation errors.
fn apply_request(
    ctx: &Context<'_>,
    mut row: StoredSecret,
    draft: Draft<NewNamedSecret>,
    values: Option<&SourceValues>,
) -> Result<StoredSecret, Problem> {
    let Context { api, organisation, now, .. } = *ctx;
    let request = &draft.value;
    let mut problems = Vec::new();
    row.name = request.name.trim().to_owned();
    problems.extend(
        (!is_valid_name(&row.name)).then(|| FieldProblem::new("name", INVALID_NAME_MESSAGE)),
    );
    match normalise_hosts(&request.hosts) {
        Ok(hosts) => row.hosts = hosts,
        Err(errors) => problems.extend(errors),
    }
    match resolve_new_value(&mut row, request, values, ctx) {
        Ok(Some(value)) => drop(row.set_value(&api.shared.keys, organisation, &value, now)),
        Ok(None) => {}
        Err(problem) => problems.push(problem),
    }
    draft.into_result(problems).map(|_| row).map_err(Problem::invalid)
}

/// Updates the row's source, and returns the secret's new value if the request provides one.
fn resolve_new_value(
    row: &mut StoredSecret,
    request: &NewNamedSecret,
    values: Option<&SourceValues>,
    ctx: &Context<'_>,
) -> Result<Option<String>, FieldProblem> {
    let source = request.source.as_deref().map(str::parse::<SecretSource>);
    let source =
        source.transpose().map_err(|error| FieldProblem::new("source", error.to_string()))?;
    let source_text = source.as_ref().map(ToString::to_string);
    let source_changed = source_text != row.source;
    if source_changed {
        (row.refreshed_at, row.failing_since, row.failure) =
            (source_text.as_ref().map(|_| ctx.now), None, None);
        row.source = source_text;
    }

    let field_error = |field, message: &str| FieldProblem::new(field, message);
    match (source, request.value.as_deref().filter(|value| *value != MARKER)) {
        (Some(_), Some(_)) => Err(field_error("value", "must be omitted when `source` is set")),
        // A viewer's preview doesn't read from secret managers.
        (Some(source), None) if source_changed && ctx.caller.can_edit() => {
            match values.and_then(|values| values.get(&source)) {
                Some(Ok(value)) => Ok(Some(value.clone())),
                Some(Err(error)) => Err(field_error("source", &format!("cannot be read: {error}"))),
                None => Err(field_error("source", "can only be set by an admin")),
            }
        }
        (None, Some(value)) => normalise_value(value)
            .map(Some)
            .map_err(|error| field_error("value", &error.to_string())),
        (None, None) if row.sealed_value.is_empty() => {
            Err(field_error("value", "must be the actual secret, unless `source` is set"))
        }
        _ => Ok(None),
    }
}
