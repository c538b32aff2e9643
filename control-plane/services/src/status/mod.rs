//! Renders public status pages in every format and caches them in memory. The HTTP handlers are in
//! `pages/status/`.

mod bar;
mod cache;
mod corrections;
mod custom_domain;
mod feed;
mod html;
mod load;
mod policy;
mod post_marks;
mod posts;
mod response_times;

pub(crate) use cache::PageCache;
pub use custom_domain::rewrite_for_custom_domain;
pub(crate) use feed::{post_json as post_for_programs, update_json as update_for_programs};
pub use policy::PagePolicy;

use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::status_page::StatusPage;
use hyperverge_control_store::{StoreError, Tx, status_pages};

/// Content type of badges. No other format uses it.
pub const BADGE_CONTENT_TYPE: &str = "image/svg+xml";

/// An output format of a status page. Links between formats are relative, so that they work on any
/// host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum PageFormat {
    Html,
    Json,
    Atom,
    /// An SVG badge for embedding in other sites.
    Badge,
    /// JSON for a shields.io endpoint badge.
    Shields,
}

impl PageFormat {
    /// All formats, with their path suffix and content type.
    pub const ALL: [(Self, &str, &str); 5] = [
        (Self::Html, "", "text/html; charset=utf-8"),
        (Self::Json, ".json", "application/json"),
        (Self::Atom, ".atom", "application/atom+xml; charset=utf-8"),
        (Self::Badge, ".svg", BADGE_CONTENT_TYPE),
        (Self::Shields, ".shields.json", "application/json"),
    ];
}

/// Renders an unsaved page as visitors would see it.
pub async fn preview(
    tx: &mut Tx,
    organisation: OrganisationId,
    page: &StatusPage,
    public_url: &str,
) -> Result<String, StoreError> {
    let stored_page = status_pages::find_by_name(tx, &page.name).await?;
    let page_id =
        stored_page.filter(|(owner, _)| *owner == organisation).map(|(_, stored)| stored.id);
    let status = load::current_status(tx, organisation, page, page_id).await?;
    let times = load::response_times(tx, organisation, page).await?;
    Ok(html::render_page(page, &status, &times, public_url))
}
