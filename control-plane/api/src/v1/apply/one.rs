//! Applies a single resource, checking whether another source manages it.

use super::kind::with_resource_type;
use super::request::RawResource;
use super::unchanged::UnchangedMonitors;
use super::{ApplyOptions, ResourceKind, UpsertOutcome, windows};
use crate::Problem;
use crate::input::JsonBody;
use crate::resource::{self, Access, Context, Identity, Input, Writable};
use crate::v1::maintenance_windows::has_expired;
use http::StatusCode;
use hyperverge_api_types::{NEW_REVISION, Secret};
use hyperverge_control_core::audit::secret_change;
use hyperverge_control_services::secrets::SourceValues;
use hyperverge_control_store::audit::{self, AuditEvent, Changes, Diff, Field};
use hyperverge_control_store::sources::{self, Owner};
use serde_json::json;
use uuid::Uuid;

/// State shared by all resources in an apply request.
#[derive(Clone, Copy)]
pub(super) struct ApplyRun<'a> {
    pub(super) options: &'a ApplyOptions,
    /// Whether to assign the resources to the request's source.
    pub(super) is_managed: bool,
    /// Secret values fetched from secret managers.
    pub(super) secret_values: &'a SourceValues,
    pub(super) unchanged_monitors: &'a UnchangedMonitors,
    pub(super) windows: &'a windows::WindowMatches,
}

/// Creates or updates a resource, and assigns it to the request's source.
pub(super) async fn upsert(
    ctx: &mut Context<'_>,
    run: ApplyRun<'_>,
    kind: ResourceKind,
    index: usize,
    resource: &RawResource,
) -> Result<UpsertOutcome, Problem> {
    let Context { caller, organisation, .. } = *ctx;
    let options = run.options;
    let window =
        (kind == ResourceKind::MaintenanceWindow).then(|| windows::parse(resource)).transpose()?;

    let existing_id = find_existing(ctx, run, kind, index, resource).await?;
    let owners =
        sources::load_owners(ctx.tx, organisation, kind.as_ref(), Vec::from_iter(existing_id))
            .await?;
    let owner = owners.into_values().next();
    let conflict = owner.as_ref().and_then(|owner| ownership_conflict(owner, options));
    if let Some(id) = existing_id {
        kind.authorise(ctx, id).await?;
        ensure_may_overwrite(owner.as_ref(), options)?;
    }

    let mut outcome = match (kind, window) {
        (_, Some(window)) if has_expired(&window, ctx.now) => {
            windows::end(ctx, window.text, existing_id).await?
        }
        (ResourceKind::Secret, _) => {
            save::<Secret>(ctx, resource, existing_id, Some(run.secret_values)).await?
        }
        _ => with_resource_type!(kind, R => {
            Box::pin(save::<R>(ctx, resource, existing_id, None)).await?
        }),
    };
    if !caller.can_edit() {
        outcome.changes.retain(|_, change| *change != secret_change());
    }
    let Some(id) = outcome.id.filter(|_| run.is_managed) else { return Ok(outcome) };

    // If the request does not specify a repository, keep the resource's existing one.
    let existing_repository =
        owner.as_ref().filter(|_| conflict.is_none()).and_then(|owner| owner.repository.clone());
    let new_owner = Owner {
        source: options.source.clone(),
        repository: options.repository.clone().or(existing_repository),
    };
    sources::set_owner(ctx.tx, organisation, kind.as_ref(), &[id], &new_owner, &options.paths)
        .await?;

    if existing_id.is_some() && (owner.is_none() || conflict.is_some()) {
        let changes = match conflict {
            Some((_, from, to)) => Diff::between(&Field::AppliedBy(from), &Field::AppliedBy(to)),
            None => Diff::added(&Field::AppliedBy(&options.source)),
        };
        outcome.changes.extend(Changes::from(changes.clone()));
        let kind = kind.info().audit_kind;
        let id = id.to_string();
        audit::record(
            ctx.tx,
            &caller,
            AuditEvent { action: "changed", kind, id, name: &outcome.name, changes },
        )
        .await?;
    }
    Ok(outcome)
}

/// Fails with HTTP 412 if the resource specifies an ID or revision other than the stored one, and
/// with HTTP 409 if it specifies [`NEW_REVISION`] but already exists.
pub(super) async fn check_revision(
    ctx: &mut Context<'_>,
    run: ApplyRun<'_>,
    index: usize,
    resource: &RawResource,
) -> Result<(), Problem> {
    let kind = match resource.kind.parse() {
        Ok(kind) if resource.id.is_some() || resource.revision.is_some() => kind,
        _ => return Ok(()),
    };
    let stale = |field, message: &str| {
        Err(Problem::invalid_field(field, message).with_status(StatusCode::PRECONDITION_FAILED))
    };

    let current_id = find_existing(ctx, run, kind, index, resource).await?;
    if resource.id.is_some() && resource.id != current_id {
        return stale("id", "does not match the ID of the existing resource with this name");
    }
    if resource.revision == Some(NEW_REVISION) {
        if current_id.is_none() {
            return Ok(());
        }
        let message = format!("is already used by another {}", kind.info().noun);
        return Err(Problem::field_conflict("name", message));
    }

    let current_revision = match current_id {
        Some(id) => kind.lock_revision(ctx, id).await?,
        None => None,
    };
    match (resource.revision, current_revision) {
        (Some(_), None) => stale("revision", "is set, but the resource does not exist"),
        (Some(revision), Some(current)) if revision != current => {
            stale("revision", &format!("is outdated; the current revision is {current}"))
        }
        _ => Ok(()),
    }
}

async fn find_existing(
    ctx: &mut Context<'_>,
    run: ApplyRun<'_>,
    kind: ResourceKind,
    index: usize,
    resource: &RawResource,
) -> Result<Option<Uuid>, Problem> {
    let names = match kind.info().names {
        Some(names) if kind != ResourceKind::MaintenanceWindow => names,
        _ => return Ok(run.windows.get(&index).copied()),
    };
    for name in resource.names() {
        if let Some(id) = names.find_id(ctx.tx, ctx.organisation, name).await? {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

async fn save<R: Writable>(
    ctx: &mut Context<'_>,
    resource: &RawResource,
    existing_id: Option<Uuid>,
    prepared: Option<&R::Prepared>,
) -> Result<UpsertOutcome, Problem> {
    let access = Access::Write { new_name: Some(&resource.name) };
    let current = match existing_id {
        Some(id) => resource::load::<R>(ctx, id, access).await?,
        None => None,
    };

    let mut body = resource.to_json()?;
    if let Some(current) = &current {
        for field in R::KIND.kept_by_apply {
            if body[field].is_null() {
                body[field] = json!(current.view)[field].take();
            }
        }
    }
    let draft = R::KIND.parse(&JsonBody(body.to_string().into()))?.draft;

    let is_new = current.is_none();
    let saved = resource::save(ctx, current, Input { draft, is_patch: false, prepared }).await?;
    let Identity { id, name, .. } = saved.view.identity();
    Ok(UpsertOutcome {
        id: Some(id),
        name: name.to_owned(),
        is_new,
        changes: saved.changes.into(),
        issued: saved.issued,
        feedback: saved.feedback,
    })
}

/// Fails if the request may not change an existing resource that has this owner.
fn ensure_may_overwrite(owner: Option<&Owner>, options: &ApplyOptions) -> Result<(), Problem> {
    let message = match owner.map(|owner| ownership_conflict(owner, options)) {
        Some(Some((noun, name, _))) if !options.take_over.unwrap_or(!options.is_strict()) => {
            let flag = if noun == "source" { " with --source" } else { "" };
            format!(
                "belongs to a resource managed by the {noun} {name}; choose another name, \
                 apply it as part of that {noun}{flag}, or use --take-over (`take_over` in the API) \
                 to manage it from here"
            )
        }
        None if !options.adopt.unwrap_or(!options.is_strict()) => {
            "belongs to a manually created resource; choose another name, or adopt it with \
             --adopt (`adopt` in the API)"
                .to_owned()
        }
        _ => return Ok(()),
    };
    Err(Problem::field_conflict("name", message))
}

/// Checks whether `owner` differs from the request's source or repository. If so, returns the name
/// of the field, its stored value and its requested value.
pub(super) fn ownership_conflict<'a>(
    owner: &'a Owner,
    options: &'a ApplyOptions,
) -> Option<(&'static str, &'a str, &'a str)> {
    if owner.source != options.source {
        return Some(("source", &owner.source, &options.source));
    }
    let (stored_repository, requested_repository) =
        repository_conflict(owner.repository.as_deref(), options)?;
    Some(("repository", stored_repository, requested_repository))
}

/// Returns the stored and requested repositories if both are set and they differ.
pub(super) fn repository_conflict<'a>(
    stored_repository: Option<&'a str>,
    options: &'a ApplyOptions,
) -> Option<(&'a str, &'a str)> {
    stored_repository
        .zip(options.repository.as_deref())
        .filter(|(current, requested)| current != requested)
}
