//! Renders public status pages in all their forms, and caches them in memory. `pages/status/`
//! serves them.

mod bar;
mod cache;
mod corrections;
mod facts;
mod feed;
mod html;
mod own_host;
mod policy;
mod post_marks;
mod posts;
mod response_times;

pub(crate) use cache::PageCache;
pub(crate) use feed::{post as post_for_programs, update as update_for_programs};
pub use own_host::at_own_host;
pub use policy::PagePolicy;

use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::status_page::StatusPage;
use hyperverge_control_store::{StoreError, Tx, status_pages};

/// Only badges have this type.
pub const BADGE_TYPE: &str = "image/svg+xml";

/// The forms of a page. Links between them are relative, so that they work on any host.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Form {
    Html,
    Json,
    Atom,
    /// An image for other pages.
    Badge,
    /// The JSON that shields.io reads.
    Shields,
}

impl Form {
    /// The ending of the page's path, and the content type.
    pub const ALL: [(Self, &str, &str); 5] = [
        (Self::Html, "", "text/html; charset=utf-8"),
        (Self::Json, ".json", "application/json"),
        (Self::Atom, ".atom", "application/atom+xml; charset=utf-8"),
        (Self::Badge, ".svg", BADGE_TYPE),
        (Self::Shields, ".shields.json", "application/json"),
    ];
}

/// A page as visitors would see it, before it is saved.
pub async fn preview(
    tx: &mut Tx,
    organisation: OrganisationId,
    page: &StatusPage,
    public_url: &str,
) -> Result<String, StoreError> {
    let stored = status_pages::by_name(tx, &page.name).await?;
    let stored = stored.filter(|(owner, _)| *owner == organisation).map(|(_, stored)| stored.id);
    let standing = facts::now(tx, organisation, (page, stored)).await?;
    let times = facts::response_times(tx, organisation, page).await?;
    Ok(html::page(page, (&standing, &times), public_url))
}
