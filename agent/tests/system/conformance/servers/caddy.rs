//! Runs Caddy with HTTP/1.1, HTTP/2 (with and without TLS) and HTTP/3.

use super::daemon::Daemon;
use std::net::SocketAddr;
use tempfile::TempDir;

/// Starts Caddy with the given Caddyfile `sites`, which can refer to certificates in `dir` by file
/// name.
pub(crate) fn start_caddy(dir: TempDir, sites: &str, listen_addrs: &[SocketAddr]) -> Daemon {
    let config = format!(
        "{{
            admin off
            auto_https off
            servers {{
                protocols h1 h2 h2c h3
            }}
        }}
        {sites}
        "
    );
    std::fs::write(dir.path().join("Caddyfile"), config).expect("Caddyfile");
    Daemon::start(
        "caddy",
        &["run", "--config", "Caddyfile", "--adapter", "caddyfile"],
        dir,
        listen_addrs,
    )
}
