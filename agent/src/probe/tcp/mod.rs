//! The TCP probe (`kind: tcp`), which connects and runs the monitor's send and expect steps.
//!
//! `session.rs` runs the check, and is also used by `kind: tls`, which stops after the handshake.
//! `steps.rs` runs the configured steps.

mod session;
mod steps;

use super::{CheckId, Probe, ProbeContext, ProbeOutput};
use crate::probe::failure::Failure;
use hyperverge_protocol::monitor::MonitorSpec;
pub use session::Session;
pub(super) use session::{TlsParams, tls_params};
use steps::Steps;

/// A probe that connects to a TCP port.
#[derive(Debug)]
pub struct TcpProbe(Session);

impl Probe for TcpProbe {
    fn prepare(context: &ProbeContext, spec: &MonitorSpec) -> Result<Self, Failure> {
        Session::new(context, spec, spec.tcp.tls, &spec.tcp.steps).map(Self)
    }

    async fn run(&self, context: &ProbeContext, _check: &CheckId<'_>) -> ProbeOutput {
        self.0.run(context).await
    }
}
