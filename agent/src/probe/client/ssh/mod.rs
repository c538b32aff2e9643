//! `kind: ssh`: checks a server's banner and host key, without logging in.
//!
//! A server presents one host key per connection. If that key isn't expected, the check reconnects
//! to try each of the server's other key types.

mod exchange;
mod handshake;
mod host_key;
mod offer;
mod packet;

use super::Server;
use crate::clock;
use crate::probe::deadline::{Deadline, with_deadline};
use crate::probe::dial::elapsed_since;
use crate::probe::failure::Failure;
use crate::probe::{CheckId, Probe, ProbeContext, ProbeOutput};
use handshake::{Handshake, PresentedKey};
use host_key::{KEY_TYPES, KeyType};
use hyperverge_protocol::monitor::{MonitorSpec, Security};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::probes::ssh;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

/// How long to wait before trying all of a server's host key types again after none matched, unless
/// the server's key changes. OpenSSH blocks hosts that connect more than once a second without
/// logging in.
const KEY_SEARCH_COOLDOWN: Duration = Duration::from_secs(60);

/// The probe for `kind: ssh` monitors.
#[derive(Debug)]
pub struct SshProbe {
    server: Server,
    expected_fingerprints: Vec<String>,
    last_search: Mutex<LastSearch>,
}

/// The result of the last search for an expected host key.
#[derive(Debug, Default)]
enum LastSearch {
    #[default]
    None,
    Found(KeyType),
    /// No key matched. `fingerprint` identifies the key that the server presented first.
    Failed {
        fingerprint: String,
        at: Instant,
    },
}

impl Probe for SshProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let server = Server::new(context, spec, &spec.target, ssh::PORT, Security::None, None)?;
        Ok(Self {
            server,
            expected_fingerprints: spec.ssh.host_keys.clone(),
            last_search: Mutex::default(),
        })
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> ProbeOutput {
        with_deadline!(self.server.timeout, |deadline, observation| {
            self.check(context, &mut deadline, &mut observation).await
        })
    }
}

impl SshProbe {
    async fn check(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> Result<(), Failure> {
        let mut key_types = KEY_TYPES;
        if let LastSearch::Found(matched_type) = *self.last_search() {
            key_types.sort_by_key(|key_type| *key_type != matched_type);
        }

        let (result, unexpected_key) =
            self.connect(context, &key_types, deadline, observation).await;
        let Some(first_key) = unexpected_key.filter(|first_key| !self.is_in_cooldown(first_key))
        else {
            return result;
        };

        for key_type in &first_key.key_types[1..] {
            let mut retry_observation = Observation::new(Outcome::Ok, None, "");
            let (result, unexpected_key) =
                self.connect(context, &[key_type], deadline, &mut retry_observation).await;
            if unexpected_key.is_none() {
                (*observation, *self.last_search()) =
                    (retry_observation, LastSearch::Found(key_type));
                return result;
            }
        }

        *self.last_search() =
            LastSearch::Failed { fingerprint: first_key.fingerprint, at: clock::monotonic() };
        result
    }

    /// Runs one handshake. Also returns the server's key if it was not an expected key.
    async fn connect(
        &self,
        context: &ProbeContext,
        key_types: &[KeyType],
        deadline: &mut Deadline<'_>,
        observation: &mut Observation,
    ) -> (Result<(), Failure>, Option<PresentedKey>) {
        let handshake = Handshake {
            expected_fingerprints: &self.expected_fingerprints,
            key_types,
            presented_key: OnceLock::new(),
        };
        let result = self.server.check(&handshake, context, deadline, observation).await;
        let is_unknown_key =
            result.as_ref().is_err_and(|failure| failure.reason == Reason::Of(&ssh::UNKNOWN_KEY));
        (result, handshake.presented_key.into_inner().filter(|_| is_unknown_key))
    }

    fn is_in_cooldown(&self, key: &PresentedKey) -> bool {
        matches!(&*self.last_search(), LastSearch::Failed { fingerprint, at }
            if *fingerprint == key.fingerprint && elapsed_since(*at) < KEY_SEARCH_COOLDOWN)
    }

    fn last_search(&self) -> MutexGuard<'_, LastSearch> {
        self.last_search.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
