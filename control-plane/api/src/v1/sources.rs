//! Endpoints for sources. A source identifies the set of configuration files that manages a
//! resource.

use crate::caller::{Admin, Viewer};
use crate::input::{JsonBody, Params};
use crate::limits::MAX_SOURCE_CHARS;
use crate::page::{Page, PageQuery, Paged};
use crate::{Api, Problem};
use axum::Json;
use axum::extract::State;
use hyperverge_api_types::{Source, SourceRename};
use hyperverge_control_store::audit::{self, AuditEvent, Diff, Field};
use hyperverge_control_store::sources;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default().routes(routes!(list)).routes(routes!(rename))
}

/// Lists the configuration sources, such as Git repositories, that manage at least one resource,
/// sorted by name.
#[utoipa::path(get, path = "/sources", tag = "monitors", operation_id = "list_sources",
    params(PageQuery), responses((status = 200, body = Page<Source>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Paged<Source>, Problem> {
    let after_name = query.decode_cursor()?.unwrap_or_default();
    let fetch_limit = query.fetch_limit()?;
    let mut tx = api.shared.store.read().await?;
    let now = tx.now().await?;
    let resource_counts =
        sources::count_by_source(&mut tx, caller.organisation, now).await?.into_iter();
    let page = resource_counts
        .filter(|(name, _)| *name > after_name)
        .take(usize::try_from(fetch_limit).unwrap_or(0));
    let mut paths_by_source = sources::paths_by_source(&mut tx, caller.organisation).await?;
    let to_source = |(name, resources)| {
        let paths = Vec::from_iter(paths_by_source.remove(&name).unwrap_or_default());
        Source { name, resources, paths }
    };
    let page = page.map(to_source).collect();
    Paged::new(page, &query, |source| source.name.clone())
}

/// Renames a configuration source, for example after its repository was renamed.
#[utoipa::path(post, path = "/sources/rename", tag = "monitors", operation_id = "rename_source",
    request_body = SourceRename,
    responses((status = 200, body = Source), (status = 409, description = "The name is already used by another source")))]
async fn rename(
    State(api): State<Api>,
    Admin(caller): Admin,
    body: JsonBody,
) -> Result<Json<Source>, Problem> {
    let SourceRename { from, to } = body.parse()?;
    let old_name = parse_name("from", &from)?;
    let new_name = parse_name("to", &to)?;

    let (_bulk_permit, mut tx) = api.bulk_writes.begin(&api.shared.store).await?;
    let now = tx.now().await?;
    let resource_counts = sources::count_by_source(&mut tx, caller.organisation, now).await?;
    let resources = *resource_counts
        .get(&old_name)
        .ok_or_else(|| Problem::invalid_field("from", "must be the name of an existing source"))?;
    // Don't merge two sources, because pruning either one would then delete the other's resources.
    if resource_counts.contains_key(&new_name) {
        return Err(Problem::field_conflict("to", "is already used by another source"));
    }

    sources::rename(&mut tx, caller.organisation, &old_name, &new_name).await?;
    let changes = Diff::between(&Field::Name(&old_name), &Field::Name(&new_name));
    let entry = AuditEvent {
        action: "changed",
        kind: "source",
        id: new_name.clone(),
        name: &new_name,
        changes,
    };
    audit::record(&mut tx, &caller, entry).await?;
    let paths = sources::paths_by_source(&mut tx, caller.organisation).await?.remove(&new_name);
    tx.commit().await?;
    Ok(Json(Source { name: new_name, resources, paths: Vec::from_iter(paths.unwrap_or_default()) }))
}

/// Trims and validates a source name, reporting any error against `field`.
pub(super) fn parse_name(field: &str, input: &str) -> Result<String, Problem> {
    let name = input.trim();
    if (1..=MAX_SOURCE_CHARS).contains(&name.chars().count()) && !name.contains(char::is_control) {
        Ok(name.to_owned())
    } else {
        Err(Problem::invalid_field(
            field,
            format!("must be a single line of 1 to {MAX_SOURCE_CHARS} characters"),
        ))
    }
}
