//! Shares TLS configurations between monitors with equal options.
//!
//! Configurations are owned by the prepared monitors. The caches here hold only weak references,
//! keyed by a digest of the options. As a result, 10,000 typical monitors share one configuration,
//! and a private key is freed when its monitor is removed.

use super::algorithms;
use super::cache::{self, CacheKey};
use super::groups;
use super::handshake::Handshake;
use super::options::{self, TlsOptionsError};
use super::post_quantum::X25519MlKem768;
use super::revocation::Revocations;
use super::verifier::{TrustStore, VerificationPolicy};
use crate::control_time::ControlTime;
use crate::probe::limits;
use hyperverge_protocol::monitor::{TlsOptions, TlsVersion};
use hyperverge_trust::Roots;
use rustls::CipherSuite;
use rustls::client::ClientConfig;
use rustls::crypto::CryptoProvider;
use rustls_pki_types::ServerName;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError, Weak};

/// Creates and caches [`TlsClient`]s.
pub struct TlsClients {
    provider: Arc<CryptoProvider>,
    time: Arc<ControlTime>,
    default_trust: Arc<TrustStore>,
    insecure_trust: Arc<TrustStore>,
    caches: Mutex<Caches>,
    pub(in crate::probe) revocations: Option<Arc<Revocations>>,
}

/// The parts of a handshake that an agent's operator can turn off.
#[derive(Debug, Clone, Default)]
pub struct TlsFeatures {
    pub post_quantum: bool,
    pub revocation: bool,
    /// Where to remember revoked certificates across restarts.
    pub revoked_file: Option<std::path::PathBuf>,
}

#[derive(Default)]
struct Caches {
    custom_cas: WeakCache<TrustStore>,
    clients: WeakCache<SharedConfig>,
}

/// A TLS client that may be shared by several monitors. Cheap to clone.
#[derive(Clone)]
pub struct TlsClient {
    shared: Arc<SharedConfig>,
    /// Overrides the target's host name for SNI and certificate verification.
    server_name: Option<ServerName<'static>>,
}

/// Configuration shared by all of a client's handshakes.
pub(super) struct SharedConfig {
    pub(super) config: ClientConfig,
    pub(super) policy: Arc<VerificationPolicy>,
    pub(super) allows_tls12: bool,
}

/// Returns a crypto provider that prefers AES-128 with SHA-256, as browsers do. Most CPUs
/// accelerate this suite, and SHA-384 makes handshakes a few per cent slower.
fn crypto_provider(post_quantum: bool) -> CryptoProvider {
    let mut provider = hyperverge_trust::crypto_provider();
    provider.signature_verification_algorithms = algorithms::supported();
    provider.kx_groups = groups::supported();
    if post_quantum {
        provider.kx_groups.insert(0, &X25519MlKem768);
    }
    let preferred_suite = CipherSuite::TLS13_AES_128_GCM_SHA256;
    provider.cipher_suites.sort_by_key(|suite| suite.suite() != preferred_suite);
    provider
}

impl TlsClients {
    /// Creates a cache of clients that trust `roots` and check certificate validity against `time`.
    pub fn new(roots: &Roots, time: &ControlTime, features: TlsFeatures) -> Self {
        let provider = Arc::new(crypto_provider(features.post_quantum));
        let default_trust = TrustStore::from_roots(&provider, roots);
        let insecure_trust = TrustStore::accept_all(&provider);
        Self {
            provider,
            time: Arc::new(time.clone()),
            default_trust: Arc::new(default_trust),
            insecure_trust: Arc::new(insecure_trust),
            caches: Mutex::default(),
            revocations: features
                .revocation
                .then(|| Arc::new(Revocations::new(features.revoked_file))),
        }
    }

    /// This method ignores `options.verify`, `options.alpn` and `options.starttls`, which the
    /// caller must apply.
    pub fn client(
        &self,
        options: &TlsOptions,
        verify: bool,
        protocols: &[&str],
    ) -> Result<TlsClient, TlsOptionsError> {
        let server_name =
            options.server_name.as_deref().map(options::parse_server_name).transpose()?;
        let key = cache_key(&(
            verify,
            &options.ca,
            &options.certificate,
            &options.key,
            &options.pins,
            options.min_version,
            protocols,
        ));

        let mut caches = self.lock();
        if let Some(shared_config) = caches.clients.get(&key) {
            return Ok(TlsClient { shared: shared_config, server_name });
        }

        let trust = match &options.ca {
            _ if !verify => Arc::clone(&self.insecure_trust),
            None => Arc::clone(&self.default_trust),
            Some(pem) => self.custom_trust(&mut caches.custom_cas, pem)?,
        };
        let pins = options::parse_pins(&options.pins)?;
        let policy =
            Arc::new(VerificationPolicy { trust, pins, revocations: self.revocations.clone() });
        let config =
            options::build_config(&self.provider, &self.time, options, &policy, protocols)?;
        let shared_config = Arc::new(SharedConfig {
            config,
            policy,
            allows_tls12: options.min_version == TlsVersion::Tls12,
        });
        caches.clients.insert(key, &shared_config);
        Ok(TlsClient { shared: shared_config, server_name })
    }

    /// Returns a trust store for the CAs in `pem`. Stores are cached because many monitors trust
    /// the same CAs.
    fn custom_trust(
        &self,
        cache: &mut WeakCache<TrustStore>,
        pem: &str,
    ) -> Result<Arc<TrustStore>, TlsOptionsError> {
        let key = cache_key(&pem);
        if let Some(trust) = cache.get(&key) {
            return Ok(trust);
        }
        let trust = Arc::new(TrustStore::from_pem(&self.provider, pem.as_bytes())?);
        cache.insert(key, &trust);
        Ok(trust)
    }

    fn lock(&self) -> MutexGuard<'_, Caches> {
        // Ignore poisoning, because a panic can't leave the maps partially updated.
        self.caches.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl TlsClient {
    /// Prepares a handshake with `host`, or with `tls.server_name` if that is configured.
    pub fn new_handshake(&self, host: &ServerName<'static>) -> Handshake {
        Handshake::new(&self.shared, self.server_name.as_ref().unwrap_or(host).clone())
    }
}

impl fmt::Debug for TlsClient {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsClient").field("server_name", &self.server_name).finish_non_exhaustive()
    }
}

impl fmt::Debug for TlsClients {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("TlsClients").finish_non_exhaustive()
    }
}

fn cache_key(parts: &impl serde::Serialize) -> CacheKey {
    // Serialising strings and lists of strings can't fail.
    let bytes = serde_json::to_vec(parts).unwrap_or_default();
    cache::digest([&*bytes])
}

/// A cache of weak references. Dead entries are removed whenever the map doubles in size, so it
/// holds at most twice as many entries as live values.
struct WeakCache<T> {
    entries: BTreeMap<CacheKey, Weak<T>>,
    sweep_threshold: usize,
}

impl<T> Default for WeakCache<T> {
    fn default() -> Self {
        Self { entries: BTreeMap::new(), sweep_threshold: limits::TLS_CACHE_SWEEP_THRESHOLD }
    }
}

impl<T> WeakCache<T> {
    fn get(&self, key: &CacheKey) -> Option<Arc<T>> {
        self.entries.get(key)?.upgrade()
    }

    fn insert(&mut self, key: CacheKey, value: &Arc<T>) {
        if self.entries.len() >= self.sweep_threshold {
            self.entries.retain(|_, value| value.strong_count() > 0);
            self.sweep_threshold = (self.entries.len() * 2).max(limits::TLS_CACHE_SWEEP_THRESHOLD);
        }
        self.entries.insert(key, Arc::downgrade(value));
    }
}

#[cfg(test)]
mod tests {
    use super::super::alpn;
    use super::*;

    fn options_with_pin(number: usize) -> TlsOptions {
        TlsOptions { pins: vec![format!("{number:064x}")], ..TlsOptions::default() }
    }

    #[test]
    fn monitors_with_equal_tls_options_share_tls_config() {
        let clients =
            TlsClients::new(&Roots::default(), &ControlTime::default(), Default::default());
        let client_for = |options: &TlsOptions, verify, protocols| {
            clients.client(options, verify, protocols).expect("a client")
        };
        let defaults = TlsOptions::default();
        let server_name_options =
            TlsOptions { server_name: Some("a.test".to_owned()), ..defaults.clone() };
        let base = client_for(&defaults, true, alpn::HTTP_1);
        let shares_config = |other: &TlsClient| Arc::ptr_eq(&base.shared, &other.shared);
        assert!(shares_config(&client_for(&defaults, true, alpn::HTTP_1)));
        assert!(
            shares_config(&client_for(&server_name_options, true, alpn::HTTP_1)),
            "the name is not in the configuration"
        );
        assert!(!shares_config(&client_for(&defaults, false, alpn::HTTP_1)));
        assert!(!shares_config(&client_for(&defaults, true, alpn::HTTP_2)));
        assert!(!shares_config(&client_for(&options_with_pin(1), true, alpn::HTTP_1)));
    }

    #[test]
    fn unused_tls_configs_are_evicted_from_cache() {
        let clients =
            TlsClients::new(&Roots::default(), &ControlTime::default(), Default::default());
        for number in 0..limits::TLS_CACHE_SWEEP_THRESHOLD * 10 {
            clients.client(&options_with_pin(number), true, alpn::NONE).expect("a client");
        }
        assert!(clients.lock().clients.entries.len() <= limits::TLS_CACHE_SWEEP_THRESHOLD);

        let live_clients: Vec<_> = (0..limits::TLS_CACHE_SWEEP_THRESHOLD * 3)
            .map(|number| {
                clients.client(&options_with_pin(number), true, alpn::NONE).expect("a client")
            })
            .collect();
        let cached_client =
            clients.client(&options_with_pin(0), true, alpn::NONE).expect("a client");
        assert!(Arc::ptr_eq(&cached_client.shared, &live_clients[0].shared));
    }
}
