//! Request bodies for creating and updating status pages.

use super::password;
use crate::input::{JsonBody, null_as_default};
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
pub(crate) struct CreateStatusPage {
    /// The name used in the page's URL, `/status/{name}`. Must be unique across all organisations.
    #[schema(value_type = inputs::Slug, example = "store")]
    #[serde(deserialize_with = "slugs")]
    name: String,
    #[schema(value_type = inputs::Title, example = "Example Store")]
    title: String,
    /// Whether the page is visible to visitors.
    #[serde(default)]
    published: bool,
    /// A custom domain for this page only. Its DNS record must point to this control plane.
    #[schema(value_type = Option<inputs::HostName>, example = "status.example.com")]
    host: Option<String>,
    /// The networks allowed to view the page. An empty list allows all networks.
    #[serde(default)]
    #[schema(value_type = Vec<inputs::Network>, max_items = 50, example = json!([]))]
    networks: Vec<Cidr>,
    /// The password required to view the page. Omit the field or pass `__redacted__` to keep the
    /// current password.
    #[schema(format = Password, min_length = 8, max_length = 1024)]
    password: Option<String>,
    /// Set to `true` to remove password protection.
    remove_password: Option<bool>,
    /// The hash of the new password, computed after deserialisation.
    #[serde(skip)]
    hashed: Option<PagePassword>,
    /// Ungrouped components, which are shown above the groups.
    #[serde(default)]
    #[schema(max_items = 200, example = json!([]))]
    parts: Vec<types::StatusPageComponent>,
    #[serde(default)]
    #[schema(max_items = 50)]
    groups: Vec<types::StatusPageGroup>,
    /// A PNG, JPEG, GIF, WebP or SVG image of at most 64 KiB, in Base64 or as a `data:` URL.
    #[schema(example = "")]
    logo: Option<String>,
    /// The accent colour for the top border and links. The shade is adjusted for links to keep them
    /// readable.
    #[schema(example = "#0a7c5a")]
    colour: Option<String>,
    /// Links shown in the page header.
    #[serde(default)]
    #[schema(max_items = 10)]
    links: Vec<PageLink>,
    /// The origins allowed to embed the page in a frame. Use `https://*.example.com` to allow
    /// subdomains.
    #[serde(default)]
    #[schema(max_items = 20, example = json!(["https://example.com"]))]
    embed_in: Vec<String>,
    /// The regions to show response times for, and their display labels.
    #[serde(default)]
    #[schema(max_items = 8, example = json!([]))]
    response_times: Vec<PublicRegion>,
    /// Whether recurring maintenance windows are shown as scheduled maintenance. Use `named` to
    /// show their names as well.
    #[serde(default)]
    maintenance: MaintenanceNotice,
}

/// The status page fields to update. Omitted fields are left unchanged.
#[derive(Deserialize, utoipa::ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct StatusPageChange {
    #[schema(value_type = Option<inputs::Slug>)]
    #[serde(default, deserialize_with = "slugs")]
    name: Option<String>,
    #[schema(value_type = Option<inputs::Title>)]
    title: Option<String>,
    published: Option<bool>,
    /// The new custom domain. Pass an empty string to remove it.
    #[schema(value_type = Option<inputs::HostName>)]
    host: Option<String>,
    /// Replaces the list of networks allowed to view the page.
    #[schema(value_type = Option<Vec<inputs::Network>>, max_items = 50)]
    networks: Option<Vec<Cidr>>,
    /// The password required to view the page. Omit the field or pass `__redacted__` to keep the
    /// current password.
    #[schema(format = Password, min_length = 8, max_length = 1024)]
    password: Option<String>,
    /// Set to `true` to remove password protection.
    remove_password: Option<bool>,
    /// The hash of the new password, computed after deserialisation.
    #[serde(skip)]
    hashed: Option<PagePassword>,
    /// Replaces the list of ungrouped components.
    #[schema(max_items = 200, example = json!([]))]
    parts: Option<Vec<types::StatusPageComponent>>,
    /// Replaces the list of component groups.
    #[schema(max_items = 50)]
    groups: Option<Vec<types::StatusPageGroup>>,
    /// The new logo. Pass null or an empty string to remove it.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(example = "")]
    logo: Option<String>,
    /// The new accent colour. Pass null or an empty string to remove it.
    #[serde(default, deserialize_with = "null_as_default")]
    #[schema(example = "#0a7c5a")]
    colour: Option<String>,
    /// Replaces the links in the page header.
    #[schema(max_items = 10)]
    links: Option<Vec<PageLink>>,
    /// Replaces the list of origins allowed to embed the page.
    #[schema(max_items = 20, example = json!(["https://example.com"]))]
    embed_in: Option<Vec<String>>,
    /// Replaces the list of regions to show response times for.
    #[schema(max_items = 8, example = json!([]))]
    response_times: Option<Vec<PublicRegion>>,
    maintenance: Option<MaintenanceNotice>,
}

/// Converts each item using `From`.
pub(super) fn convert_all<A, B: From<A>>(items: Vec<A>) -> Vec<B> {
    items.into_iter().map(B::from).collect()
}

/// Normalises a host name to the form that browsers send. Invalid input is returned unchanged, so
/// that validation can reject it later.
fn normalize_host(text: String) -> Option<String> {
    let trimmed = text.trim().trim_start_matches("https://").trim_end_matches(['/', '.']);
    if trimmed.is_empty() {
        return None;
    }
    let url = url::Url::parse(&format!("https://{trimmed}/")).ok();
    let host_url = url.filter(|url| url.port().is_none() && url.path() == "/");
    Some(host_url.and_then(|url| url.domain().map(str::to_owned)).unwrap_or(text))
}

/// Adds a validation error to `draft` if its custom domain is not permitted by the
/// `[server] page_hosts` allowlist.
fn check_host_allowed<T>(
    api: &Api,
    mut draft: Draft<T>,
    get_host: fn(&T) -> &Option<String>,
) -> Draft<T> {
    let host = get_host(&draft.value).clone().and_then(normalize_host);
    if host.is_some_and(|host| !api.shared.settings().server.allows_page_host(&host)) {
        let message = "must be in `[server] page_hosts`; ask the operator to add it";
        draft.problems.push(FieldProblem::new("host", message));
    }
    draft
}

pub(super) async fn parse_new_page(
    api: &Api,
    body: &JsonBody,
) -> Result<Draft<CreateStatusPage>, Problem> {
    let mut draft = body.parse_create::<CreateStatusPage>(&returned::STATUS_PAGE)?;
    let plaintext = draft.value.password.take();
    draft.value.hashed = password::hash_if_set(
        api,
        plaintext,
        draft.value.remove_password,
        None,
        &mut draft.problems,
    )
    .await?;
    Ok(check_host_allowed(api, draft, |page| &page.host))
}

/// Parses a request to update the page `id`, whose current password is `stored_password`.
pub(super) async fn parse_page_change(
    api: &Api,
    body: &JsonBody,
    id: StatusPageId,
    stored_password: Option<&PagePassword>,
) -> Result<(ClientRevision, Draft<StatusPageChange>), Problem> {
    let (body_revision, mut change) =
        body.parse_update::<StatusPageChange>(&returned::STATUS_PAGE, id)?;
    let plaintext = change.value.password.take();
    change.value.hashed = password::hash_if_set(
        api,
        plaintext,
        change.value.remove_password,
        stored_password,
        &mut change.problems,
    )
    .await?;
    Ok((body_revision, check_host_allowed(api, change, |change| &change.host)))
}

impl From<CreateStatusPage> for StatusPage {
    fn from(body: CreateStatusPage) -> Self {
        let CreateStatusPage { logo, colour, links, embed_in, .. } = body;
        Self {
            name: body.name,
            title: body.title,
            published: body.published,
            host: body.host.and_then(normalize_host),
            networks: body.networks,
            password: body.hashed,
            ungrouped: convert_all(body.parts),
            groups: convert_all(body.groups),
            response_times: body.response_times,
            maintenance: body.maintenance,
            appearance: Appearance { logo, colour, links, embed_in }.normalised(),
        }
    }
}

impl StatusPageChange {
    /// Returns `page` with this update applied.
    pub(super) fn apply_to(self, page: StatusPage) -> StatusPage {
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
            host: self.host.map_or(page.host, normalize_host),
            networks: self.networks.unwrap_or(page.networks),
            password: if self.remove_password == Some(true) {
                None
            } else {
                self.hashed.or(page.password)
            },
            ungrouped: self.parts.map_or(page.ungrouped, convert_all),
            groups: self.groups.map_or(page.groups, convert_all),
            appearance: appearance.normalised(),
            response_times: self.response_times.unwrap_or(page.response_times),
            maintenance: self.maintenance.unwrap_or(page.maintenance),
        }
    }
}
