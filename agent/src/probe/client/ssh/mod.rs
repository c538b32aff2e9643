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
use crate::probe::deadline::{Deadline, timed};
use crate::probe::dial::since;
use crate::probe::failure::Failure;
use crate::probe::{CheckId, Ended, Probe, ProbeContext};
use handshake::{Handshake, ShownKey};
use host_key::{KEY_TYPES, KeyType};
use hyperverge_protocol::monitor::{MonitorSpec, Security};
use hyperverge_protocol::outcome::{Observation, Outcome, Reason};
use hyperverge_protocol::probes::ssh;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::{Duration, Instant};

/// How long to wait before repeating a failed key search, unless the server's key changes. OpenSSH
/// blocks hosts that connect more than once a second without logging in.
const SEARCH_REST: Duration = Duration::from_secs(60);

/// The probe for `kind: ssh` monitors.
#[derive(Debug)]
pub struct SshProbe {
    server: Server,
    accepted: Vec<String>,
    last: Mutex<LastSearch>,
}

/// The result of the last search for an expected host key.
#[derive(Debug, Default)]
enum LastSearch {
    #[default]
    None,
    Found(KeyType),
    /// No key matched. `fingerprint` identifies the key that the server presented first.
    Failed {
        first: String,
        at: Instant,
    },
}

impl Probe for SshProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let server = Server::new(context, spec, (&spec.target, ssh::PORT), Security::None, None)?;
        Ok(Self { server, accepted: spec.ssh.host_keys.clone(), last: Mutex::default() })
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> Ended {
        timed!(self.server.timeout, |deadline, seen| {
            self.check(context, &mut deadline, &mut seen).await
        })
    }
}

impl SshProbe {
    async fn check(
        &self,
        context: &ProbeContext,
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> Result<(), Failure> {
        let mut key_types = KEY_TYPES;
        if let LastSearch::Found(found) = *self.last() {
            key_types.sort_by_key(|key_type| *key_type != found);
        }

        let (judged, unknown) = self.connect(context, &key_types, deadline, seen).await;
        let Some(first) = unknown.filter(|first| !self.rests(first)) else { return judged };

        for key_type in &first.key_types[1..] {
            let mut other = Observation::new(Outcome::Ok, None, "");
            let (judged, unknown) = self.connect(context, &[key_type], deadline, &mut other).await;
            if unknown.is_none() {
                (*seen, *self.last()) = (other, LastSearch::Found(key_type));
                return judged;
            }
        }

        *self.last() = LastSearch::Failed { first: first.fingerprint, at: clock::monotonic() };
        judged
    }

    /// Runs one handshake. Also returns the server's key if it was not an expected key.
    async fn connect(
        &self,
        context: &ProbeContext,
        key_types: &[KeyType],
        deadline: &mut Deadline<'_>,
        seen: &mut Observation,
    ) -> (Result<(), Failure>, Option<ShownKey>) {
        let handshake = Handshake { accepted: &self.accepted, key_types, shown: OnceLock::new() };
        let judged = self.server.check(&handshake, context, deadline, seen).await;
        let is_unknown =
            judged.as_ref().is_err_and(|it| it.reason == Reason::Of(&ssh::UNKNOWN_KEY));
        (judged, handshake.shown.into_inner().filter(|_| is_unknown))
    }

    fn rests(&self, shown: &ShownKey) -> bool {
        matches!(&*self.last(), LastSearch::Failed { first, at }
            if *first == shown.fingerprint && since(*at) < SEARCH_REST)
    }

    fn last(&self) -> MutexGuard<'_, LastSearch> {
        self.last.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
