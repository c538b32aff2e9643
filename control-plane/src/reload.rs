//! Reloads the configuration on SIGHUP, and polls for renewed certificates.
//!
//! An invalid configuration is ignored. The settings that require a restart are listed in
//! [`keep_startup_settings`] and in packaging/config/control-plane.toml.

use crate::limits::CERTIFICATE_POLL_INTERVAL;
use crate::server::{Certificate, SelfSigned};
use crate::startup;
use hyperverge_control_base::settings::{
    AcmeSettings, BoundAddresses, ConfigLoader, Settings, postgres_urls,
};
use hyperverge_control_base::telemetry;
use hyperverge_control_core::hosting::CertificateStatus;
use hyperverge_control_services::shared::Shared;
use serde_json::Value;
use std::sync::Arc;
use tokio::signal::unix::Signal;
use tokio::sync::watch;
use tokio_rustls::TlsAcceptor;
use tokio_util::sync::CancellationToken;
use tracing::{error, info, warn};

const CERTIFICATE_RENEWED_MESSAGE: &str = "TLS certificate reloaded";

/// Publishes the TLS acceptor for new connections.
type AcceptorSender = watch::Sender<TlsAcceptor>;

/// Applies configuration changes to the running process.
#[derive(Debug)]
pub struct ConfigReloader {
    pub source: ConfigLoader,
    /// The settings as loaded, before the bound addresses are filled in.
    pub settings: Settings,
    pub certificate: Option<Certificate>,
    pub self_signed: Arc<SelfSigned>,
    pub bound_addresses: BoundAddresses,
    pub sighup: Signal,
}

impl ConfigReloader {
    /// Watches for SIGHUP and certificate changes until `stop` is cancelled, and publishes the
    /// current certificate to the server through `tls`.
    pub async fn run(mut self, shared: Arc<Shared>, tls: AcceptorSender, stop: CancellationToken) {
        loop {
            self.publish_status(&shared);
            tokio::select! {
                () = stop.cancelled() => return,
                Some(()) = self.sighup.recv() => self.reload(&shared, &tls),
                () = tokio::time::sleep(CERTIFICATE_POLL_INTERVAL) => self.renew_certificate(&tls),
            }
        }
    }

    /// Reports the certificate in `server.tls_cert`. Automatic HTTPS reports its own.
    fn publish_status(&self, shared: &Shared) {
        if self.settings.acme.is_enabled() {
            return;
        }
        let url = url::Url::parse(&shared.settings().server.public_url).ok();
        let domain = url.as_ref().and_then(url::Url::host_str).unwrap_or_default();
        let status = |certificate: &Certificate| CertificateStatus {
            domain: domain.to_owned(),
            expires_at: certificate.expires_at(),
            error: None,
        };
        shared.set_certificates(self.certificate.iter().map(status).collect());
    }

    /// Returns an acceptor for the current certificate.
    pub fn acceptor(&self) -> TlsAcceptor {
        self.self_signed.acceptor(self.certificate.as_ref().map(Certificate::resolver), &[])
    }

    /// Makes new connections use the current certificate. Call this before logging the change,
    /// because scripts connect as soon as they see the log line.
    fn publish_certificate(&self, tls: &AcceptorSender) {
        tls.send_replace(self.acceptor());
    }

    fn renew_certificate(&mut self, tls: &AcceptorSender) {
        match self.certificate.as_mut().and_then(Certificate::reload_if_changed) {
            None => {}
            Some(Ok(())) => {
                self.publish_certificate(tls);
                info!("{CERTIFICATE_RENEWED_MESSAGE}");
            }
            Some(Err(error)) => {
                let error = telemetry::error_chain(&error);
                warn!(
                    error,
                    "failed to load the renewed TLS certificate; keeping the previous certificate"
                );
            }
        }
    }

    fn reload(&mut self, shared: &Shared, tls: &AcceptorSender) {
        let new_config = match startup::load_for_reload(self.source.clone()) {
            Ok(config) => config,
            Err(error) => {
                error!(%error, "the new configuration is invalid; keeping the previous configuration");
                return;
            }
        };

        new_config.log_warnings();
        let settings = keep_startup_settings(&self.settings, new_config.settings.clone());
        if let Err(error) = hyperverge_logging::set_level(&settings.log.level) {
            warn!(%error, "failed to change the log level");
        }

        let effective = self.bound_addresses.apply_to(settings.clone(), &new_config.sources);
        let mut changed = changed_keys(&self.settings, &settings);
        // The first registration on a single host applies its URL without a reload.
        if effective.server.public_url == shared.settings().server.public_url {
            changed.retain(|key| key != "server.public_url");
        }
        let changed = changed.join(", ");
        let needs_restart = changed_keys(&settings, &new_config.settings).join(", ");
        let old_certificate = std::mem::replace(&mut self.certificate, new_config.certificate);
        self.publish_certificate(tls);
        if old_certificate
            .zip(self.certificate.as_ref())
            .is_some_and(|(old, new)| old.differs_from(new))
        {
            info!("{CERTIFICATE_RENEWED_MESSAGE}");
        }

        shared.set_roots(new_config.roots.with_host_store());
        shared.set_settings(effective);
        self.settings = settings;
        info!(changed, "configuration reloaded");
        if !needs_restart.is_empty() {
            warn!(keys = needs_restart, "restart the control plane to apply these settings");
        }
    }
}

/// Returns `new`, but with the values from `old` for settings that only take effect at startup.
fn keep_startup_settings(old: &Settings, mut new: Settings) -> Settings {
    new.server.listen.clone_from(&old.server.listen);
    new.link.listen.clone_from(&old.link.listen);
    new.acme = AcmeSettings {
        directory_url: new.acme.directory_url,
        email: new.acme.email,
        ..old.acme.clone()
    };
    // New database credentials don't require a restart, because the store reloads them on demand.
    let [old_servers, new_servers] =
        [old, &new].map(|settings| postgres_urls::parse_servers(settings.database.url.expose()));
    let is_same_database = old_servers
        .ok()
        .zip(new_servers.ok())
        .is_some_and(|(a, b)| postgres_urls::are_same_databases(&a, &b));
    if old.sqlite_file().is_some() || !is_same_database {
        new.database.clone_from(&old.database);
    }
    new.keys.clone_from(&old.keys);
    new.log.format = old.log.format;
    new
}

/// Returns the dotted names of the settings that differ. Values are omitted because some are
/// secret.
fn changed_keys(old: &Settings, new: &Settings) -> Vec<String> {
    let sections = |settings| match serde_json::to_value(settings) {
        Ok(Value::Object(sections)) => sections,
        _ => serde_json::Map::new(),
    };
    let old = sections(old);
    let new = sections(new);

    let mut changed_names = Vec::new();
    for (section, keys) in &new {
        for (key, value) in keys.as_object().into_iter().flatten() {
            if old.get(section).and_then(|keys| keys.get(key)) != Some(value) {
                changed_names.push(format!("{section}.{key}"));
            }
        }
    }
    changed_names
}
