//! `kind: tls`: performs a verified handshake and reports details of the certificate chain.
//!
//! This module isn't called `tls` because [`super::tls`] contains the TLS code shared by all
//! probes.

use super::failure::Failure;
use super::tcp::Session;
use super::{CheckId, Probe, ProbeContext, ProbeOutput};
use hyperverge_protocol::monitor::MonitorSpec;

/// The probe for `kind: tls` monitors.
#[derive(Debug)]
pub struct TlsProbe(Session);

impl Probe for TlsProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        let is_implicit_tls = spec.tls.starttls.is_none();
        Session::new(context, spec, is_implicit_tls, &[]).map(Self)
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> ProbeOutput {
        self.0.run(context).await
    }
}
