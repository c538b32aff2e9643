//! Tests for signing in through a reverse proxy, including across reloads and restarts.

use crate::support::program::{Place, Program};
use rustix::process::Signal;
use std::io::{Read, Write};
use std::net::TcpStream;

const PASSWORD: &str = "correct horse battery";
const ANN: &str = "192.0.2.1";

/// Posts credentials as if forwarded by a proxy for `client`, and returns the status code.
fn post(program: &Program, path: &str, client: &str, email: &str, password: &str) -> u16 {
    let body = format!(r#"{{"email":"{email}","password":"{password}"}}"#);
    let mut stream = TcpStream::connect(program.address).unwrap();
    write!(
        stream,
        "POST {path} HTTP/1.1\r\nhost: test\r\nconnection: close\r\nforwarded: for={client}\r\n\
         content-type: application/json\r\ncontent-length: {}\r\n\r\n{body}",
        body.len()
    )
    .unwrap();
    let mut answer = String::new();
    stream.read_to_string(&mut answer).unwrap();
    answer.split(' ').nth(1).unwrap().parse().unwrap()
}

/// Tries wrong passwords from many IP addresses, and returns `true` if any attempt is rate limited.
fn is_refused_to_guess(program: &Program, email: impl Fn(u32) -> String) -> bool {
    (0..200).any(|n| {
        let client = format!("203.0.113.{n}");
        post(program, "/auth/login", &client, &email(n), "a wrong one") == 429
    })
}

fn serve(place: &Place) -> Program {
    let mut command = place.command(&["serve"]);
    command.env("HYPERVERGE_SERVER__TRUSTED_PROXIES", " ::1 , 127.0.0.0/8");
    Program::start(command)
}

#[test]
fn a_known_address_is_let_in_during_an_attack_and_after_a_restart() {
    let place = Place::new();
    let sign_in =
        |program: &Program| post(program, "/auth/login", ANN, "ann@example.com", PASSWORD);
    let program = serve(&place);
    assert_eq!(post(&program, "/auth/register", ANN, "ann@example.com", PASSWORD), 201);
    assert_eq!(sign_in(&program), 200);
    program.signal(Signal::TERM);
    assert_eq!(program.end().0, Some(0));

    let program = serve(&place);
    assert!(is_refused_to_guess(&program, |_| "ann@example.com".into()));
    assert_eq!(sign_in(&program), 200);
}

#[test]
fn a_reload_changes_which_proxies_are_trusted() {
    let place = Place::new();
    let file = place.at("cp.toml");
    std::fs::write(&file, "").unwrap();
    let mut program = place.serve(&["--config", &file]);
    let anybody = |n| format!("user{n}@example.com");
    assert!(is_refused_to_guess(&program, anybody), "all share the proxy's address");

    std::fs::write(&file, "[server]\ntrusted_proxies = [\"127.0.0.1\"]\n").unwrap();
    program.signal(Signal::HUP);
    let line = program.wait_for("the configuration was read again");
    assert_eq!(line["changed"], "server.trusted_proxies");
    assert!(!is_refused_to_guess(&program, anybody), "each has an address of its own");
}

#[test]
fn command_on_the_host_recovers_an_owner_while_the_program_runs() {
    let place = Place::new();
    let program = serve(&place);
    assert_eq!(post(&program, "/auth/register", ANN, "ann@example.com", PASSWORD), 201);

    // Bind without listening, so that connections are refused and no other process can take the
    // port.
    let closed = tokio::net::TcpSocket::new_v4().unwrap();
    closed.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let smtp_url = format!("smtp://{}", closed.local_addr().unwrap());
    let issuer = smtp_url.replace("smtp", "http");
    let mut environment = vec![("HYPERVERGE_MAIL__SMTP_URL", smtp_url.as_str())];

    let recover = ["people", "recover", "Ann@example.com"];
    let recovered = place.run(&recover, &environment, "a new pass phrase\n");
    assert!(recovered.stdout.contains("warning: the mail"), "{recovered:?}");
    assert_eq!(post(&program, "/auth/login", ANN, "ann@example.com", "a new pass phrase"), 200);

    let link = ["people", "link", "ann@example.com", "--subject", "-17"];
    assert!(place.run(&link, &environment, "").stderr.contains("names no provider"));
    environment.push(("HYPERVERGE_OIDC__ISSUER", &issuer));
    let linked = place.run(&link, &environment, "");
    assert!(linked.stdout.starts_with("ann@example.com is linked to -17"), "{linked:?}");
}
