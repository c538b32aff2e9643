//! Runs dnsdist (package `dnsdist`) as a load balancer over UDP, TCP, TLS and HTTPS, with rules
//! that make it misbehave.

use super::{Daemon, reserved_port};
use crate::support::certificates::TestCa;
use std::net::SocketAddr;
use tempfile::TempDir;

/// The host name in dnsdist's TLS certificate.
pub(crate) const DNSDIST_NAME: &str = "balancer.test";

/// A running dnsdist server.
pub(crate) struct Dnsdist {
    pub(crate) plaintext_addr: SocketAddr,
    pub(crate) tls_addr: SocketAddr,
    pub(crate) https_addr: SocketAddr,
    _daemon: Daemon,
}

impl Dnsdist {
    /// Starts a server that forwards queries to `upstream`, with these exceptions:
    ///
    /// - `drop.test` gets no response.
    /// - `nxdomain.test`, `servfail.test`, `refused.test` and `notimp.test` return that code.
    /// - `spoof.test` returns `192.0.2.66`.
    /// - `cut.test` returns a truncated response over UDP.
    pub(crate) fn start(ca: &TestCa, upstream: SocketAddr) -> Self {
        let dir = TempDir::new().expect("a folder");
        ca.write_certificate(dir.path(), &[DNSDIST_NAME]);
        let [plaintext_addr, tls_addr, https_addr] =
            [(); 3].map(|()| SocketAddr::from(([127, 0, 0, 1], reserved_port())));
        let config = format!(
            r#"setLocal("{plaintext_addr}")
addTLSLocal("{tls_addr}", "cert.pem", "key.pem")
addDOHLocal("{https_addr}", "cert.pem", "key.pem", "/dns-query")
setACL({{"127.0.0.0/8"}})
setSecurityPollSuffix("")
newServer({{address = "{upstream}"}}):setUp()
addAction("drop.test", DropAction())
addAction("nxdomain.test", RCodeAction(DNSRCode.NXDOMAIN))
addAction("servfail.test", RCodeAction(DNSRCode.SERVFAIL))
addAction("refused.test", RCodeAction(DNSRCode.REFUSED))
addAction("notimp.test", RCodeAction(DNSRCode.NOTIMP))
addAction(AndRule({{makeRule("cut.test"), TCPRule(false)}}), TCAction())
addAction("cut.test", SpoofAction("192.0.2.77"))
addAction("spoof.test", SpoofAction("192.0.2.66"))
"#
        );
        std::fs::write(dir.path().join("dnsdist.conf"), config).expect("dnsdist.conf");
        let args = ["--supervised", "--disable-syslog", "-C", "dnsdist.conf"];
        let daemon = Daemon::start("dnsdist", &args, dir, &[plaintext_addr, tls_addr, https_addr]);
        Self { plaintext_addr, tls_addr, https_addr, _daemon: daemon }
    }
}
