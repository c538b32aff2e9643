//! Monitors and channels of every kind with a secret in each place that may hold one.
//!
//! A new kind of monitor does not compile until it is listed here. A new kind of channel gets
//! secrets in the fields that it declares.

use anyhow::{Context, Result};
use hyperverge_control_core::notification::{ChannelKind, FieldForm};
use hyperverge_e2e::{RECIPIENT, targets};
use hyperverge_protocol::monitor::Kind;
use serde_json::{Map, Value, json};
use std::net::{Ipv4Addr, SocketAddr};

/// Every secret repeats this word, so any piece of one shows it. Nothing else has it.
pub(crate) const PLANTED: &str = "pl4nted";
/// The longest secrets that a URL and a channel's key may have.
const URL_CHARS: usize = 1_900;
const KEY_CHARS: usize = 500;

/// A secret of `length` characters.
pub(crate) fn secret(length: usize) -> String {
    let words = ('a'..='z').cycle().map(|letter| format!("{PLANTED}{letter}"));
    words.take(length / 8).collect()
}

fn at_most(secret: &str, length: usize) -> &str {
    &secret[..secret.len().min(length)]
}

/// Servers that repeat what they get, and a client certificate.
pub(crate) struct Targets {
    pub(crate) echo: SocketAddr,
    datagrams: SocketAddr,
    redis: SocketAddr,
    /// Answers with the first part of the path as its `token`, and with the request.
    shop: SocketAddr,
    pub(crate) tls: Value,
    /// A line of the certificate's key.
    pub(crate) key_line: String,
}

impl Targets {
    pub(crate) fn start() -> Result<Self> {
        let here = Ipv4Addr::LOCALHOST.into();
        let made = rcgen::generate_simple_self_signed(vec!["client.example".to_owned()])?;
        let key = made.signing_key.serialize_pem();
        Ok(Self {
            echo: targets::echo(here)?,
            datagrams: targets::datagram_echo(here)?,
            redis: targets::replying(here, |request| {
                format!("-WRONGPASS {}\r\n", at_most(request, 900).replace("\r\n", " "))
            })?,
            shop: targets::replying(here, |request| {
                let length = request.split(['/', '?']).nth(1).and_then(|part| part.parse().ok());
                // The monitor does not have this secret, so only the flow can know it.
                let token = secret(length.unwrap_or(0)).replace(PLANTED, &format!("-{PLANTED}"));
                let body = json!({ "token": token, "request": request }).to_string();
                format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len())
            })?,
            key_line: key.lines().nth(1).context("a key")?.to_owned(),
            tls: json!({ "certificate": made.cert.pem(), "key": key }),
        })
    }
}

/// The options of a monitor that fails. `None` if the kind takes no secret.
pub(crate) fn monitor(kind: Kind, secret: &str, targets: &Targets) -> Option<Value> {
    let Targets { echo, datagrams, redis, shop, tls, .. } = targets;
    let query = format!("?verbose=1&api_key={}", at_most(secret, URL_CHARS));
    let headers = json!({ "X-Api-Key": secret, "Cookie": format!("a={secret}") });
    let body = json!({ "user": "probe", "password": secret }).to_string();
    let login = |security| json!({ "username": "probe", "password": secret, "security": security });
    Some(match kind {
        Kind::Http => json!({ "target": format!("http://{echo}/{query}"), "http": {
            "method": "POST", "headers": headers, "body": body,
            "auth": { "basic": { "username": "probe", "password": secret } },
        } }),
        Kind::Tcp => json!({ "target": echo, "tcp": { "steps": [
            { "send": format!("AUTH {secret}\r\n\r\n") }, { "expect": "welcome" },
        ] } }),
        Kind::Dns => json!({ "target": "service.example", "dns": {
            "transport": "https", "server": format!("https://{echo}/dns-query;key={}", at_most(secret, KEY_CHARS)),
        } }),
        Kind::Tls => json!({ "target": echo, "tls": tls }),
        Kind::Smtp | Kind::Imap => json!({ "target": echo, "login": login("tls") }),
        Kind::Postgres | Kind::Mysql => json!({ "target": echo, "login": login("starttls") }),
        Kind::Redis => json!({ "target": redis, "login": { "password": secret } }),
        Kind::Websocket => json!({ "target": format!("ws://{echo}/{query}"),
            "websocket": { "headers": headers, "send": body } }),
        Kind::Grpc => json!({ "target": echo, "grpc": { "metadata": { "x-api-key": secret } } }),
        Kind::Udp => json!({ "target": datagrams, "udp": { "send": body, "expect": "welcome" } }),
        Kind::Flow => {
            let path = format!("/{}{query}", secret.len());
            json!({ "target": format!("http://{shop}"), "flow": { "steps": [
                { "name": "in", "method": "POST", "path": path, "headers": headers, "body": body,
                  "take": { "token": "response.json().token", "n": "response.status" } },
                { "name": "out", "path": path,
                  "headers": { "authorization": format!("Key {secret}:{{{{n}}}}") },
                  "assert": ["response.json().token == response.json().request"] },
            ] } })
        }
        // The key of a heartbeat is made by the control plane.
        Kind::Icmp | Kind::Ntp | Kind::Ssh | Kind::Domain | Kind::Heartbeat => {
            return None;
        }
    })
}

/// The `config` of a channel that sends to the echo server.
pub(crate) fn channel(kind: ChannelKind, secret: &str, targets: &Targets) -> Value {
    let (base, in_url) = (format!("http://{}", targets.echo), at_most(secret, URL_CHARS));
    let value = |name: &str, form: FieldForm| match (kind, name, form) {
        // These are no secrets.
        (_, "chat_id" | "channel", _) => json!("ops"),
        (_, "topic_id", _) => json!(7),
        (_, "method", _) => json!("POST"),
        (_, "account_sid" | "username", _) | (ChannelKind::Twilio, "api_key", _) => json!("AC1"),
        (_, "from", _) | (_, _, FieldForm::Numbers) => json!("+15550100000"),
        (_, _, FieldForm::Flag | FieldForm::Optional(FieldForm::Flag)) => json!(false),
        (ChannelKind::Alertmanager, "url", _) | (_, _, FieldForm::Optional(FieldForm::Url)) => {
            json!(base)
        }
        (_, _, FieldForm::Addresses) => json!([RECIPIENT]),
        (ChannelKind::Ntfy, "url", _) => json!(format!("{base}/{}", at_most(secret, 64))),
        (_, _, FieldForm::Url) => json!(format!("{base}/webhooks/1/a?token={in_url}")),
        (
            _,
            _,
            FieldForm::Key
            | FieldForm::Line
            | FieldForm::Optional(FieldForm::Key | FieldForm::Line),
        ) => {
            json!(at_most(secret, KEY_CHARS))
        }
        (_, _, FieldForm::Texts | FieldForm::Optional(FieldForm::Texts)) => {
            json!({ "X-Key": secret })
        }
        (_, _, FieldForm::Json | FieldForm::Optional(_)) => {
            json!({ "token": secret, "text": "{{headline}}" })
        }
    };
    // Alertmanager takes a token or a password. Secrets of different lengths try both.
    let left_out: &[&str] = if secret.len() < 50 { &["token"] } else { &["username", "password"] };
    let fields = kind
        .info()
        .fields
        .iter()
        .filter(|(name, _)| kind != ChannelKind::Alertmanager || !left_out.contains(name));
    Value::Object(
        fields.map(|(name, form)| ((*name).to_owned(), value(name, *form))).collect::<Map<_, _>>(),
    )
}
