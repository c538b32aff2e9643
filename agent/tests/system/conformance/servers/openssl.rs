//! Runs `openssl s_server`, which supports legacy options that other servers have dropped, and uses
//! the OpenSSL CLI to issue certificates for it.

use super::daemon::Daemon;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

/// Starts an HTTPS server that uses `cert.pem` and `key.pem` from `dir`.
pub(crate) fn s_server(dir: TempDir, at: SocketAddr, more: &[&str]) -> Daemon {
    let at_text = at.to_string();
    let mut args = vec!["s_server", "-accept", &at_text, "-cert", "cert.pem", "-key", "key.pem"];
    args.push("-www");
    args.extend(more);
    Daemon::start("openssl", &args, dir, &[at])
}

/// Runs `openssl` in `dir`, panicking if it fails.
#[track_caller]
pub(crate) fn openssl(dir: &Path, args: &str) {
    let ran = Command::new("openssl").args(args.split_whitespace()).current_dir(dir).output();
    let ran = ran.expect("openssl; run scripts/set-up servers");
    assert!(ran.status.success(), "{args}: {}", String::from_utf8_lossy(&ran.stderr));
}
