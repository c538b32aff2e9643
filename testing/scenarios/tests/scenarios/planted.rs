//! Builds monitors and channels of every kind, with a canary secret in each field that can hold
//! one.
//!
//! Adding a monitor kind causes a compile error until it is handled here. New channel kinds are
//! covered automatically through the fields that they declare.

use anyhow::{Context, Result};
use hyperverge_control_core::notification::{ChannelKind, ConfigFieldType};
use hyperverge_e2e::{RECIPIENT, targets};
use hyperverge_protocol::monitor::Kind;
use serde_json::{Map, Value, json};
use std::net::{Ipv4Addr, SocketAddr};

/// A unique marker that is repeated throughout every test secret, so that partial leaks are
/// detected too.
pub(crate) const PLANTED: &str = "pl4nted";
/// Maximum length of a secret in a URL.
const URL_CHARS: usize = 1_900;
/// Maximum length of a secret used as a channel's key.
const KEY_CHARS: usize = 500;

/// Returns a canary secret of `length` characters.
pub(crate) fn secret(length: usize) -> String {
    let words = ('a'..='z').cycle().map(|letter| format!("{PLANTED}{letter}"));
    words.take(length / 8).collect()
}

fn at_most(secret: &str, length: usize) -> &str {
    &secret[..secret.len().min(length)]
}

/// Servers that echo their requests, and a client certificate.
pub(crate) struct Targets {
    pub(crate) echo: SocketAddr,
    datagrams: SocketAddr,
    redis: SocketAddr,
    /// Echoes the request, along with a `token` whose length is given by the first path segment.
    shop: SocketAddr,
    pub(crate) tls: Value,
    /// One line of the client certificate's private key, to search for in output.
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
                // Make the token differ from the monitor's secrets, so that it is only known from
                // running the flow.
                let token = secret(length.unwrap_or(0)).replace(PLANTED, &format!("-{PLANTED}"));
                let body = json!({ "token": token, "request": request }).to_string();
                format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len())
            })?,
            key_line: key.lines().nth(1).context("a key")?.to_owned(),
            tls: json!({ "certificate": made.cert.pem(), "key": key }),
        })
    }
}

/// Returns the specification of a failing monitor that uses `secret`, or `None` if the kind accepts
/// no secrets.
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
        // These kinds accept no secrets. A heartbeat's key is generated by the control plane.
        Kind::Icmp | Kind::Ntp | Kind::Ssh | Kind::Domain | Kind::Heartbeat => {
            return None;
        }
    })
}

/// Returns the configuration of a channel that sends `secret` to the echo server.
pub(crate) fn channel(kind: ChannelKind, secret: &str, targets: &Targets) -> Value {
    let (base, in_url) = (format!("http://{}", targets.echo), at_most(secret, URL_CHARS));
    let value = |name: &str, form: ConfigFieldType| match (kind, name, form) {
        // These fields aren't secret.
        (_, "chat_id" | "channel", _) => json!("ops"),
        (_, "topic_id", _) => json!(7),
        (_, "method", _) => json!("POST"),
        (_, "account_sid" | "username", _) | (ChannelKind::Twilio, "api_key", _) => json!("AC1"),
        (_, "from", _) | (_, _, ConfigFieldType::PhoneNumbers) => json!("+15550100000"),
        (_, _, ConfigFieldType::Flag | ConfigFieldType::Optional(ConfigFieldType::Flag)) => json!(false),
        (ChannelKind::Alertmanager, "url", _) | (_, _, ConfigFieldType::Optional(ConfigFieldType::Url)) => {
            json!(base)
        }
        (_, _, ConfigFieldType::EmailAddresses) => json!([RECIPIENT]),
        (ChannelKind::Ntfy, "url", _) => json!(format!("{base}/{}", at_most(secret, 64))),
        (_, _, ConfigFieldType::Url) => json!(format!("{base}/webhooks/1/a?token={in_url}")),
        (
            _,
            _,
            ConfigFieldType::Key
            | ConfigFieldType::Password
            | ConfigFieldType::Optional(ConfigFieldType::Key | ConfigFieldType::Password),
        ) => {
            json!(at_most(secret, KEY_CHARS))
        }
        (_, _, ConfigFieldType::StringMap | ConfigFieldType::Optional(ConfigFieldType::StringMap)) => {
            json!({ "X-Key": secret })
        }
        (_, _, ConfigFieldType::Json | ConfigFieldType::Optional(_)) => {
            json!({ "token": secret, "text": "{{headline}}" })
        }
    };

    // Alertmanager accepts either a token or a password, so choose by length to cover both.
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
