//! Builds monitors whose targets respond with their own cookies and tokens, which appear in no
//! monitor's configuration.

use crate::planted::PLANTED;
use anyhow::Result;
use hyperverge_e2e::{Bed, targets};
use hyperverge_protocol::monitor::Kind;
use serde_json::{Value, json};
use std::io::Write;
use std::net::{Ipv4Addr, SocketAddr, TcpListener, UdpSocket};

fn answer(status: &str) -> String {
    let body = json!({
        "access_token": format!("{PLANTED}-token"), "copy": format!("{PLANTED}-cookie"),
        "id": format!("eyJ{PLANTED}.eyJzdWIiOiIxIn0.c2ln"), "next": format!("/a?api_key={PLANTED}"),
    });
    let head =
        format!("Set-Cookie: sid={PLANTED}-cookie; Path=/\r\nX-Auth-Token: {PLANTED}-header");
    let body = body.to_string();
    format!("HTTP/1.1 {status}\r\n{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len())
}

/// Starts a TCP server that sends `line` to each client as soon as it connects.
fn greeting(line: String) -> Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    std::thread::spawn(move || {
        // Keep the connections open, because closing one could discard the line.
        let greeted =
            listener.incoming().flatten().filter(|mut it| it.write_all(line.as_bytes()).is_ok());
        greeted.collect::<Vec<_>>()
    });
    Ok(address)
}

fn datagrams() -> Result<SocketAddr> {
    let socket = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = socket.local_addr()?;
    std::thread::spawn(move || {
        while let Ok((_, from)) = socket.recv_from(&mut [0; 512]) {
            socket.send_to(format!("token={PLANTED}-token").as_bytes(), from).ok();
        }
    });
    Ok(address)
}

/// Returns failing monitor specifications for `kind`. The list is empty for kinds whose results
/// never quote a response.
fn monitors(kind: Kind) -> Result<Vec<Value>> {
    let here = Ipv4Addr::LOCALHOST.into();
    let (ok, broken) = (
        targets::replying(here, |_| answer("200 OK"))?,
        targets::replying(here, |_| answer("500 Broken"))?,
    );
    let says = |lead: &str| greeting(format!("{lead} go away, token={PLANTED}-token\r\n"));
    let asserts = [
        r#"response.headers["set-cookie"].contains("Secure")"#,
        r#"response.headers["x-auth-token"] == response.json().access_token"#,
        "response.json().copy == response.json().id && response.json().next == ''",
    ];
    Ok(match kind {
        Kind::Http => {
            let asserting =
                asserts.map(|it| json!({ "target": format!("http://{ok}/"), "assert": [it] }));
            asserting
                .into_iter()
                .chain([json!({ "target": format!("http://{broken}/") })])
                .collect()
        }
        Kind::Flow => {
            let step = |it| json!([{ "name": "in", "path": "/", "assert": [it] }]);
            asserts
                .map(
                    |it| json!({ "target": format!("http://{ok}"), "flow": { "steps": step(it) } }),
                )
                .into()
        }
        Kind::Tcp => vec![
            json!({ "target": ok, "tcp": { "steps": [{ "send": "GET /\r\n" }, { "expect": "welcome" }] } }),
        ],
        Kind::Websocket => vec![json!({ "target": format!("ws://{broken}/") })],
        Kind::Udp => {
            vec![json!({ "target": datagrams()?, "udp": { "send": "a", "expect": "welcome" } })]
        }
        Kind::Smtp => vec![json!({ "target": says("554")?, "login": { "security": "none" } })],
        Kind::Imap => vec![json!({ "target": says("* BYE")?, "login": { "security": "none" } })],
        Kind::Redis => vec![json!({ "target": says("-ERR")? })],
        Kind::Postgres | Kind::Mysql | Kind::Ssh | Kind::Grpc | Kind::Tls => {
            vec![json!({ "target": says("Error:")? })]
        }
        Kind::Icmp | Kind::Ntp | Kind::Dns | Kind::Domain | Kind::Heartbeat => Vec::new(),
    })
}

/// Creates the monitors whose targets respond with secrets, and returns their names and IDs.
pub(crate) async fn plant_answers(bed: &Bed) -> Result<Vec<(String, String)>> {
    let mut made = Vec::new();
    for kind in Kind::ALL {
        for (number, mut spec) in monitors(kind)?.into_iter().enumerate() {
            spec["kind"] = json!(kind);
            let name = format!("answer-{}-{number}", kind.as_str());
            let id = bed.make_monitor(&name, "2s", spec).await?;
            made.push((name, id));
        }
    }
    Ok(made)
}
