//! The requests that create and change a status page.

use super::password;
use crate::input::{JsonBody, or_default};
use crate::returned::{self, ClientRevision};
use crate::{Api, Problem};
use hyperverge_api_types as types;
use hyperverge_api_types::inputs;
use hyperverge_control_core::ids::StatusPageId;
use hyperverge_control_core::status_page::{
    Appearance, MaintenanceNotice, PageLink, PagePassword, PublicRegion, StatusPage,
};
use hyperverge_protocol::egress::Cidr;
use hyperverge_protocol::json::Draft;
use hyperverge_protocol::names::slugs;
use hyperverge_protocol::problem::FieldProblem;
use serde::Deserialize;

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
    /// The password that visitors need. Without this field, or with `__redacted__`, a page keeps the
    /// one that it has.
    #[schema(format = Password, min_length = 8, max_length = 1024)]
    password: Option<String>,
    /// Removes the password.
    remove_password: Option<bool>,
    /// The hash of a new password.
    #[serde(skip)]
    hashed: Option<PagePassword>,
    /// The components without a group. They come first.
    #[serde(default)]
    #[schema(max_items = 200, example = json!([]))]
    parts: Vec<types::StatusPagePart>,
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
    /// The regions whose response times the page shows, with the labels that visitors read.
    #[serde(default)]
    #[schema(max_items = 8, example = json!([]))]
    response_times: Vec<PublicRegion>,
    /// Whether repeating maintenance windows appear as planned work. `named` publishes their names.
    #[serde(default)]
    maintenance: MaintenanceNotice,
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
    /// The password that visitors need. Without this field, or with `__redacted__`, a page keeps the
    /// one that it has.
    #[schema(format = Password, min_length = 8, max_length = 1024)]
    password: Option<String>,
    /// Removes the password.
    remove_password: Option<bool>,
    /// The hash of a new password.
    #[serde(skip)]
    hashed: Option<PagePassword>,
    /// Replaces the components without a group.
    #[schema(max_items = 200, example = json!([]))]
    parts: Option<Vec<types::StatusPagePart>>,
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
    /// Replaces the whole list.
    #[schema(max_items = 8, example = json!([]))]
    response_times: Option<Vec<PublicRegion>>,
    maintenance: Option<MaintenanceNotice>,
}

/// Converts each item of a list.
pub(super) fn each<A, B: From<A>>(items: Vec<A>) -> Vec<B> {
    items.into_iter().map(B::from).collect()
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

pub(super) async fn new_page(api: &Api, body: &JsonBody) -> Result<Draft<PageBody>, Problem> {
    let mut new = body.copied::<PageBody>(&returned::STATUS_PAGE)?;
    let sent = (new.value.password.take(), new.value.remove_password);
    new.value.hashed = password::hashed(api, sent, None, &mut new.problems).await?;
    Ok(with_allowed_host(api, new, |new| &new.host))
}

/// `stored` is the password that the page `id` has.
pub(super) async fn page_change(
    api: &Api,
    body: &JsonBody,
    id: StatusPageId,
    stored: Option<&PagePassword>,
) -> Result<(ClientRevision, Draft<StatusPageChange>), Problem> {
    let (seen, mut change) = body.returned::<StatusPageChange>(&returned::STATUS_PAGE, id)?;
    let sent = (change.value.password.take(), change.value.remove_password);
    change.value.hashed = password::hashed(api, sent, stored, &mut change.problems).await?;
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
            password: body.hashed,
            ungrouped: each(body.parts),
            groups: each(body.groups),
            response_times: body.response_times,
            maintenance: body.maintenance,
            appearance: Appearance { logo, colour, links, embed_in }.normalised(),
        }
    }
}

impl StatusPageChange {
    /// The changed page.
    pub(super) fn applied(self, page: StatusPage) -> StatusPage {
        let appearance = Appearance {
            logo: self.logo.or(page.appearance.logo),
            colour: self.colour.or(page.appearance.colour),
            links: self.links.unwrap_or(page.appearance.links),
            embed_in: self.embed_in.unwrap_or(page.appearance.embed_in),
        };
        StatusPage {
            name: self.name.unwrap_or(page.name),
            title: self.title.unwrap_or(page.title),
            published: self.published.unwrap_or(page.published),
            host: self.host.map_or(page.host, host_name),
            networks: self.networks.unwrap_or(page.networks),
            password: self.hashed.or(page.password).filter(|_| self.remove_password != Some(true)),
            ungrouped: self.parts.map_or(page.ungrouped, each),
            groups: self.groups.map_or(page.groups, each),
            appearance: appearance.normalised(),
            response_times: self.response_times.unwrap_or(page.response_times),
            maintenance: self.maintenance.unwrap_or(page.maintenance),
        }
    }
}
