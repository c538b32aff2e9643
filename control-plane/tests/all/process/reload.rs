//! Tests for reloading on SIGHUP, covering live changes, settings that need a restart and invalid
//! configurations.

use crate::process::tls::{TlsFiles, is_ready};
use crate::support::certificates::self_signed;
use crate::support::program::{ServerProcess, TestInstallation};
use rustix::process::Signal;
use std::path::PathBuf;

const RELOADED_MESSAGE: &str = "configuration reloaded";
const RELOAD_FAILED_MESSAGE: &str =
    "the new configuration is invalid; keeping the previous configuration";

fn write_config(installation: &TestInstallation, text: &str) -> PathBuf {
    let file = installation.path().join("cp.toml");
    std::fs::write(&file, text).unwrap();
    file
}

fn serve_with_config(installation: &TestInstallation, text: &str, flags: &[&str]) -> ServerProcess {
    let file = write_config(installation, text).display().to_string();
    installation.serve(&[&["--config", &file], flags].concat())
}

#[test]
fn reload_applies_changes_and_lists_settings_that_need_restart() {
    let installation = TestInstallation::new();
    let mut server = serve_with_config(&installation, "", &[]);

    write_config(
        &installation,
        "[log]\nlevel = \"debug\"\n[mail]\nsmtp_url = \"smtp://u:hunter2@127.0.0.1:1\"\n\
         [keys]\njwt_secret = \"a secret of more than thirty-two bytes\"\n",
    );
    server.signal(Signal::HUP);
    let line = server.wait_for_log(RELOADED_MESSAGE);
    assert_eq!(line["changed"], "log.level, mail.smtp_url");
    let line = server.wait_for_log("restart the control plane to apply these settings");
    assert_eq!(line["keys"], "keys.jwt_secret");
    assert_eq!(server.get("/api/v1/monitors").0, 401);
    server.wait_for_log("answered");

    server.signal(Signal::TERM);
    let (code, log) = server.wait_for_exit();
    assert_eq!(code, Some(0), "{log}");
    assert!(!log.contains("hunter2"), "{log}");
}

#[test]
fn invalid_configuration_is_not_applied() {
    let installation = TestInstallation::new();
    let mut server = serve_with_config(&installation, "[limits]\nbody_bytes = 20000\n", &[]);
    write_config(
        &installation,
        "[limits]\nbody_bytes = 30000\n[egress]\nallow = [\"10.0.0.0/99\"]\n",
    );
    server.signal(Signal::HUP);
    let line = server.wait_for_log(RELOAD_FAILED_MESSAGE);
    let error = line["error"].as_str().unwrap();
    assert!(error.contains("cp.toml: egress.allow entry \"10.0.0.0/99\" must have"), "{error}");

    write_config(&installation, "[limits]\nbody_bytes = 20000\n");
    server.signal(Signal::HUP);
    assert_eq!(server.wait_for_log(RELOADED_MESSAGE)["changed"], "");
}

#[test]
fn reload_replaces_certificate_only_if_key_matches() {
    let installation = TestInstallation::new();
    let files = TlsFiles::new(&installation);
    let old_identity = self_signed();
    let new_identity = self_signed();
    files.write(&old_identity);
    let [cert, key] = files.flags();
    let mut server = serve_with_config(&installation, "", &[&cert, &key]);

    files.write_certificate(&new_identity);
    server.signal(Signal::HUP);
    server.wait_for_log(RELOAD_FAILED_MESSAGE);
    assert!(is_ready(&server, old_identity.cert.der()));

    files.write(&new_identity);
    server.signal(Signal::HUP);
    server.wait_for_log("TLS certificate reloaded");
    server.wait_for_log(RELOADED_MESSAGE);
    assert!(is_ready(&server, new_identity.cert.der()));
    assert!(!is_ready(&server, old_identity.cert.der()));
}

#[cfg(target_os = "linux")]
#[test]
fn sighup_during_startup_is_deferred() {
    let installation = TestInstallation::new();
    let server = ServerProcess::spawn(installation.command(&["serve"]));
    while !server.has_sighup_handler() {}
    server.signal(Signal::HUP);
    let mut server = server.wait_until_listening();
    server.wait_for_log(RELOADED_MESSAGE);
    assert_eq!(server.get("/ready").0, 200);
}
