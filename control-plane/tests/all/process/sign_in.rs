//! Tests for signing in through a reverse proxy, including across reloads and restarts.

use crate::support::client::credentials;
use crate::support::program::{ServerProcess, TestInstallation};
use rustix::process::Signal;
use std::io::{Read, Write};
use std::net::TcpStream;

const PASSWORD: &str = "correct horse battery";
const OWNER_IP: &str = "192.0.2.1";

/// Posts credentials as if forwarded by a proxy for `client`, and returns the status code.
fn post_credentials(
    server: &ServerProcess,
    path: &str,
    client: &str,
    email: &str,
    password: &str,
) -> u16 {
    let body = format!(r#"{{"email":"{email}","password":"{password}"}}"#);
    let mut stream = TcpStream::connect(server.address).unwrap();
    write!(
        stream,
        "POST {path} HTTP/1.1\r\nhost: test\r\nconnection: close\r\nforwarded: for={client}\r\n\
         content-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    )
    .unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).unwrap();
    response.split(' ').nth(1).unwrap().parse().unwrap()
}

/// Tries wrong passwords from many IP addresses, and returns `true` if any attempt is rate limited.
fn is_guessing_rate_limited(server: &ServerProcess, email: impl Fn(u32) -> String) -> bool {
    (0..200).any(|n| {
        let client = format!("203.0.113.{n}");
        post_credentials(server, "/auth/login", &client, &email(n), "a wrong one") == 429
    })
}

/// Registers the owner through the proxy, which requires the setup code.
fn register(installation: &TestInstallation, server: &ServerProcess) {
    let proxy = server.client().direct().with_header("forwarded", &format!("for={OWNER_IP}"));
    let mut body = credentials("ann@example.com");
    assert_eq!(proxy.post("/auth/register", &body).status, 403);
    body["setup_code"] = installation.run(&["setup-code"], &[], "").stdout.into();
    proxy.post("/auth/register", &body).json();
}

fn serve(installation: &TestInstallation) -> ServerProcess {
    let mut command = installation.command(&["serve"]);
    command.env("HYPERVERGE_SERVER__TRUSTED_PROXIES", " ::1 , 127.0.0.0/8");
    ServerProcess::start(command)
}

#[test]
fn sign_in_from_known_ip_bypasses_lockout_after_restart() {
    let installation = TestInstallation::new();
    let sign_in = |server: &ServerProcess| {
        post_credentials(server, "/auth/login", OWNER_IP, "ann@example.com", PASSWORD)
    };
    let server = serve(&installation);
    register(&installation, &server);
    assert_eq!(sign_in(&server), 200);
    server.signal(Signal::TERM);
    assert_eq!(server.wait_for_exit().0, Some(0));

    let server = serve(&installation);
    assert!(is_guessing_rate_limited(&server, |_| "ann@example.com".into()));
    assert_eq!(sign_in(&server), 200);
}

#[test]
fn reload_updates_trusted_proxies() {
    let installation = TestInstallation::new();
    let file = installation.path_to("cp.toml");
    std::fs::write(&file, "").unwrap();
    let mut server = installation.serve(&["--config", &file]);
    let unique_email = |n| format!("user{n}@example.com");
    assert!(is_guessing_rate_limited(&server, unique_email), "all share the proxy's address");

    std::fs::write(&file, "[server]\ntrusted_proxies = [\"127.0.0.1\"]\n").unwrap();
    server.signal(Signal::HUP);
    let line = server.wait_for_log("configuration reloaded");
    assert_eq!(line["changed"], "server.trusted_proxies");
    assert!(!is_guessing_rate_limited(&server, unique_email), "each has an address of its own");
}

#[test]
fn owner_recovery_works_while_server_runs() {
    let installation = TestInstallation::new();
    let server = serve(&installation);
    register(&installation, &server);

    // Bind without listening, so that connections are refused and no other process can take the
    // port.
    let closed_socket = tokio::net::TcpSocket::new_v4().unwrap();
    closed_socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let smtp_url = format!("smtp://{}", closed_socket.local_addr().unwrap());
    let issuer = smtp_url.replace("smtp", "http");
    let mut environment = vec![("HYPERVERGE_MAIL__SMTP_URL", smtp_url.as_str())];

    let recover_args = ["people", "recover", "Ann@example.com"];
    let recover_output = installation.run(&recover_args, &environment, "a new pass phrase\n");
    assert!(recover_output.stdout.contains("warning: failed to email"), "{recover_output:?}");
    assert_eq!(
        post_credentials(&server, "/auth/login", OWNER_IP, "ann@example.com", "a new pass phrase"),
        200
    );

    let link_args = ["people", "link", "ann@example.com", "--subject", "-17"];
    assert!(
        installation.run(&link_args, &environment, "").stderr.contains("SSO is not configured")
    );
    environment.push(("HYPERVERGE_OIDC__ISSUER", &issuer));
    let link_output = installation.run(&link_args, &environment, "");
    assert!(
        link_output.stdout.starts_with("Linked ann@example.com to SSO account -17"),
        "{link_output:?}"
    );
}
