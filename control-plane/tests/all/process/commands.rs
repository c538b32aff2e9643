//! Tests for the one-shot subcommands.

use crate::support::program::Place;
use rustix::process::Signal;
use std::os::unix::fs::DirBuilderExt;

#[test]
fn check_config_names_place_key_and_rule_and_fails() {
    let place = Place::new();
    let good = place.run(&["check-config"], &[], "");
    assert_eq!(good.code, Some(0), "{good:?}");

    let file = place.path().join("cp.toml");
    std::fs::write(&file, "[server]\npublic_url = \"ftp://x\"\n[log]\nlevle = \"info\"\n").unwrap();
    let file = file.display().to_string();
    let bad = place.run(&["check-config", "--config", &file], &[], "");
    assert_eq!(bad.code, Some(1), "{bad:?}");
    assert!(bad.stderr.contains(&file), "{bad:?}");
    assert!(bad.stderr.contains("`log.levle`; did you mean `log.level`?"), "{bad:?}");

    std::fs::write(&file, "[server]\npublic_url = \"ftp://x\"\n").unwrap();
    let bad = place.run(&["check-config", "--config", &file], &[("PORT", "80")], "");
    assert!(bad.stderr.contains("server.public_url must be an http or https URL"), "{bad:?}");
    let bad = place.run(&["check-config"], &[("HYPERVERGE_LINK__LISTEN", "nowhere")], "");
    assert!(bad.stderr.contains("HYPERVERGE_LINK__LISTEN: link.listen must be"), "{bad:?}");
    assert!(!place.path().join("cp.db").exists(), "checking starts nothing");
}

#[test]
fn check_config_and_serve_refuse_the_same_and_list_it_all() {
    let place = Place::new();
    let file = place.path().join("cp.toml");
    let keys = place.path().join("keys");
    std::fs::create_dir(&keys).unwrap();
    std::fs::write(keys.join("link.pem"), "nonsense").unwrap();
    std::fs::DirBuilder::new().mode(0o700).create(keys.join("wrapping.key")).unwrap();
    let text = r#"
        [server]
        tls_cert = "/nonexistent/cert.pem"
        tls_key = "/nonexistent/key.pem"
        [egress]
        allow = ["10.0.0.0/99", "10.0.0.0/8"]
        [mail]
        smtp_url = "smtp://user:hunter2@mail.example.com"
        [limits]
        sesions = 5
        [correlator]
        group_wait = "soon"
        [log]
        level = "loud"
    "#;
    std::fs::write(&file, text).unwrap();
    let file = file.display().to_string();

    for command in ["check-config", "serve"] {
        let refused = place.run(&[command, "--config", &file], &[], "");
        assert_eq!(refused.code, Some(1), "{refused:?}");
        for says in [
            "unknown key `limits.sesions`; did you mean `limits.sessions`?",
            "correlator.group_wait must be a duration such as 500ms",
            "egress.allow entry \"10.0.0.0/99\" must have a prefix length of at most 32",
            "mail.smtp_url must not carry a password without TLS",
            "log.level must be error, warn",
            "server.tls_cert: /nonexistent/cert.pem: ",
            "server.tls_key: /nonexistent/key.pem: ",
            "link.pem: others may read it",
            "wrapping.key: Is a directory",
        ] {
            assert!(refused.stderr.contains(says), "{says}: {refused:?}");
        }
        assert!(!refused.stderr.contains("hunter2"), "{refused:?}");
    }
    assert_eq!(std::fs::read_dir(&keys).unwrap().count(), 2, "checking makes no keys");
}

#[test]
fn ordinary_forms_of_a_network_are_taken() {
    let place = Place::new();
    let allow = "--set=egress.allow=127.0.0.1/8, ::1 ,192.0.2.7";
    let checked = place.run(&["check-config", allow], &[], "");
    assert_eq!(checked.code, Some(0), "{checked:?}");
    let program = place.serve(&[allow]);
    assert_eq!(program.get("/ready").0, 200);
    program.signal(Signal::TERM);
    let (code, log) = program.end();
    assert!(code == Some(0) && !log.contains("ERROR"), "{log}");
}

#[test]
fn an_organisation_is_made_with_a_given_password_and_an_address_only_once() {
    let place = Place::new();
    let create = ["organisation", "create", "--name", "acme", "--owner-email", "Ada@Example.com"];
    let made = place.run(&create, &[], "a good long password\n");
    assert_eq!(made.code, Some(0), "{made:?}");
    assert!(made.stdout.starts_with("organisation "), "{made:?}");
    assert!(!made.stdout.contains("password"), "a password that was given is not shown: {made:?}");

    let again = place.run(&create, &[], "a good long password\n");
    assert_eq!(again.code, Some(1));
    assert!(again.stderr.contains("owner-email is taken"), "{again:?}");

    let create = ["organisation", "create", "--name", "x", "--owner-email", "b@example.com"];
    let short = place.run(&create, &[], "short\n");
    assert!(short.stderr.contains("password must be at least 8 characters"), "{short:?}");
}

#[test]
fn healthcheck_fails_where_nothing_listens() {
    let place = Place::new();
    let nobody = place.run(&["healthcheck", "--set", "server.listen=127.0.0.1:1"], &[], "");
    assert_eq!(nobody.code, Some(1));
    assert!(nobody.stderr.contains("127.0.0.1:1 does not accept connections"), "{nobody:?}");
}
