//! Runs `openssl s_server`, which supports legacy options that other servers have dropped, and uses
//! the OpenSSL CLI to issue certificates for it.

use super::daemon::Daemon;
use std::net::SocketAddr;
use std::path::Path;
use std::process::Command;
use tempfile::TempDir;

/// Starts an HTTPS server that uses `cert.pem` and `key.pem` from `dir`.
pub(crate) fn start_openssl_server(dir: TempDir, addr: SocketAddr, extra_args: &[&str]) -> Daemon {
    let listen_arg = addr.to_string();
    let mut args = vec!["s_server", "-accept", &listen_arg, "-cert", "cert.pem", "-key", "key.pem"];
    args.push("-www");
    args.extend(extra_args);
    Daemon::start("openssl", &args, dir, &[addr])
}

/// Runs `openssl` in `dir`, panicking if it fails.
#[track_caller]
pub(crate) fn run_openssl(dir: &Path, args: &str) {
    let result = Command::new("openssl").args(args.split_whitespace()).current_dir(dir).output();
    let output = result.expect("openssl; run scripts/set-up servers");
    assert!(output.status.success(), "{args}: {}", String::from_utf8_lossy(&output.stderr));
}
