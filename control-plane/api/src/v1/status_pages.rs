//! Status pages for customers.

use super::apply::{Applied, Put};
use crate::caller::{Editor, Viewer};
use crate::create::CreateRequest;
use crate::input::{Id, JsonBody, Params, or_default};
use crate::page::{Page, PageQuery, Paged};
use crate::precondition::{IfMatch, digest, etag, etag_in_state, with_source};
use crate::resource::{self, Context, View};
use crate::returned::{self, ClientRevision};
use crate::{Api, Problem, Timestamp, limits};
use axum::Json;
use axum::extract::State;
use axum::response::Response;
use http::{HeaderValue, StatusCode};
use hyperverge_api_types as types;
use hyperverge_api_types::inputs;
use hyperverge_control_core::people::Caller;
use hyperverge_control_core::status_page::{
    Appearance, Group, PageLink, Part, StatusPage, renamed_parts,
};
use hyperverge_control_services::status;
use hyperverge_control_store::status_pages::{self, STATUS_PAGES, StoredPage};
use hyperverge_control_store::{StoreError, Table, Tx, monitors, references};
use hyperverge_protocol::egress::Cidr;
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::names::{slugs, to_slug};
use hyperverge_protocol::problem::FieldProblem;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use std::collections::BTreeSet;
use utoipa_axum::router::OpenApiRouter;
use utoipa_axum::routes;
use uuid::Uuid;

pub(super) fn router() -> OpenApiRouter<Api> {
    OpenApiRouter::default()
        .routes(routes!(list, create))
        .routes(routes!(preview))
        .routes(routes!(get, patch, delete))
}

/// A new status page.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = NewStatusPage)]
pub(crate) struct PageBody {
    /// The name in the address of the page, `/status/{name}`. It must be unique among all
    /// organisations.
    #[schema(value_type = inputs::Slug, example = "store")]
    #[serde(deserialize_with = "slugs")]
    name: String,
    #[schema(value_type = inputs::Title, example = "Example Store")]
    title: String,
    /// Whether visitors can see it.
    #[serde(default)]
    published: bool,
    /// A host name that only this page uses. Its DNS record must lead to this control plane.
    #[schema(value_type = Option<inputs::HostName>, example = "status.example.com")]
    host: Option<String>,
    /// The networks that can see the page. Empty means everybody.
    #[serde(default)]
    #[schema(value_type = Vec<inputs::Network>, max_items = 50, example = json!([]))]
    networks: Vec<Cidr>,
    #[serde(default)]
    #[schema(max_items = 50)]
    groups: Vec<types::StatusPageGroup>,
    /// A PNG, JPEG, GIF, WebP or SVG image of at most 64 KiB, in Base64 or as a `data:` URL.
    #[schema(example = "")]
    logo: Option<String>,
    /// The colour of the top edge and of links. Links get a shade of it that is readable.
    #[schema(example = "#0a7c5a")]
    colour: Option<String>,
    /// Links at the top of the page.
    #[serde(default)]
    #[schema(max_items = 10)]
    links: Vec<PageLink>,
    /// The sites that may show the page in a frame. `https://*.example.com` means its subdomains.
    #[serde(default)]
    #[schema(max_items = 20, example = json!(["https://example.com"]))]
    embed_in: Vec<String>,
}

/// The fields to change. Others keep their values.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StatusPageChange {
    #[schema(value_type = Option<inputs::Slug>)]
    #[serde(default, deserialize_with = "slugs")]
    name: Option<String>,
    #[schema(value_type = Option<inputs::Title>)]
    title: Option<String>,
    published: Option<bool>,
    /// The new host name. An empty text removes it.
    #[schema(value_type = Option<inputs::HostName>)]
    host: Option<String>,
    /// Replaces the whole list.
    #[schema(value_type = Option<Vec<inputs::Network>>, max_items = 50)]
    networks: Option<Vec<Cidr>>,
    /// Replaces the whole list.
    #[schema(max_items = 50)]
    groups: Option<Vec<types::StatusPageGroup>>,
    /// The new image. Null or an empty text removes it.
    #[serde(default, deserialize_with = "or_default")]
    #[schema(example = "")]
    logo: Option<String>,
    /// The new colour. Null or an empty text removes it.
    #[serde(default, deserialize_with = "or_default")]
    #[schema(example = "#0a7c5a")]
    colour: Option<String>,
    /// Replaces the whole list.
    #[schema(max_items = 10)]
    links: Option<Vec<PageLink>>,
    /// Replaces the whole list.
    #[schema(max_items = 20, example = json!(["https://example.com"]))]
    embed_in: Option<Vec<String>>,
}

fn groups(bodies: Vec<types::StatusPageGroup>) -> Vec<Group> {
    let part = |types::StatusPagePart { name, monitors, state }| Part { name, monitors, state };
    let group = |types::StatusPageGroup { name, parts }: types::StatusPageGroup| Group {
        name,
        parts: parts.into_iter().map(part).collect(),
    };
    bodies.into_iter().map(group).collect()
}

/// Converts a host name to the form that browsers send. Text that is not a host name stays
/// unchanged, and is refused later.
fn host_name(text: String) -> Option<String> {
    let bare = text.trim().trim_start_matches("https://").trim_end_matches(['/', '.']);
    if bare.is_empty() {
        return None;
    }
    let url = url::Url::parse(&format!("https://{bare}/")).ok();
    let name = url.filter(|url| url.port().is_none() && url.path() == "/");
    Some(name.and_then(|url| url.domain().map(str::to_owned)).unwrap_or(text))
}

/// Adds an error if the operator lists the host names of pages, and the request has another one.
fn with_allowed_host<T>(
    api: &Api,
    mut draft: Draft<T>,
    host: fn(&T) -> &Option<String>,
) -> Draft<T> {
    let host = host(&draft.value).clone().and_then(host_name);
    if host.is_some_and(|host| !api.shared.settings().server.allows_page_host(&host)) {
        let rule = "must be in `[server] page_hosts`; ask the operator to add it";
        draft.problems.push(FieldProblem::new("host", rule));
    }
    draft
}

fn new_page(api: &Api, body: &JsonBody) -> Result<Draft<PageBody>, Problem> {
    let new = body.copied::<PageBody>(&returned::STATUS_PAGE)?;
    Ok(with_allowed_host(api, new, |new| &new.host))
}

fn page_change(
    api: &Api,
    body: &JsonBody,
    id: Uuid,
) -> Result<(ClientRevision, Draft<StatusPageChange>), Problem> {
    let (seen, change) = body.returned::<StatusPageChange>(&returned::STATUS_PAGE, id)?;
    Ok((seen, with_allowed_host(api, change, |change| &change.host)))
}

impl From<PageBody> for StatusPage {
    fn from(body: PageBody) -> Self {
        let PageBody { logo, colour, links, embed_in, .. } = body;
        Self {
            name: body.name,
            title: body.title,
            published: body.published,
            host: body.host.and_then(host_name),
            networks: body.networks,
            groups: groups(body.groups),
            appearance: Appearance { logo, colour, links, embed_in }.normalised(),
        }
    }
}

impl View for types::StatusPage {
    type Row = StoredPage;
    type New = PageBody;
    type Change = StatusPageChange;

    const TABLE: &'static Table<StoredPage> = &STATUS_PAGES;
    const NAME: &'static str = "status page";
    const LIMIT: (i64, &'static str) = (limits::STATUS_PAGES, "status pages");

    async fn create(at: &mut Context<'_>, new: PageBody) -> Result<StoredPage, Problem> {
        let (id, now) = (hyperverge_control_base::clock::new_id(), at.now);
        Ok(StoredPage { id, page: new.into(), revision: 1, created_at: now, updated_at: now })
    }

    fn change(
        row: &mut StoredPage,
        change: StatusPageChange,
        _: i64,
    ) -> Result<Vec<FieldProblem>, Problem> {
        let page = row.page.clone();
        let appearance = Appearance {
            logo: change.logo.or(page.appearance.logo),
            colour: change.colour.or(page.appearance.colour),
            links: change.links.unwrap_or(page.appearance.links),
            embed_in: change.embed_in.unwrap_or(page.appearance.embed_in),
        };
        row.page = StatusPage {
            name: change.name.unwrap_or(page.name),
            title: change.title.unwrap_or(page.title),
            published: change.published.unwrap_or(page.published),
            host: change.host.map_or(page.host, host_name),
            networks: change.networks.unwrap_or(page.networks),
            groups: change.groups.map_or(page.groups, groups),
            appearance: appearance.normalised(),
        };
        Ok(Vec::new())
    }

    async fn check(
        at: &mut Context<'_>,
        row: &StoredPage,
    ) -> Result<Vec<FieldProblem>, StoreError> {
        let mut problems = row.page.check();
        if !problems.is_empty() {
            return Ok(problems);
        }
        if let Some(host) = &row.page.host
            && status_pages::at_host(at.tx, host).await?.is_some_and(|id| id != row.id)
        {
            problems.push(FieldProblem::new("host", "is the host of another status page"));
        }
        let (organisation, named) = (at.caller.organisation, row.page.monitors());
        let stored = STATUS_PAGES.get(at.tx, organisation, row.id).await?;
        let stored = stored.map(|stored| stored.page.monitors()).unwrap_or_default();
        references::hold(at.tx, organisation, named.difference(&stored).cloned().collect()).await?;
        let known = monitors::ids_of(at.tx, organisation, named.into_iter().collect()).await?;
        for (group, one) in row.page.groups.iter().enumerate() {
            for (part, one) in one.parts.iter().enumerate() {
                for (monitor, name) in one.monitors.iter().enumerate() {
                    // The page may keep the name of a monitor that was deleted.
                    if !known.contains_key(name) && !stored.contains(name) {
                        let field = format!("groups[{group}].parts[{part}].monitors[{monitor}]");
                        let rule = "names a monitor that does not exist";
                        problems.push(FieldProblem::new(field, rule));
                    }
                }
            }
        }
        Ok(problems)
    }

    async fn follow(
        at: &mut Context<'_>,
        before: Option<&StoredPage>,
        row: &StoredPage,
    ) -> Result<(), StoreError> {
        let Some(before) = before else { return Ok(()) };
        let renamed = renamed_parts(&before.page, &row.page);
        status_pages::rename_parts(at.tx, at.caller.organisation, row.id, &renamed).await
    }

    async fn show(at: &mut Context<'_>, rows: Vec<StoredPage>) -> Result<Vec<Self>, StoreError> {
        let named: BTreeSet<String> = rows.iter().flat_map(|row| row.page.monitors()).collect();
        let known =
            monitors::ids_of(at.tx, at.caller.organisation, named.into_iter().collect()).await?;
        let is_unknown = |name: &String| !known.contains_key(name);
        let part = |Part { name, monitors, state }| types::StatusPagePart { name, monitors, state };
        let group = |Group { name, parts }: Group| types::StatusPageGroup {
            name,
            parts: parts.into_iter().map(part).collect(),
        };
        let owners = at.owners("StatusPage", &rows).await?;
        let show = |stored: StoredPage| Self {
            source: owners.get(&stored.id).cloned(),
            id: stored.id,
            unknown_monitors: stored.page.monitors().into_iter().filter(is_unknown).collect(),
            name: stored.page.name,
            title: stored.page.title,
            published: stored.page.published,
            host: stored.page.host,
            networks: stored.page.networks.into(),
            groups: Vec::from_iter(stored.page.groups.into_iter().map(group)).into(),
            logo: stored.page.appearance.logo,
            colour: stored.page.appearance.colour,
            links: stored.page.appearance.links.into(),
            embed_in: stored.page.appearance.embed_in,
            revision: stored.revision,
            created_at: Timestamp(stored.created_at),
            updated_at: Timestamp(stored.updated_at),
        };
        Ok(rows.into_iter().map(show).collect())
    }

    fn etag(&self) -> HeaderValue {
        let tag = match self.unknown_monitors.as_slice() {
            [] => etag(self.revision),
            unknown => etag_in_state(self.revision, &digest(unknown)),
        };
        with_source(tag, self.source.as_ref())
    }
}

/// Lists status pages, the oldest first.
#[utoipa::path(get, path = "/status-pages", tag = "status pages", operation_id = "list_status_pages",
    params(PageQuery), responses((status = 200, body = Page<types::StatusPage>)))]
async fn list(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Params(query): Params<PageQuery>,
) -> Result<Paged<types::StatusPage>, Problem> {
    resource::list(&api, caller, &query, |_| Vec::new()).await
}

/// Creates a status page.
#[utoipa::path(post, path = "/status-pages", tag = "status pages", operation_id = "create_status_page",
    params(("Idempotency-Key" = Option<String>, Header, description = "The same key and body get the same answer for a day")),
    request_body = PageBody, responses((status = 201, body = types::StatusPage)))]
async fn create(
    State(api): State<Api>,
    Editor(caller): Editor,
    request: CreateRequest,
    body: JsonBody,
) -> Result<Response, Problem> {
    let new = new_page(&api, &body)?;
    let response =
        resource::create::<types::StatusPage>(&api, caller, request, &body.0, new).await?;
    api.shared.status_pages.outdate();
    Ok(response)
}

/// The page as visitors would see it.
#[derive(Serialize, utoipa::ToSchema)]
#[schema(as = StatusPagePreview)]
struct PreviewView {
    /// An HTML document. Its links are relative to `/status/`.
    html: String,
}

/// Shows how a status page would look. Stores nothing.
#[utoipa::path(post, path = "/status-pages/preview", tag = "status pages", operation_id = "preview_status_page",
    request_body = PageBody, responses((status = 200, body = PreviewView)))]
async fn preview(
    State(api): State<Api>,
    Editor(caller): Editor,
    body: JsonBody,
) -> Result<Json<PreviewView>, Problem> {
    let page: StatusPage = body.read::<PageBody>()?.into();
    let problems = page.check();
    if !problems.is_empty() {
        return Err(Problem::invalid(problems));
    }
    let mut tx = api.shared.store.read().await?;
    let public_url = &api.shared.settings().server.public_url;
    let html = status::preview(&mut tx, caller.organisation, &page, public_url).await?;
    Ok(Json(PreviewView { html }))
}

/// Returns a status page.
#[utoipa::path(get, path = "/status-pages/{id}", tag = "status pages", operation_id = "get_status_page",
    params(("id" = Uuid, Path, description = "The page")),
    responses((status = 200, body = types::StatusPage, headers(("ETag" = String, description = "For If-Match and If-None-Match")))))]
async fn get(
    State(api): State<Api>,
    Viewer(caller): Viewer,
    Id(id): Id,
) -> Result<Response, Problem> {
    resource::get::<types::StatusPage>(&api, caller, id).await
}

/// Changes a status page. Visitors see it within 15 seconds.
#[utoipa::path(patch, path = "/status-pages/{id}", tag = "status pages", operation_id = "change_status_page",
    params(("id" = Uuid, Path, description = "The page"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    request_body = StatusPageChange, responses((status = 200, body = types::StatusPage)))]
async fn patch(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id,
    preconditions: IfMatch,
    body: JsonBody,
) -> Result<Response, Problem> {
    let change = page_change(&api, &body, id)?;
    let response =
        resource::change::<types::StatusPage>(&api, caller, id, &preconditions, change).await?;
    api.shared.status_pages.outdate();
    Ok(response)
}

/// Deletes a status page and its posts.
#[utoipa::path(delete, path = "/status-pages/{id}", tag = "status pages", operation_id = "delete_status_page",
    params(("id" = Uuid, Path, description = "The page"),
        ("If-Match" = Option<String>, Header, description = "The ETag that you read. The answer is 412 if it has changed")),
    responses((status = 204)))]
async fn delete(
    State(api): State<Api>,
    Editor(caller): Editor,
    Id(id): Id,
    preconditions: IfMatch,
) -> Result<StatusCode, Problem> {
    let mut tx = api.shared.store.begin().await?;
    let row = resource::lock::<types::StatusPage>(&mut tx, caller, id, &preconditions).await?;
    end(&mut tx, caller, row).await?;
    tx.commit().await?;
    api.shared.status_pages.outdate();
    Ok(StatusCode::NO_CONTENT)
}

async fn end(tx: &mut Tx, caller: Caller, row: StoredPage) -> Result<(), Problem> {
    let id = row.id;
    resource::record_end::<types::StatusPage>(tx, caller, row).await?;
    Ok(status_pages::delete(tx, caller.organisation, id).await?)
}

/// Applies status pages that files describe.
pub(super) struct StatusPages;

impl Applied for StatusPages {
    async fn put(
        tx: &mut Tx,
        api: &Api,
        caller: Caller,
        body: JsonBody,
        present: Option<Uuid>,
    ) -> Result<Put, Problem> {
        let mut wanted: Value = body.read()?;
        let name = to_slug(wanted["name"].as_str().unwrap_or_default().to_owned());
        // A field that the file leaves out gets its default.
        let nothing = || Value::Array(Vec::new());
        for (field, usual) in [
            ("published", false.into()),
            ("host", "".into()),
            ("networks", nothing()),
            ("groups", nothing()),
            ("logo", "".into()),
            ("colour", "".into()),
            ("links", nothing()),
            ("embed_in", nothing()),
        ] {
            if wanted.get(field).is_none_or(Value::is_null) {
                wanted[field] = usual;
            }
        }
        let change = JsonBody(wanted.to_string().into());
        let new = || new_page(api, &body);
        let change = |id| Ok(page_change(api, &change, id)?.1);
        let present = STATUS_PAGES.lock_some(tx, caller.organisation, present).await?;
        resource::put::<types::StatusPage>((tx, caller), name, present, (new, change)).await
    }

    async fn end(tx: &mut Tx, caller: Caller, id: Uuid) -> Result<Option<String>, Problem> {
        let Some(row) = STATUS_PAGES.lock(tx, caller.organisation, id).await? else {
            return Ok(None);
        };
        let name = row.page.name.clone();
        end(tx, caller, row).await?;
        Ok(Some(name))
    }
}
