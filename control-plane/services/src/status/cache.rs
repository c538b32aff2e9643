//! An in-memory cache of rendered status pages. Each page is rendered at most once per
//! [`STATUS_PAGE_CACHE_TTL`], regardless of traffic.

use super::custom_domain::CustomDomains;
use super::response_times::CachedResponseTimes;
use super::{PageFormat, PagePolicy, feed, html, load};
use crate::limits::{MAX_CACHED_STATUS_PAGES, STATUS_PAGE_BUILD_TIMEOUT, STATUS_PAGE_CACHE_TTL};
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::ServerSettings;
use hyperverge_control_core::ids::StatusPageId;
use hyperverge_control_core::status_page::{PageSnapshot, StatusPage};
use hyperverge_control_store::{Store, StoreError, status_pages};
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::io::Write;
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard};
use std::time::Instant;
use tracing::warn;

/// A status page, rendered in every format.
#[derive(Debug)]
pub struct RenderedPage {
    pub id: StatusPageId,
    pub page: StatusPage,
    pub policy: PagePolicy,
    /// The HTTP `ETag`, derived from the page's content.
    pub etag: String,
    /// The uncompressed and gzipped body for each format, in the order of [`PageFormat::ALL`].
    bodies: Vec<(Bytes, Bytes)>,
    response_times: CachedResponseTimes,
}

impl RenderedPage {
    fn new(
        id: StatusPageId,
        page: StatusPage,
        status: &PageSnapshot,
        response_times: CachedResponseTimes,
        public_url: &str,
    ) -> Self {
        let bodies = PageFormat::ALL.map(|(format, _, _)| match format {
            PageFormat::Html => {
                html::render_page(&page, status, &response_times.by_component, public_url)
            }
            PageFormat::Json => feed::json(status, &response_times.by_component),
            PageFormat::Atom => feed::atom(&page.url(public_url), status),
            PageFormat::Badge => feed::badge(status),
            PageFormat::Shields => feed::shields_json(status),
        });
        let etag = format!("\"{}\"", hex::encode(&Sha256::digest(&bodies[0])[..8]));
        Self {
            policy: PagePolicy::from_appearance(&page.appearance),
            id,
            page,
            response_times,
            etag,
            bodies: bodies.into_iter().map(|text| (text.clone().into(), gzip(&text))).collect(),
        }
    }

    pub fn body(&self, format: PageFormat) -> (Bytes, Bytes) {
        let index =
            PageFormat::ALL.iter().position(|(candidate, _, _)| *candidate == format).unwrap_or(0);
        self.bodies[index].clone()
    }
}

fn gzip(text: &str) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    // Writing to memory cannot fail.
    encoder.write_all(text.as_bytes()).ok();
    encoder.finish().unwrap_or_default().into()
}

/// A cached page, with a lock that prevents concurrent rendering.
#[derive(Debug, Default)]
struct CacheEntry {
    rendered: Mutex<Option<(Option<Arc<RenderedPage>>, Instant)>>,
    render_lock: tokio::sync::Mutex<()>,
}

impl CacheEntry {
    fn cached(&self) -> Option<(Option<Arc<RenderedPage>>, Instant)> {
        self.rendered.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// A per-process cache of rendered status pages.
#[derive(Debug, Default)]
pub struct PageCache {
    pages: Mutex<HashMap<String, Arc<CacheEntry>>>,
    custom_domains: RwLock<CustomDomains>,
}

impl PageCache {
    /// Returns the published page with this current or former name.
    ///
    /// Falls back to the cached version if the database is unavailable.
    pub async fn get(
        &self,
        store: &Store,
        server: &ServerSettings,
        name: &str,
    ) -> Result<Option<Arc<RenderedPage>>, StoreError> {
        let entry = self.entry(name);
        let is_fresh =
            |rendered_at: Instant| clock::monotonic() - rendered_at < STATUS_PAGE_CACHE_TTL;
        let cached = entry.cached();
        if let Some((page, _)) = cached.clone().filter(|(_, rendered_at)| is_fresh(*rendered_at)) {
            return Ok(page);
        }

        // If another task is already rendering the page, serve the stale version instead of
        // waiting.
        let _render_guard = match cached {
            Some((page, _)) => match entry.render_lock.try_lock() {
                Ok(guard) => guard,
                Err(_) => return Ok(page),
            },
            None => entry.render_lock.lock().await,
        };
        if let Some((page, _)) = entry.cached().filter(|(_, rendered_at)| is_fresh(*rendered_at)) {
            return Ok(page);
        }

        let page = match load_and_render(
            store,
            server,
            name,
            entry.cached().and_then(|(page, _)| page),
        )
        .await
        {
            Ok(page) => page,
            Err(error) => match entry.cached() {
                Some((stale_page, _)) => {
                    warn!(%error, page = name, "failed to refresh a status page; serving the cached version");
                    stale_page
                }
                None => return Err(error),
            },
        };

        *entry.rendered.lock().unwrap_or_else(PoisonError::into_inner) =
            Some((page.clone(), clock::monotonic()));
        Ok(page)
    }

    /// Loads the custom domains. Until a domain is loaded, it serves the console and the API.
    pub async fn refresh_domains(&self, store: &Store) -> Result<(), StoreError> {
        let mut tx = store.read().await?;
        let pages = status_pages::names_by_host(&mut tx).await?;
        let hosts = CustomDomains { pages };
        *self.custom_domains.write().unwrap_or_else(PoisonError::into_inner) = hosts;
        Ok(())
    }

    /// Pre-renders every published page, so that pages stay available during a database outage.
    pub async fn refresh(&self, store: &Store, server: &ServerSettings) -> Result<(), StoreError> {
        let names = status_pages::list_published_names(&mut store.read().await?).await?;
        for name in names.into_iter().take(MAX_CACHED_STATUS_PAGES) {
            self.get(store, server, &name).await?;
        }
        Ok(())
    }

    /// Marks every page as stale, so that the next request re-renders it. Other replicas catch up
    /// when their own cache entries expire.
    pub fn invalidate(&self) {
        let pages = self.pages.lock().unwrap_or_else(PoisonError::into_inner);
        for entry in pages.values() {
            let mut rendered = entry.rendered.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some((_, rendered_at)) = rendered.as_mut() {
                *rendered_at =
                    rendered_at.checked_sub(STATUS_PAGE_CACHE_TTL).unwrap_or(*rendered_at);
            }
        }
    }

    pub(super) fn custom_domains(&self) -> RwLockReadGuard<'_, CustomDomains> {
        self.custom_domains.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn entry(&self, name: &str) -> Arc<CacheEntry> {
        let mut pages = self.pages.lock().unwrap_or_else(PoisonError::into_inner);
        if pages.len() >= MAX_CACHED_STATUS_PAGES && !pages.contains_key(name) {
            // Make room by evicting entries for names that have no page.
            pages.retain(|_, entry| matches!(entry.cached(), Some((Some(_), _))));
        }
        pages.entry(name.to_owned()).or_default().clone()
    }
}

async fn load_and_render(
    store: &Store,
    server: &ServerSettings,
    name: &str,
    previous_page: Option<Arc<RenderedPage>>,
) -> Result<Option<Arc<RenderedPage>>, StoreError> {
    let result =
        tokio::time::timeout(STATUS_PAGE_BUILD_TIMEOUT, load::published_page(store, name)).await;
    let loaded =
        result.map_err(|_| StoreError::NoWritableServer("the query timed out".to_owned()))??;
    let Some((organisation, stored_page, status)) = loaded else { return Ok(None) };

    let times =
        match previous_page.filter(|previous| previous.response_times.is_fresh_for(&stored_page)) {
            Some(previous) => previous.response_times.clone(),
            None => CachedResponseTimes::load(store, organisation, &stored_page).await,
        };
    let page = server.effective_page(&stored_page.page);
    Ok(Some(Arc::new(RenderedPage::new(
        stored_page.id,
        page,
        &status,
        times,
        server.status_base_url(),
    ))))
}
