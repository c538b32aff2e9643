//! Finds the RDAP server for a top-level domain (RFC 9224).
//!
//! IANA's list is fetched on demand, once a day. A built-in copy is used until then, and for TLDs
//! that are missing from the fetched list.

use super::fetch;
use crate::clock;
use crate::probe::{CheckId, ProbeContext};
use serde::Deserialize;
use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

const BUILT_IN_REGISTRIES: &str = include_str!("registries.txt");
const REFRESH_INTERVAL: Duration = Duration::from_secs(86_400);
const RETRY_DELAY: Duration = Duration::from_secs(3_600);

/// The list of RDAP servers, shared by all of an agent's checks.
#[derive(Debug)]
pub(in crate::probe) struct Registries {
    /// URL of the published list, or `None` to use only the built-in copy.
    url: Option<String>,
    cache: Mutex<CachedList>,
}

#[derive(Debug, Default)]
struct CachedList {
    /// RDAP server URLs, keyed by top-level domain.
    servers: BTreeMap<String, String>,
    next_refresh_at: Option<Instant>,
}

/// An RDAP bootstrap file. Each service is a list of TLDs and a list of server URLs.
#[derive(Deserialize)]
struct BootstrapFile {
    services: Vec<(Vec<String>, Vec<String>)>,
}

impl Registries {
    pub(in crate::probe) fn new(url: Option<String>) -> Self {
        Self { url, cache: Mutex::default() }
    }

    /// Fetches the list if a refresh is due, giving up after `timeout`.
    pub(super) async fn refresh(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        timeout: Duration,
    ) {
        let Some(url) = self.url.as_deref() else { return };
        if !self.try_start_refresh() {
            return;
        }
        let body = fetch::get_registry_list(context, check, url, timeout).await;
        let list = body.and_then(|body| {
            serde_json::from_slice::<BootstrapFile>(&body).map_err(|error| error.to_string())
        });
        match list {
            Ok(list) => {
                let next_refresh_at = Some(clock::monotonic() + REFRESH_INTERVAL);
                *self.lock() = CachedList { servers: list.into_servers(), next_refresh_at };
            }
            Err(error) => tracing::warn!(error, "cannot refresh the list of domain registries"),
        }
    }

    /// Returns the RDAP server URL for the domain `name`.
    pub(super) fn server_for(&self, name: &str) -> Option<String> {
        let tld = name.rsplit('.').next()?;
        self.lock().servers.get(tld).cloned().or_else(|| built_in_server(tld))
    }

    /// Returns `true` if a refresh is due, and claims it so that other checks don't start one too.
    fn try_start_refresh(&self) -> bool {
        let mut cache = self.lock();
        let now = clock::monotonic();
        let is_due = cache.next_refresh_at.is_none_or(|at| at <= now);
        if is_due {
            cache.next_refresh_at = Some(now + RETRY_DELAY);
        }
        is_due
    }

    fn lock(&self) -> MutexGuard<'_, CachedList> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl BootstrapFile {
    fn into_servers(self) -> BTreeMap<String, String> {
        let mut servers_by_tld = BTreeMap::new();
        for (tlds, servers) in self.services {
            let Some(server) = servers.iter().min_by_key(|url| !url.starts_with("https:")) else {
                continue;
            };
            servers_by_tld
                .extend(tlds.iter().map(|tld| (tld.to_ascii_lowercase(), server.clone())));
        }
        servers_by_tld
    }
}

fn built_in_server(tld: &str) -> Option<String> {
    let lines = BUILT_IN_REGISTRIES.lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(|line| line.split_once(' ')).find_map(|(server, tlds)| {
        tlds.split(' ').any(|candidate| candidate == tld).then(|| server.replace("{}", tld))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_rdap_servers_are_used_before_first_refresh() {
        let server_for = |name| Registries::new(None).server_for(name);
        assert_eq!(server_for("example.com").as_deref(), Some("https://rdap.verisign.com/com/v1/"));
        assert_eq!(
            server_for("example.dev").as_deref(),
            Some("https://pubapi.registry.google/rdap/")
        );
        assert_eq!(server_for("example.invalid"), None);
    }
}
