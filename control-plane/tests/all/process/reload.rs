//! Tests for reloading on SIGHUP, covering live changes, settings that need a restart and invalid
//! configurations.

use crate::process::tls::{Files, is_ready};
use crate::support::certificates::self_signed;
use crate::support::program::{Place, Program};
use rustix::process::Signal;
use std::path::PathBuf;

const READ_AGAIN: &str = "the configuration was read again";
const REFUSED: &str = "the new configuration has errors; the old one stays";

fn write(place: &Place, text: &str) -> PathBuf {
    let file = place.path().join("cp.toml");
    std::fs::write(&file, text).unwrap();
    file
}

fn serve(place: &Place, text: &str, flags: &[&str]) -> Program {
    let file = write(place, text).display().to_string();
    place.serve(&[&["--config", &file], flags].concat())
}

#[test]
fn it_changes_what_can_change_and_names_what_needs_a_restart() {
    let place = Place::new();
    let mut program = serve(&place, "", &[]);

    write(
        &place,
        "[log]\nlevel = \"debug\"\n[mail]\nsmtp_url = \"smtp://u:hunter2@127.0.0.1:1\"\n\
         [keys]\njwt_secret = \"a secret of more than thirty-two bytes\"\n",
    );
    program.signal(Signal::HUP);
    let line = program.wait_for(READ_AGAIN);
    assert_eq!(line["changed"], "log.level, mail.smtp_url");
    let line = program.wait_for("these changed keys need a restart");
    assert_eq!(line["keys"], "keys.jwt_secret");
    assert_eq!(program.get("/api/v1/monitors").0, 401);
    program.wait_for("answered");

    program.signal(Signal::TERM);
    let (code, log) = program.end();
    assert_eq!(code, Some(0), "{log}");
    assert!(!log.contains("hunter2"), "{log}");
}

#[test]
fn a_configuration_with_an_error_changes_nothing() {
    let place = Place::new();
    let mut program = serve(&place, "[limits]\nbody_bytes = 20000\n", &[]);
    write(&place, "[limits]\nbody_bytes = 30000\n[egress]\nallow = [\"10.0.0.0/99\"]\n");
    program.signal(Signal::HUP);
    let line = program.wait_for(REFUSED);
    let error = line["error"].as_str().unwrap();
    assert!(error.contains("cp.toml: egress.allow entry \"10.0.0.0/99\" must have"), "{error}");

    write(&place, "[limits]\nbody_bytes = 20000\n");
    program.signal(Signal::HUP);
    assert_eq!(program.wait_for(READ_AGAIN)["changed"], "");
}

#[test]
fn it_takes_a_new_certificate_and_keeps_the_old_one_of_a_broken_pair() {
    let place = Place::new();
    let (files, old, new) = (Files::new(&place), self_signed(), self_signed());
    files.write(&old);
    let [cert, key] = files.flags();
    let mut program = serve(&place, "", &[&cert, &key]);

    files.write_certificate(&new);
    program.signal(Signal::HUP);
    program.wait_for(REFUSED);
    assert!(is_ready(&program, old.cert.der()));

    files.write(&new);
    program.signal(Signal::HUP);
    program.wait_for("new connections use the renewed certificate");
    program.wait_for(READ_AGAIN);
    assert!(is_ready(&program, new.cert.der()));
    assert!(!is_ready(&program, old.cert.der()));
}

#[test]
fn a_signal_during_the_start_reloads_after_it() {
    let place = Place::new();
    let program = Program::spawn(place.command(&["serve"]));
    while !program.handles_hangup() {}
    program.signal(Signal::HUP);
    let mut program = program.listening();
    program.wait_for(READ_AGAIN);
    assert_eq!(program.get("/ready").0, 200);
}
