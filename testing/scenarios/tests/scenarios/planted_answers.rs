//! Builds monitors whose targets respond with their own cookies and tokens, which appear in no
//! monitor's configuration.

use crate::planted::CANARY;
use anyhow::Result;
use hyperverge_e2e::{Testbed, targets};
use hyperverge_protocol::monitor::Kind;
use serde_json::{Value, json};
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};

fn response_with_secrets(status: &str) -> String {
    let body = json!({
        "access_token": format!("{CANARY}-token"), "copy": format!("{CANARY}-cookie"),
        "id": format!("eyJ{CANARY}.eyJzdWIiOiIxIn0.c2ln"), "next": format!("/a?api_key={CANARY}"),
    });
    let headers =
        format!("Set-Cookie: sid={CANARY}-cookie; Path=/\r\nX-Auth-Token: {CANARY}-header");
    let body = body.to_string();
    format!("HTTP/1.1 {status}\r\n{headers}\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}

/// Starts a TCP server that sends `line` to each client as soon as it connects.
fn start_banner_server(line: String) -> Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    std::thread::spawn(move || {
        // Keep the connections open, because closing a socket could discard the banner before the
        // client reads it.
        let connections = listener
            .incoming()
            .flatten()
            .filter(|mut stream| stream.write_all(line.as_bytes()).is_ok());
        connections.collect::<Vec<_>>()
    });
    Ok(address)
}

fn start_udp_server() -> Result<SocketAddr> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = socket.local_addr()?;
    std::thread::spawn(move || {
        while let Ok((_, from)) = socket.recv_from(&mut [0; 512]) {
            socket.send_to(format!("token={CANARY}-token").as_bytes(), from).ok();
        }
    });
    Ok(address)
}

/// Returns failing monitor specifications for `kind`. The list is empty for kinds whose results
/// never quote a response.
fn failing_specs(kind: Kind) -> Result<Vec<Value>> {
    let localhost = Ipv4Addr::LOCALHOST.into();
    let ok_server = targets::start_tcp_server(localhost, |_| response_with_secrets("200 OK"))?;
    let error_server =
        targets::start_tcp_server(localhost, |_| response_with_secrets("500 Broken"))?;
    let banner_server =
        |prefix: &str| start_banner_server(format!("{prefix} go away, token={CANARY}-token\r\n"));
    let assertions = [
        r#"response.headers["set-cookie"].contains("Secure")"#,
        r#"response.headers["x-auth-token"] == response.json().access_token"#,
        "response.json().copy == response.json().id && response.json().next == ''",
    ];
    Ok(match kind {
        Kind::Http => {
            let specs =
                assertions.map(|assertion| json!({ "target": format!("http://{ok_server}/"), "assert": [assertion] }));
            specs
                .into_iter()
                .chain([json!({ "target": format!("http://{error_server}/") })])
                .collect()
        }
        Kind::Flow => {
            let step = |assertion| json!([{ "name": "in", "path": "/", "assert": [assertion] }]);
            assertions
                .map(
                    |assertion| json!({ "target": format!("http://{ok_server}"), "flow": { "steps": step(assertion) } }),
                )
                .into()
        }
        Kind::Tcp => vec![
            json!({ "target": ok_server, "tcp": { "steps": [{ "send": "GET /\r\n" }, { "expect": "welcome" }] } }),
        ],
        Kind::Websocket => vec![json!({ "target": format!("ws://{error_server}/") })],
        Kind::Udp => {
            vec![
                json!({ "target": start_udp_server()?, "udp": { "send": "a", "expect": "welcome" } }),
            ]
        }
        Kind::Smtp => {
            vec![json!({ "target": banner_server("554")?, "login": { "security": "none" } })]
        }
        Kind::Imap => {
            vec![json!({ "target": banner_server("* BYE")?, "login": { "security": "none" } })]
        }
        Kind::Redis => vec![json!({ "target": banner_server("-ERR")? })],
        Kind::Postgres | Kind::Mysql | Kind::Ssh | Kind::Grpc | Kind::Tls => {
            vec![json!({ "target": banner_server("Error:")? })]
        }
        Kind::Icmp | Kind::Ntp | Kind::Dns | Kind::Domain | Kind::Heartbeat => Vec::new(),
    })
}

/// Creates the monitors whose targets respond with secrets, and returns their names and IDs.
pub(crate) async fn create_response_canary_monitors(
    testbed: &Testbed,
) -> Result<Vec<(String, String)>> {
    let mut monitors = Vec::new();
    for kind in Kind::ALL {
        for (number, mut spec) in failing_specs(kind)?.into_iter().enumerate() {
            spec["kind"] = json!(kind);
            let name = format!("answer-{}-{number}", kind.as_str());
            let id = testbed.create_monitor(&name, "2s", spec).await?;
            monitors.push((name, id));
        }
    }
    Ok(monitors)
}
