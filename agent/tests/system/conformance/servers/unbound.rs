//! Runs Unbound (package `unbound`) as a recursive resolver over UDP, TCP, TLS and HTTPS.

use super::{Daemon, reserved_port};
use crate::support::certificates::TestCa;
use std::net::SocketAddr;
use tempfile::TempDir;

/// The host name in Unbound's TLS certificate.
pub(crate) const UNBOUND_NAME: &str = "resolver.test";

/// A running Unbound server.
pub(crate) struct Unbound {
    pub(crate) plaintext_addr: SocketAddr,
    pub(crate) tls_addr: SocketAddr,
    pub(crate) https_addr: SocketAddr,
    _daemon: Daemon,
}

impl Unbound {
    /// Starts a resolver that sends queries for `example.test` and `broken.test` to `upstream`. No
    /// root servers are configured.
    pub(crate) fn start(ca: &TestCa, upstream: SocketAddr) -> Self {
        let dir = TempDir::new().expect("a folder");
        ca.write_certificate(dir.path(), &[UNBOUND_NAME]);
        let [plaintext_addr, tls_addr, https_addr] =
            [(); 3].map(|()| SocketAddr::from(([127, 0, 0, 1], reserved_port())));
        let stub_zone = |zone: &str| {
            let ip = upstream.ip();
            let port = upstream.port();
            format!("stub-zone:\n  name: {zone}\n  stub-addr: {ip}@{port}\n")
        };
        let plain_port = plaintext_addr.port();
        let tls_port = tls_addr.port();
        let https_port = https_addr.port();
        let config = format!(
            "server:
  directory: \".\"
  chroot: \"\"
  username: \"\"
  pidfile: \"\"
  use-syslog: no
  logfile: \"\"
  do-daemonize: no
  num-threads: 1
  module-config: \"iterator\"
  interface: 127.0.0.1@{plain_port}
  interface: 127.0.0.1@{tls_port}
  interface: 127.0.0.1@{https_port}
  tls-port: {tls_port}
  https-port: {https_port}
  tls-service-key: key.pem
  tls-service-pem: cert.pem
  access-control: 127.0.0.0/8 allow
  do-not-query-localhost: no
  do-ip6: no
  local-zone: test. nodefault
{}{}remote-control:
  control-enable: no
",
            stub_zone("example.test"),
            stub_zone("broken.test")
        );
        std::fs::write(dir.path().join("unbound.conf"), config).expect("unbound.conf");
        let args = ["-d", "-p", "-c", "unbound.conf"];
        let daemon = Daemon::start("unbound", &args, dir, &[plaintext_addr, tls_addr, https_addr]);
        Self { plaintext_addr, tls_addr, https_addr, _daemon: daemon }
    }
}
