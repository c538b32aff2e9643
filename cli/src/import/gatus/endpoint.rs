//! Converts one endpoint of Gatus. The scheme of its URL says the kind of check.

use super::condition;
use crate::import::draft::{ANY_STATUS, Draft, Period, unknown_type};
use crate::import::imported::slug;
use hyperverge_protocol::monitor::{Family, Kind, Method, RecordType, StartTls};
use serde::Deserialize;
use serde_json::{Value, json};
use std::collections::BTreeMap;
use std::mem::take;

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
pub(super) struct Endpoint {
    name: String,
    group: Option<String>,
    enabled: Option<bool>,
    url: String,
    interval: Option<Period>,
    method: Method,
    headers: BTreeMap<String, String>,
    body: Option<String>,
    graphql: bool,
    extra_labels: BTreeMap<String, String>,
    conditions: Vec<String>,
    dns: Option<Dns>,
    client: Client,
    ssh: BTreeMap<String, String>,
    alerts: Option<Value>,
    maintenance_windows: Option<Value>,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct Dns {
    query_name: String,
    query_type: RecordType,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct Client {
    insecure: bool,
    ignore_redirect: bool,
    timeout: Option<Period>,
    network: String,
    proxy_url: Option<String>,
    oauth2: Option<crate::import::oauth2::Client>,
}

pub(super) fn convert(mut endpoint: Endpoint) -> Result<Draft, String> {
    let unknown = fill_body(&mut endpoint);
    let mut draft = check(&mut endpoint)?;
    draft.has_variables = true;
    for begin in unknown {
        draft.leave_out(format!("the value of `{begin}…` in its body: a check sends the name"));
    }
    draft.set_periods(endpoint.interval, endpoint.client.timeout);
    if endpoint.client.insecure {
        draft.skip_verification();
    }
    let spec = &mut draft.spec;
    spec.enabled = endpoint.enabled.unwrap_or(true);
    spec.labels = endpoint.extra_labels;
    spec.labels.extend(endpoint.group.map(|group| ("group".to_owned(), slug(&group))));
    spec.network.family = match endpoint.client.network.as_str() {
        "ip4" => Family::Ipv4,
        "ip6" => Family::Ipv6,
        _ => Family::Any,
    };
    let has_login = endpoint.ssh.values().any(|value| !value.is_empty());
    if spec.kind == Kind::Ssh && !has_login {
        // Without a login, this status only says that the server has greeted.
        endpoint.conditions.retain(|one| !one.trim().eq_ignore_ascii_case("[STATUS] == 0"));
    }
    condition::add_all(&endpoint.conditions, &mut draft);
    for (is_left, what) in [
        (endpoint.body.is_some(), "the option `body`"),
        (has_login, "its login"),
        (endpoint.alerts.is_some(), "its alerts: name channels in `notify`, or create a route"),
        (endpoint.maintenance_windows.is_some(), "its maintenance windows"),
    ] {
        if is_left {
            draft.leave_out(what);
        }
    }
    Ok(draft)
}

/// Fills the placeholders of the body. Returns those whose value changes with each check.
fn fill_body(endpoint: &mut Endpoint) -> Vec<&'static str> {
    let Some(body) = &mut endpoint.body else { return Vec::new() };
    *body = body
        .replace("[ENDPOINT_NAME]", &endpoint.name)
        .replace("[ENDPOINT_GROUP]", endpoint.group.as_deref().unwrap_or_default())
        .replace("[ENDPOINT_URL]", &endpoint.url);
    ["[RANDOM_STRING_", "[LOCAL_ADDRESS"].into_iter().filter(|name| body.contains(name)).collect()
}

/// Converts what depends on the kind of check. Takes the body if that kind can send it.
fn check(endpoint: &mut Endpoint) -> Result<Draft, String> {
    let url = endpoint.url.trim().to_owned();
    if let Some(dns) = &endpoint.dns {
        let mut draft = Draft::new(Kind::Dns, &dns.query_name);
        draft.spec.dns.record = dns.query_type;
        draft.spec.dns.server = Some(url).filter(|server| !server.is_empty());
        return Ok(draft);
    }
    let (scheme, address) = url.split_once("://").ok_or("its `url` has no scheme")?;
    let scheme = scheme.to_lowercase();
    let url = format!("{scheme}://{address}");
    let mut draft = match scheme.as_str() {
        "http" | "https" => return Ok(http(endpoint, &url)),
        "ws" | "wss" => Draft::new(Kind::Websocket, &url),
        "grpc" | "grpcs" => Draft::new(Kind::Grpc, address),
        "tcp" => Draft::new(Kind::Tcp, address),
        "udp" => Draft::new(Kind::Udp, address),
        "icmp" => Draft::new(Kind::Icmp, address),
        "ssh" => Draft::new(Kind::Ssh, address),
        "tls" | "starttls" => Draft::new(Kind::Tls, address),
        other => return Err(unknown_type("scheme", other)),
    };
    let spec = &mut draft.spec;
    match scheme.as_str() {
        "ws" | "wss" => {
            spec.websocket.headers = take(&mut endpoint.headers);
            spec.websocket.send = endpoint.body.take();
        }
        "udp" => {
            let why = "it sends nothing: write a `udp` monitor with a text in `udp.send`";
            spec.udp.send = Some(endpoint.body.take().ok_or(why)?);
        }
        "grpcs" => spec.grpc.tls = true,
        // Gatus supports STARTTLS for SMTP only.
        "starttls" => spec.tls.starttls = Some(StartTls::Smtp),
        _ => {}
    }
    Ok(draft)
}

fn http(endpoint: &mut Endpoint, url: &str) -> Draft {
    let mut draft = Draft::new(Kind::Http, url);
    // Without a condition for the status, Gatus accepts any.
    draft.spec.expect.status = vec![ANY_STATUS];
    let http = &mut draft.spec.http;
    http.method = endpoint.method;
    http.headers = take(&mut endpoint.headers);
    http.body = endpoint.body.take();
    http.proxy = endpoint.client.proxy_url.take();
    http.auth = endpoint.client.oauth2.take().map(Into::into);
    if endpoint.client.ignore_redirect {
        http.redirects = 0;
    }
    if endpoint.graphql {
        http.body = Some(json!({ "query": http.body.take().unwrap_or_default() }).to_string());
        if !http.headers.keys().any(|name| name.eq_ignore_ascii_case("content-type")) {
            http.headers.insert("Content-Type".to_owned(), "application/json".to_owned());
        }
    }
    draft
}
