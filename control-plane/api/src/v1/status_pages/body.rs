//! The request body for creating or replacing a status page.

use hyperverge_api_types as types;
use hyperverge_api_types::inputs;
use hyperverge_control_core::status_page::{
    Appearance, MaintenanceNotice, PageLink, PublicRegion, StatusPage,
};
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::egress::Cidr;
use hyperverge_protocol::names::slugs;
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
    pub(super) password: Option<String>,
    /// Set to `true` to remove password protection.
    pub(super) remove_password: Option<bool>,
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
    /// How long an outage must last before the page shows it, from 0s to 1h. Defaults to 2m.
    outage_delay: Option<Span>,
    /// The team that owns the page.
    /// Omit it to keep the current team, or pass an empty string to remove the team.
    pub(super) team: Option<String>,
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

/// The password is left out, because it must be hashed first.
impl From<CreateStatusPage> for StatusPage {
    fn from(body: CreateStatusPage) -> Self {
        let CreateStatusPage { logo, colour, links, embed_in, outage_delay, .. } = body;
        Self {
            name: body.name,
            title: body.title,
            published: body.published,
            host: body.host.and_then(normalize_host),
            networks: body.networks,
            password: None,
            ungrouped: convert_all(body.parts),
            groups: convert_all(body.groups),
            response_times: body.response_times,
            maintenance: body.maintenance,
            appearance: Appearance { logo, colour, links, embed_in, outage_delay }.normalised(),
        }
    }
}
