//! Runs the DNS over QUIC server in `doq.py`, which uses aioquic from PyPI.

use super::{Daemon, reserved_port};
use crate::support::certificates::TestCa;
use std::net::SocketAddr;
use tempfile::TempDir;

/// The host name in the server's TLS certificate.
pub(crate) const DOQ_NAME: &str = "quic.test";

/// A running DNS over QUIC server.
pub(crate) struct DoqServer {
    pub(crate) address: SocketAddr,
    _daemon: Daemon,
}

impl DoqServer {
    pub(crate) fn start(ca: &TestCa) -> Self {
        let python = std::env::var("HYPERVERGE_TEST_PYTHON")
            .expect("HYPERVERGE_TEST_PYTHON: run this by scripts/test-environment");
        let dir = TempDir::new().expect("a folder");
        ca.write_certificate(dir.path(), &[DOQ_NAME]);
        let address = SocketAddr::from(([127, 0, 0, 1], reserved_port()));
        let port = address.port().to_string();
        std::fs::write(dir.path().join("doq.py"), include_str!("doq.py")).expect("doq.py");
        let args = ["doq.py", &port, "cert.pem", "key.pem"];
        let daemon = Daemon::start(&python, &args, dir, &[address]);
        Self { address, _daemon: daemon }
    }
}
