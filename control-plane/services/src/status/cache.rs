//! An in-memory cache of rendered status pages. Each page is rendered at most once per
//! [`STATUS_PAGE_AGE`], regardless of traffic.

use super::own_host::Hosts;
use super::response_times::KeptTimes;
use super::{Form, PagePolicy, facts, feed, html};
use crate::limits::{STATUS_PAGE_AGE, STATUS_PAGE_MAKING, STATUS_PAGES_KEPT};
use bytes::Bytes;
use flate2::Compression;
use flate2::write::GzEncoder;
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::ServerSettings;
use hyperverge_control_core::ids::StatusPageId;
use hyperverge_control_core::status_page::{PageSnapshot, StatusPage};
use hyperverge_control_store::{Store, StoreError, organisations, status_pages};
use hyperverge_logging::warn;
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::io::Write;
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard};
use std::time::Instant;

/// A status page, rendered in every format.
#[derive(Debug)]
pub struct Made {
    pub id: StatusPageId,
    pub page: StatusPage,
    pub policy: PagePolicy,
    /// The HTTP `ETag`, derived from the page's content.
    pub tag: String,
    /// The uncompressed and gzipped body for each format, in the order of [`PageFormat::ALL`].
    forms: Vec<(Bytes, Bytes)>,
    times: KeptTimes,
}

impl Made {
    fn new(
        id: StatusPageId,
        page: StatusPage,
        standing: &PageSnapshot,
        times: KeptTimes,
        public_url: &str,
    ) -> Self {
        let forms = Form::ALL.map(|(form, _, _)| match form {
            Form::Html => html::page(&page, (standing, &times.parts), public_url),
            Form::Json => feed::json(standing, &times.parts),
            Form::Atom => feed::atom(&page.url(public_url), standing),
            Form::Badge => feed::badge(standing),
            Form::Shields => feed::shields(standing),
        });
        let tag = format!("\"{}\"", hex::encode(&Sha256::digest(&forms[0])[..8]));
        Self {
            policy: PagePolicy::of(&page.appearance),
            id,
            page,
            times,
            tag,
            forms: forms.into_iter().map(|text| (text.clone().into(), packed(&text))).collect(),
        }
    }

    pub fn form(&self, format: Form) -> (Bytes, Bytes) {
        let index =
            Form::ALL.iter().position(|(candidate, _, _)| *candidate == format).unwrap_or(0);
        self.forms[index].clone()
    }
}

fn packed(text: &str) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    // Writing to memory cannot fail.
    encoder.write_all(text.as_bytes()).ok();
    encoder.finish().unwrap_or_default().into()
}

/// A cached page, with a lock that prevents concurrent rendering.
#[derive(Debug, Default)]
struct CacheEntry {
    made: Mutex<Option<(Option<Arc<Made>>, Instant)>>,
    making: tokio::sync::Mutex<()>,
}

impl CacheEntry {
    fn last(&self) -> Option<(Option<Arc<Made>>, Instant)> {
        self.made.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }
}

/// A per-process cache of rendered status pages.
#[derive(Debug, Default)]
pub struct PageCache {
    pages: Mutex<HashMap<String, Arc<CacheEntry>>>,
    hosts: RwLock<Hosts>,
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
    ) -> Result<Option<Arc<Made>>, StoreError> {
        let entry = self.entry(name);
        let is_fresh = |at: Instant| clock::monotonic() - at < STATUS_PAGE_AGE;
        let last = entry.last();
        if let Some((made, _)) = last.clone().filter(|(_, at)| is_fresh(*at)) {
            return Ok(made);
        }

        // If another task is already rendering the page, serve the stale version instead of
        // waiting.
        let _making = match last {
            Some((made, _)) => match entry.making.try_lock() {
                Ok(making) => making,
                Err(_) => return Ok(made),
            },
            None => entry.making.lock().await,
        };
        if let Some((made, _)) = entry.last().filter(|(_, at)| is_fresh(*at)) {
            return Ok(made);
        }

        let made = match make(store, server, name, entry.last().and_then(|(made, _)| made)).await {
            Ok(made) => made,
            Err(error) => match entry.last() {
                Some((old, _)) => {
                    warn!(%error, page = name, "a status page shows older data");
                    old
                }
                None => return Err(error),
            },
        };

        *entry.made.lock().unwrap_or_else(PoisonError::into_inner) =
            Some((made.clone(), clock::monotonic()));
        Ok(made)
    }

    /// Pre-renders every published page, so that pages stay available during a database outage.
    pub async fn refresh(&self, store: &Store, server: &ServerSettings) -> Result<(), StoreError> {
        let mut tx = store.read().await?;
        let pages = status_pages::names_by_host(&mut tx).await?;
        let hosts = Hosts { pages, organisations: organisations::list_ids(&mut tx).await?.len() };
        let names = status_pages::list_published_names(&mut tx).await?;
        drop(tx);

        *self.hosts.write().unwrap_or_else(PoisonError::into_inner) = hosts;
        for name in names.into_iter().take(STATUS_PAGES_KEPT) {
            self.get(store, server, &name).await?;
        }
        Ok(())
    }

    /// Marks every page as stale, so that the next request re-renders it. Other replicas catch up
    /// when their own cache entries expire.
    pub fn outdate(&self) {
        let all = self.pages.lock().unwrap_or_else(PoisonError::into_inner);
        for entry in all.values() {
            let mut made = entry.made.lock().unwrap_or_else(PoisonError::into_inner);
            if let Some((_, at)) = made.as_mut() {
                *at = at.checked_sub(STATUS_PAGE_AGE).unwrap_or(*at);
            }
        }
    }

    pub(super) fn hosts(&self) -> RwLockReadGuard<'_, Hosts> {
        self.hosts.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn entry(&self, name: &str) -> Arc<CacheEntry> {
        let mut all = self.pages.lock().unwrap_or_else(PoisonError::into_inner);
        if all.len() >= STATUS_PAGES_KEPT && !all.contains_key(name) {
            // Make room by evicting entries for names that have no page.
            all.retain(|_, entry| matches!(entry.last(), Some((Some(_), _))));
        }
        all.entry(name.to_owned()).or_default().clone()
    }
}

async fn make(
    store: &Store,
    server: &ServerSettings,
    name: &str,
    last: Option<Arc<Made>>,
) -> Result<Option<Arc<Made>>, StoreError> {
    let found = tokio::time::timeout(STATUS_PAGE_MAKING, facts::standing_of(store, name)).await;
    let found = found.map_err(|_| StoreError::NoWritableServer("no answer in time".to_owned()))??;
    let Some((organisation, stored, standing)) = found else { return Ok(None) };

    let times = match last.filter(|last| last.times.fit(&stored)) {
        Some(last) => last.times.clone(),
        None => KeptTimes::read(store, organisation, &stored).await,
    };
    let page = server.effective_page(&stored.page);
    Ok(Some(Arc::new(Made::new(stored.id, page, &standing, times, &server.public_url))))
}
