//! Caches rendered pages in memory. Each is rendered at most once in [`STATUS_PAGE_AGE`], however
//! many visitors it has.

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
use hyperverge_control_core::status_page::{Standing, StatusPage};
use hyperverge_control_store::{Store, StoreError, organisations, status_pages};
use hyperverge_logging::warn;
use sha2::{Digest, Sha256};
use std::collections::HashMap;
use std::io::Write;
use std::sync::{Arc, Mutex, PoisonError, RwLock, RwLockReadGuard};
use std::time::Instant;

/// A rendered page.
#[derive(Debug)]
pub struct Made {
    pub id: StatusPageId,
    pub page: StatusPage,
    pub policy: PagePolicy,
    /// Changes whenever the content does.
    pub tag: String,
    /// In the order of [`Form::ALL`], each plain and compressed.
    forms: Vec<(Bytes, Bytes)>,
    times: KeptTimes,
}

impl Made {
    fn new(
        id: StatusPageId,
        page: StatusPage,
        standing: &Standing,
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

    pub fn form(&self, form: Form) -> (Bytes, Bytes) {
        let place = Form::ALL.iter().position(|(one, _, _)| *one == form).unwrap_or(0);
        self.forms[place].clone()
    }
}

fn packed(text: &str) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::default());
    // Writing to memory cannot fail.
    encoder.write_all(text.as_bytes()).ok();
    encoder.finish().unwrap_or_default().into()
}

/// One page, and a lock for rendering it.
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

/// The pages of this process.
#[derive(Debug, Default)]
pub struct PageCache {
    pages: Mutex<HashMap<String, Arc<CacheEntry>>>,
    hosts: RwLock<Hosts>,
}

impl PageCache {
    /// The page that has or had this name, if it is published. Returns the last version if the
    /// database is not available.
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
        // If there is an older version, a visitor gets that instead of waiting.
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

    /// Renders every published page, so that it is available while the database is not.
    pub async fn refresh(&self, store: &Store, server: &ServerSettings) -> Result<(), StoreError> {
        let mut tx = store.read().await?;
        let pages = status_pages::hosts(&mut tx).await?;
        let hosts = Hosts { pages, organisations: organisations::ids(&mut tx).await?.len() };
        let names = status_pages::published(&mut tx).await?;
        drop(tx);
        *self.hosts.write().unwrap_or_else(PoisonError::into_inner) = hosts;
        for name in names.into_iter().take(STATUS_PAGES_KEPT) {
            self.get(store, server, &name).await?;
        }
        Ok(())
    }

    /// Marks every page as too old, so that the next visitor gets a new version. Other processes
    /// render theirs when their age ends.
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
            // Remove names without a page first.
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
    let found = found.map_err(|_| StoreError::NoServer("no answer in time".to_owned()))??;
    let Some((organisation, stored, standing)) = found else { return Ok(None) };
    let times = match last.filter(|last| last.times.fit(&stored)) {
        Some(last) => last.times.clone(),
        None => KeptTimes::read(store, organisation, &stored).await,
    };
    let page = server.served(&stored.page);
    Ok(Some(Arc::new(Made::new(stored.id, page, &standing, times, &server.public_url))))
}
