//! Tests for the one-shot subcommands.

use crate::support::program::TestInstallation;
use rustix::process::Signal;
use std::os::unix::fs::DirBuilderExt;

#[test]
fn check_config_error_names_source_setting_and_reason() {
    let installation = TestInstallation::new();
    let valid_output = installation.run(&["check-config"], &[], "");
    assert_eq!(valid_output.code, Some(0), "{valid_output:?}");

    let file = installation.path().join("cp.toml");
    std::fs::write(&file, "[server]\npublic_url = \"ftp://x\"\n[log]\nlevle = \"info\"\n").unwrap();
    let file = file.display().to_string();
    let error_output = installation.run(&["check-config", "--config", &file], &[], "");
    assert_eq!(error_output.code, Some(1), "{error_output:?}");
    assert!(error_output.stderr.contains(&file), "{error_output:?}");
    assert!(
        error_output.stderr.contains("`log.levle`; did you mean `log.level`?"),
        "{error_output:?}"
    );

    std::fs::write(&file, "[server]\npublic_url = \"ftp://x\"\n").unwrap();
    let error_output =
        installation.run(&["check-config", "--config", &file], &[("PORT", "80")], "");
    assert!(
        error_output.stderr.contains("server.public_url must be an http or https URL"),
        "{error_output:?}"
    );
    let error_output =
        installation.run(&["check-config"], &[("HYPERVERGE_LINK__LISTEN", "nowhere")], "");
    assert!(
        error_output.stderr.contains("HYPERVERGE_LINK__LISTEN: link.listen must be"),
        "{error_output:?}"
    );
    assert!(!installation.path().join("cp.db").exists(), "checking starts nothing");
}

#[test]
fn help_examples_use_existing_commands_and_flags() {
    let installation = TestInstallation::new();
    // `--help` stops the command from running, but the arguments before it are still parsed.
    let help_for = |command: &str| {
        let args: Vec<&str> = command.split_whitespace().chain(["--help"]).collect();
        let output = installation.run(&args, &[], "");
        assert_eq!(output.code, Some(0), "{command}: {output:?}");
        output.stdout
    };

    for command in [
        "",
        "serve",
        "check-config",
        "backup",
        "restore",
        "migrate-to",
        "vacuum",
        "rotate-wrapping-key",
        "keys",
        "organisation create",
        "people recover",
        "people link",
        "healthcheck",
    ] {
        let help = help_for(command);
        let (_, examples) = help.split_once("Examples:\n").expect(command);
        for example in examples.lines() {
            help_for(example.strip_prefix("  hyperverge-control-plane").expect(example));
        }
    }
}

#[test]
fn check_config_validates_status_url() {
    let installation = TestInstallation::new();
    let check =
        |url| installation.run(&["check-config"], &[("HYPERVERGE_SERVER__STATUS_URL", url)], "");
    assert_eq!(check("https://www.example.com").code, Some(0));

    let output = check("www.example.com");
    assert!(output.stderr.contains("server.status_url must be an http or https URL"), "{output:?}");
}

#[test]
fn check_config_and_serve_report_all_errors() {
    let installation = TestInstallation::new();
    let file = installation.path().join("cp.toml");
    let keys = installation.path().join("keys");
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
        let output = installation.run(&[command, "--config", &file], &[], "");
        assert_eq!(output.code, Some(1), "{output:?}");
        for expected in [
            "unknown key `limits.sesions`; did you mean `limits.sessions`?",
            "correlator.group_wait must be a duration such as 500ms",
            "egress.allow entry \"10.0.0.0/99\" must have a prefix length of at most 32",
            "mail.smtp_url must not include a password without TLS",
            "log.level must be error, warn",
            "server.tls_cert: /nonexistent/cert.pem: ",
            "server.tls_key: /nonexistent/key.pem: ",
            "link.pem: permissions are too open",
            "wrapping.key: Is a directory",
        ] {
            assert!(output.stderr.contains(expected), "{expected}: {output:?}");
        }
        assert!(!output.stderr.contains("hunter2"), "{output:?}");
    }
    assert_eq!(std::fs::read_dir(&keys).unwrap().count(), 2, "checking makes no keys");
}

#[test]
fn egress_allow_accepts_common_network_notations() {
    let installation = TestInstallation::new();
    let allow_flag = "--set=egress.allow=127.0.0.1/8, ::1 ,192.0.2.7";
    let output = installation.run(&["check-config", allow_flag], &[], "");
    assert_eq!(output.code, Some(0), "{output:?}");
    let server = installation.serve(&[allow_flag]);
    assert_eq!(server.get("/ready").0, 200);
    server.signal(Signal::TERM);
    let (code, log) = server.wait_for_exit();
    assert!(code == Some(0) && !log.contains("ERROR"), "{log}");
}

#[test]
fn organisation_create_validates_password_and_unique_email() {
    let installation = TestInstallation::new();
    let create_args =
        ["organisation", "create", "--name", "acme", "--owner-email", "Ada@Example.com"];
    let output = installation.run(&create_args, &[], "a good long password\n");
    assert_eq!(output.code, Some(0), "{output:?}");
    assert!(output.stdout.starts_with("organisation "), "{output:?}");
    assert!(
        !output.stdout.contains("password"),
        "a password that was given is not shown: {output:?}"
    );

    let duplicate = installation.run(&create_args, &[], "a good long password\n");
    assert_eq!(duplicate.code, Some(1));
    assert!(
        duplicate.stderr.contains("a user with this email address already exists"),
        "{duplicate:?}"
    );

    let create_args = ["organisation", "create", "--name", "x", "--owner-email", "b@example.com"];
    let short_password = installation.run(&create_args, &[], "short\n");
    assert!(
        short_password.stderr.contains("password must be at least 8 characters"),
        "{short_password:?}"
    );

    let no_input = installation.run(&create_args, &[], "");
    assert_eq!(no_input.code, Some(0), "{no_input:?}");
    assert!(no_input.stdout.contains("password for b@example.com"), "{no_input:?}");
}

#[test]
fn healthcheck_fails_without_listener() {
    let installation = TestInstallation::new();
    let output = installation.run(&["healthcheck", "--set", "server.listen=127.0.0.1:1"], &[], "");
    assert_eq!(output.code, Some(1));
    assert!(output.stderr.contains("failed to connect to 127.0.0.1:1"), "{output:?}");
}
