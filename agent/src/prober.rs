//! Implements the runner's `Prober` trait using `crate::probe`.

use crate::config::{Config, ConfigError};
use crate::probe::{
    CheckId, PreparedMonitor, ProbeContext, ProbeSettings, ProbeSetupError, notify, trace,
};
use crate::runner::Prober;
use hyperverge_agent_core::fallback::SendError;
use hyperverge_protocol::monitor::MonitorSpec;
use hyperverge_protocol::outcome::Observation;
use hyperverge_protocol::wire::{RequestTemplate, TraceAnswer};
use hyperverge_trust::{CaFileError, Roots};
use std::net::SocketAddr;

/// An error that occurred while initialising the prober.
#[derive(Debug, thiserror::Error)]
pub enum ProberError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    CaFile(#[from] CaFileError),
    #[error(transparent)]
    Probe(#[from] ProbeSetupError),
}

/// Runs checks against real targets, subject to the host's configuration.
#[derive(Debug)]
pub struct RealProber {
    context: ProbeContext,
}

impl RealProber {
    /// Creates a prober, initialising the state shared by all checks.
    pub fn new(config: &Config) -> Result<Self, ProberError> {
        let settings = ProbeSettings {
            egress: config.egress.policy()?,
            rules: config.egress.rules()?,
            roots: Roots::default().with_file(&config.tls.ca_file)?.with_host_store(),
            tls_features: crate::probe::tls::TlsFeatures {
                post_quantum: config.tls.post_quantum,
                revocation: config.tls.revocation,
                revoked_file: Some(config.state_dir.join("revoked-certificates")),
            },
            registries: Some(config.domains.registries.trim().to_owned())
                .filter(|url| !url.is_empty()),
            ..ProbeSettings::default()
        };
        Ok(Self { context: ProbeContext::new(settings)? })
    }
}

impl Prober for RealProber {
    type Prepared = PreparedMonitor;

    fn prepare(&self, spec: &MonitorSpec) -> PreparedMonitor {
        PreparedMonitor::new(&self.context, spec)
    }

    fn set_clock_offset(&self, offset_us: i64) {
        self.context.set_clock_offset(offset_us);
    }

    fn with_previews(&self) -> Option<Self> {
        Some(Self { context: self.context.with_preview() })
    }

    async fn run(&self, monitor: &PreparedMonitor, check: CheckId<'_>) -> Observation {
        monitor.run(&self.context, &check).await
    }

    async fn test_connection(&self, url: &str) -> Result<(), SendError> {
        Box::pin(notify::test_connection(&self.context, url)).await
    }

    async fn notify(&self, request: RequestTemplate, success_field: &str) -> Result<(), SendError> {
        Box::pin(notify::send(&self.context, request, success_field)).await
    }

    async fn trace(&self, target: SocketAddr) -> Result<TraceAnswer, String> {
        trace::run(&self.context, target).await
    }
}
