//! Keeps a valid certificate for the console's domain and for each status page domain.

use super::order::{self, OrderError};
use super::renewal_info;
use super::resolver::Resolver;
use super::storage::IssuedCertificate;
use crate::hosting::{self, HealthReport};
use crate::limits::{
    ACME_POLL_INTERVAL, ACME_REPORT_INTERVAL, MAX_ACME_ERROR_CHARS, MAX_ACME_PAGE_DOMAINS,
};
use hyperverge_control_base::clock;
use hyperverge_control_base::settings::{Settings, is_certificate_name};
use hyperverge_control_base::telemetry::error_chain;
use hyperverge_control_core::hosting::{OrderFailure, Renewal};
use hyperverge_control_core::time_text::rfc3339;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::incidents::installation::Component;
use hyperverge_control_store::{StoreError, organisations, status_pages};
use instant_acme::ChallengeType;
use std::sync::Arc;
use std::time::Instant;
use tokio_util::sync::CancellationToken;
use tracing::{debug, info, warn};

const COMPONENT_PREFIX: &str = "certificate/";

/// Closes the alerts that were open when automatic HTTPS was turned off.
pub(crate) async fn close_alerts(shared: &Shared) {
    if let Err(error) = hosting::report_health(shared, COMPONENT_PREFIX, Vec::new()).await {
        warn!(error = error_chain(&error), "failed to close certificate alerts");
    }
}

struct Domain {
    name: String,
    certificate: Option<IssuedCertificate>,
    renewal: Renewal,
    /// Changes after each failed validation, so that either open port is enough.
    challenge_type: ChallengeType,
}

impl Domain {
    fn load(name: String, settings: &Settings) -> Self {
        let certificate = IssuedCertificate::load(&settings.acme_certificate_path(&name));
        let renewal = Renewal::new(certificate.as_ref().map(|certificate| certificate.validity));
        let mut domain =
            Self { name, certificate, renewal, challenge_type: ChallengeType::TlsAlpn01 };
        domain.apply_settings(settings);
        domain
    }

    /// Retries a failed order, and replaces a certificate from another CA, such as a staging one.
    fn apply_settings(&mut self, settings: &Settings) {
        let is_from_ca =
            |certificate: &IssuedCertificate| certificate.is_from(&settings.acme.directory_url);
        if self.renewal.has_failed() || !self.certificate.as_ref().is_some_and(is_from_ca) {
            self.renewal.order_now();
        }
    }

    async fn order(&mut self, shared: &Arc<Shared>, resolver: &Resolver) {
        let domain = self.name.as_str();
        match order::obtain(shared, resolver, domain, self.challenge_type.clone()).await {
            Ok(certificate) => {
                let expires_at = rfc3339(certificate.validity.not_after);
                self.renewal.handle_issued(certificate.validity, clock::wall());
                self.certificate = Some(certificate);
                info!(domain, expires_at, "obtained an HTTPS certificate");
            }
            Err(error) => {
                if matches!(error, OrderError::Validation(_) | OrderError::Timeout) {
                    self.challenge_type = match self.challenge_type {
                        ChallengeType::TlsAlpn01 => ChallengeType::Http01,
                        _ => ChallengeType::TlsAlpn01,
                    };
                }
                let message: String =
                    error.to_string().chars().take(MAX_ACME_ERROR_CHARS).collect();
                warn!(domain, error = message, "failed to obtain an HTTPS certificate; will retry");
                let reached_ca = !matches!(error, OrderError::Unreachable(_));
                self.renewal.handle_failure(OrderFailure { message, reached_ca }, clock::wall());
            }
        }
    }
}

/// The task that orders certificates.
pub(crate) struct Renewals {
    pub(super) shared: Arc<Shared>,
    pub(super) resolver: Arc<Resolver>,
    /// The console's domain comes first, so that status pages never hold up its renewal.
    domains: Vec<Domain>,
    report_at: Instant,
}

impl Renewals {
    /// Loads the stored certificates, so that they are served from the first connection.
    pub(crate) async fn load(shared: Arc<Shared>) -> Result<Self, StoreError> {
        let default_domain = shared.settings().acme.domain.clone();
        let resolver = Arc::new(Resolver { default_domain, ..Resolver::default() });
        let mut renewals =
            Self { shared, resolver, domains: Vec::new(), report_at: clock::monotonic() };
        renewals.refresh_domains().await?;
        Ok(renewals)
    }

    pub(crate) async fn run(mut self, stop: CancellationToken) {
        let mut settings = self.shared.watch_settings();
        let work = async {
            loop {
                self.order_next().await;
                self.fetch_next_renewal_info().await;
                // Renewals continue during a database outage, which other tasks report.
                if let Err(error) = self.sync_with_database().await {
                    debug!(error = error_chain(&error), "failed to update the certificate status");
                }
                if tokio::time::timeout(ACME_POLL_INTERVAL, settings.changed()).await.is_ok() {
                    let settings = self.shared.settings();
                    self.domains.iter_mut().for_each(|domain| domain.apply_settings(&settings));
                }
            }
        };
        stop.run_until_cancelled(work).await;
    }

    async fn order_next(&mut self) {
        let now = clock::wall();
        let due = self.domains.iter_mut().filter(|domain| domain.renewal.is_due(now));
        let is_deferred = |domain: &Domain| {
            domain.renewal.has_failed() && domain.name != self.resolver.default_domain
        };
        let Some(domain) = due.min_by_key(|domain| is_deferred(domain)) else { return };
        domain.order(&self.shared, &self.resolver).await;

        let current = self.shared.settings();
        let mut settings = Settings::clone(&current);
        settings.adopt_acme_url();
        if settings != *current {
            info!(url = settings.server.public_url, "the public URL now uses HTTPS");
            self.shared.set_settings(settings);
        }
        self.publish();
    }

    async fn fetch_next_renewal_info(&mut self) {
        let now = clock::wall();
        let due = self.domains.iter_mut().find(|domain| domain.renewal.needs_info(now));
        let Some(domain) = due else { return };
        let result = renewal_info::fetch(&self.shared, domain.certificate.as_ref()).await;
        if let Err(error) = &result {
            debug!(domain = domain.name, %error, "no renewal information is available");
        }
        domain.renewal.handle_info(result.ok(), now);
    }

    async fn sync_with_database(&mut self) -> Result<(), StoreError> {
        self.refresh_domains().await?;
        if clock::monotonic() < self.report_at {
            return Ok(());
        }

        let now = clock::wall();
        let report = |Domain { name, renewal, .. }: &Domain| HealthReport {
            component: Component::new(
                format!("{COMPONENT_PREFIX}{name}"),
                format!("HTTPS certificate for {name}"),
            ),
            health: renewal.health(name, now),
        };
        let reports = self.domains.iter().map(report).collect();
        hosting::report_health(&self.shared, COMPONENT_PREFIX, reports).await?;
        self.report_at = clock::monotonic() + ACME_REPORT_INTERVAL;
        Ok(())
    }

    async fn refresh_domains(&mut self) -> Result<(), StoreError> {
        let settings = self.shared.settings();
        let names = wanted_domains(&self.shared, &settings).await?;
        let previous_count = self.domains.len();
        self.domains.retain(|domain| names.contains(&domain.name));
        let mut has_changed = self.domains.len() != previous_count;

        for name in names {
            if self.domains.iter().all(|domain| domain.name != name) {
                self.domains.push(Domain::load(name, &settings));
                has_changed = true;
            }
        }
        if has_changed {
            self.publish();
        }
        Ok(())
    }

    /// Passes the current certificates to the listeners, and makes a health report due.
    fn publish(&mut self) {
        let keys = self.domains.iter().filter_map(|domain| {
            Some((domain.name.clone(), domain.certificate.as_ref()?.key.clone()))
        });
        self.resolver.certificates.send_replace(keys.collect());
        let statuses = self.domains.iter().map(|domain| domain.renewal.status(&domain.name));
        self.shared.set_certificates(statuses.collect());
        self.report_at = clock::monotonic();
    }
}

/// Returns the console's domain, followed by the allowed domains that status pages use.
async fn wanted_domains(shared: &Shared, settings: &Settings) -> Result<Vec<String>, StoreError> {
    let server = &settings.server;
    let mut tx = shared.store.read().await?;
    let hosts = status_pages::names_by_host(&mut tx).await?.into_keys();
    let has_tenants = organisations::list_ids(&mut tx).await?.len() > 1;

    let (issued, mut new): (Vec<String>, Vec<String>) = hosts
        .filter(|host| is_certificate_name(host) && server.allows_page_host(host))
        .partition(|host| settings.acme_certificate_path(host).exists());
    // Tenants share the CA's rate limits, so the operator has to list their domains.
    if has_tenants && server.page_hosts.is_empty() {
        new.clear();
    }
    let page_domains = issued.into_iter().chain(new).take(MAX_ACME_PAGE_DOMAINS);
    Ok(std::iter::once(settings.acme.domain.clone()).chain(page_domains).collect())
}
