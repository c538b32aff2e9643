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

const BUILT_IN: &str = include_str!("registries.txt");
const REFRESH_AFTER: Duration = Duration::from_secs(86_400);
const RETRY_AFTER: Duration = Duration::from_secs(3_600);

/// The list of RDAP servers, shared by all of an agent's checks.
#[derive(Debug)]
pub(in crate::probe) struct Registries {
    /// URL of the published list, or `None` to use only the built-in copy.
    url: Option<String>,
    fetched: Mutex<Fetched>,
}

#[derive(Debug, Default)]
struct Fetched {
    /// RDAP server URLs, keyed by top-level domain.
    servers: BTreeMap<String, String>,
    next_at: Option<Instant>,
}

/// An RDAP bootstrap file. Each service is a list of TLDs and a list of server URLs.
#[derive(Deserialize)]
struct List {
    services: Vec<(Vec<String>, Vec<String>)>,
}

impl Registries {
    pub(in crate::probe) fn new(url: Option<String>) -> Self {
        Self { url, fetched: Mutex::default() }
    }

    /// Fetches the list if a refresh is due, giving up after `timeout`.
    pub(super) async fn refresh(
        &self,
        context: &ProbeContext,
        check: &CheckId<'_>,
        patience: Duration,
    ) {
        let Some(url) = self.url.as_deref() else { return };
        if !self.begin_refresh() {
            return;
        }
        let body = fetch::list(context, check, url, patience).await;
        let list = body.and_then(|body| {
            serde_json::from_slice::<List>(&body).map_err(|error| error.to_string())
        });
        match list {
            Ok(list) => {
                let next_at = Some(clock::monotonic() + REFRESH_AFTER);
                *self.lock() = Fetched { servers: list.servers(), next_at };
            }
            Err(error) => tracing::warn!(error, "cannot refresh the list of domain registries"),
        }
    }

    /// Returns the RDAP server URL for the domain `name`.
    pub(super) fn server(&self, name: &str) -> Option<String> {
        let top = name.rsplit('.').next()?;
        self.lock().servers.get(top).cloned().or_else(|| built_in(top))
    }

    /// Returns `true` if a refresh is due, and claims it so that other checks don't start one too.
    fn begin_refresh(&self) -> bool {
        let (mut fetched, now) = (self.lock(), clock::monotonic());
        let is_due = fetched.next_at.is_none_or(|at| at <= now);
        if is_due {
            fetched.next_at = Some(now + RETRY_AFTER);
        }
        is_due
    }

    fn lock(&self) -> MutexGuard<'_, Fetched> {
        self.fetched.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl List {
    fn servers(self) -> BTreeMap<String, String> {
        let mut found = BTreeMap::new();
        for (tops, servers) in self.services {
            let Some(server) = servers.iter().min_by_key(|it| !it.starts_with("https:")) else {
                continue;
            };
            found.extend(tops.iter().map(|top| (top.to_ascii_lowercase(), server.clone())));
        }
        found
    }
}

fn built_in(top: &str) -> Option<String> {
    let lines = BUILT_IN.lines().filter(|line| !line.starts_with('#'));
    lines.filter_map(|line| line.split_once(' ')).find_map(|(server, tops)| {
        tops.split(' ').any(|one| one == top).then(|| server.replace("{}", top))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn built_in_list_counts_until_a_refresh() {
        let of = |name| Registries::new(None).server(name);
        assert_eq!(of("example.com").as_deref(), Some("https://rdap.verisign.com/com/v1/"));
        assert_eq!(of("example.dev").as_deref(), Some("https://pubapi.registry.google/rdap/"));
        assert_eq!(of("example.invalid"), None);
    }
}
