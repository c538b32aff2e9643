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
pub(crate) const CANARY: &str = "pl4nted";
/// Maximum length of a secret in a URL.
const MAX_URL_SECRET_LEN: usize = 1_900;
/// Maximum length of a secret used as a channel's key.
const MAX_KEY_LEN: usize = 500;

/// Returns a canary secret of `length` characters.
pub(crate) fn canary_secret(length: usize) -> String {
    let words = ('a'..='z').cycle().map(|letter| format!("{CANARY}{letter}"));
    words.take(length / 8).collect()
}

fn truncate(secret: &str, length: usize) -> &str {
    &secret[..secret.len().min(length)]
}

/// Servers that echo their requests, and a client certificate.
pub(crate) struct EchoTargets {
    pub(crate) echo: SocketAddr,
    udp: SocketAddr,
    redis: SocketAddr,
    /// Echoes the request, along with a `token` whose length is given by the first path segment.
    token_api: SocketAddr,
    pub(crate) tls: Value,
    /// One line of the client certificate's private key, to search for in output.
    pub(crate) key_line: String,
}

impl EchoTargets {
    pub(crate) fn start() -> Result<Self> {
        let localhost = Ipv4Addr::LOCALHOST.into();
        let certified_key = rcgen::generate_simple_self_signed(vec!["client.example".to_owned()])?;
        let key = certified_key.signing_key.serialize_pem();
        Ok(Self {
            echo: targets::start_http_echo(localhost)?,
            udp: targets::start_udp_echo(localhost)?,
            redis: targets::start_tcp_server(localhost, |request| {
                format!("-WRONGPASS {}\r\n", truncate(request, 900).replace("\r\n", " "))
            })?,
            token_api: targets::start_tcp_server(localhost, |request| {
                let length = request.split(['/', '?']).nth(1).and_then(|part| part.parse().ok());
                // Make the token differ from the monitor's configured secrets, so that the agent
                // can only learn it from this response.
                let token =
                    canary_secret(length.unwrap_or(0)).replace(CANARY, &format!("-{CANARY}"));
                let body = json!({ "token": token, "request": request }).to_string();
                format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n{body}", body.len())
            })?,
            key_line: key.lines().nth(1).context("a key")?.to_owned(),
            tls: json!({ "certificate": certified_key.cert.pem(), "key": key }),
        })
    }
}

/// Returns the specification of a failing monitor that uses `secret`, or `None` if the kind accepts
/// no secrets.
pub(crate) fn monitor_spec(kind: Kind, secret: &str, targets: &EchoTargets) -> Option<Value> {
    let EchoTargets { echo, udp, redis, token_api, tls, .. } = targets;
    let query = format!("?verbose=1&api_key={}", truncate(secret, MAX_URL_SECRET_LEN));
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
            "transport": "https", "server": format!("https://{echo}/dns-query;key={}", truncate(secret, MAX_KEY_LEN)),
        } }),
        Kind::Tls => json!({ "target": echo, "tls": tls }),
        Kind::Smtp | Kind::Imap => json!({ "target": echo, "login": login("tls") }),
        Kind::Postgres | Kind::Mysql => json!({ "target": echo, "login": login("starttls") }),
        Kind::Redis => json!({ "target": redis, "login": { "password": secret } }),
        Kind::Websocket => json!({ "target": format!("ws://{echo}/{query}"),
            "websocket": { "headers": headers, "send": body } }),
        Kind::Grpc => json!({ "target": echo, "grpc": { "metadata": { "x-api-key": secret } } }),
        Kind::Udp => json!({ "target": udp, "udp": { "send": body, "expect": "welcome" } }),
        Kind::Flow => {
            let path = format!("/{}{query}", secret.len());
            json!({ "target": format!("http://{token_api}"), "flow": { "steps": [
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
pub(crate) fn channel_config(kind: ChannelKind, secret: &str, targets: &EchoTargets) -> Value {
    let base_url = format!("http://{}", targets.echo);
    let url_secret = truncate(secret, MAX_URL_SECRET_LEN);
    let field_value = |name: &str, field_type: ConfigFieldType| match (kind, name, field_type) {
        // These fields aren't secret.
        (_, "chat_id" | "channel", _) => json!("ops"),
        (_, "topic_id", _) => json!(7),
        (_, "method", _) => json!("POST"),
        (_, "account_sid" | "username", _) | (ChannelKind::Twilio, "api_key", _) => json!("AC1"),
        (_, "from", _) | (_, _, ConfigFieldType::PhoneNumbers) => json!("+15550100000"),
        (_, _, ConfigFieldType::Flag | ConfigFieldType::Optional(ConfigFieldType::Flag)) => {
            json!(false)
        }
        (ChannelKind::Alertmanager, "url", _)
        | (_, _, ConfigFieldType::Optional(ConfigFieldType::Url)) => {
            json!(base_url)
        }
        (_, _, ConfigFieldType::EmailAddresses) => json!([RECIPIENT]),
        (ChannelKind::Ntfy, "url", _) => json!(format!("{base_url}/{}", truncate(secret, 64))),
        (_, _, ConfigFieldType::Url) => {
            json!(format!("{base_url}/webhooks/1/a?token={url_secret}"))
        }
        (
            _,
            _,
            ConfigFieldType::Key
            | ConfigFieldType::Password
            | ConfigFieldType::Optional(ConfigFieldType::Key | ConfigFieldType::Password),
        ) => {
            json!(truncate(secret, MAX_KEY_LEN))
        }
        (
            _,
            _,
            ConfigFieldType::StringMap | ConfigFieldType::Optional(ConfigFieldType::StringMap),
        ) => {
            json!({ "X-Key": secret })
        }
        (_, _, ConfigFieldType::Json | ConfigFieldType::Optional(_)) => {
            json!({ "token": secret, "text": "{{headline}}" })
        }
    };

    // Alertmanager accepts either a token or a password, so choose by length to cover both.
    let omitted_fields: &[&str] =
        if secret.len() < 50 { &["token"] } else { &["username", "password"] };
    let fields =
        kind.info().fields.iter().filter(|(name, _)| {
            kind != ChannelKind::Alertmanager || !omitted_fields.contains(name)
        });
    Value::Object(
        fields
            .map(|(name, field_type)| ((*name).to_owned(), field_value(name, *field_type)))
            .collect::<Map<_, _>>(),
    )
}
