//! Compares who receives a monitor's secrets, and how they are protected on the way.

use super::redact;
use hyperverge_protocol::egress::{parse_endpoint, parse_url};
use hyperverge_protocol::monitor::{Auth, Kind, MonitorSpec, TlsOptions};
use hyperverge_protocol::placeholders::filled;
use hyperverge_protocol::probes::flow::FlowStep;

/// The first field in which `new` sends its secrets elsewhere than `stored`, or protects them
/// in another way.
pub(super) fn changed(new: &MonitorSpec, stored: &MonitorSpec) -> Option<&'static str> {
    let proxy = |spec: &MonitorSpec| redact(spec).http.proxy;
    // The client's own key does not decide who receives the secrets.
    let tls = |spec: &MonitorSpec| TlsOptions { key: None, ..spec.tls.clone() };
    let server = |spec: &MonitorSpec| {
        (spec.dns.transport, spec.dns.server.as_deref().map(|text| origin(Kind::Http, text)))
    };
    [
        ("kind", new.kind != stored.kind),
        ("target", origin(new.kind, &new.target) != origin(stored.kind, &stored.target)),
        ("network", new.network != stored.network),
        ("http.proxy", proxy(new) != proxy(stored)),
        ("http.verify", new.http.verify != stored.http.verify),
        ("tls", tls(new) != tls(stored)),
        ("tcp.tls", new.tcp.tls != stored.tcp.tls),
        ("login.security", new.login.security != stored.login.security),
        ("dns", server(new) != server(stored)),
        ("http.auth.oauth2.token_url", has_new_token_url(&new.http.auth, &stored.http.auth)),
        ("flow.steps", has_new_receiver(new, stored)),
        ("grpc.tls", new.grpc.tls != stored.grpc.tls),
    ]
    .into_iter()
    .find_map(|(field, is_changed)| is_changed.then_some(field))
}

/// The whole URL counts, because one host may serve the tenants of many owners.
fn has_new_token_url(new: &Option<Auth>, stored: &Option<Auth>) -> bool {
    matches!((new, stored), (Some(Auth::Oauth2(new)), Some(Auth::Oauth2(stored)))
        if new.token_url != stored.token_url)
}

/// Whether a step moves to another host, or a host is added. That could get what earlier steps
/// have taken with a secret.
fn has_new_receiver(new: &MonitorSpec, stored: &MonitorSpec) -> bool {
    let host = |step: &FlowStep| {
        origin(Kind::Http, &filled(&step.address(&stored.target), |_| "x".to_owned()))
    };
    let known: Vec<_> = stored.flow.steps.iter().map(host).collect();
    new.flow.steps.iter().any(|step| {
        match stored.flow.steps.iter().find(|it| it.name == step.name) {
            Some(before) => {
                host(before) != host(step) || has_new_token_url(&step.auth, &before.auth)
            }
            None => {
                host(step) != origin(Kind::Http, &stored.target) && !known.contains(&host(step))
            }
        }
    })
}

/// Scheme, host and port. A text without them stands for itself.
fn origin(kind: Kind, text: &str) -> (String, String, Option<u16>) {
    if kind == Kind::Dns {
        // The name in a DNS query receives no secret.
        return Default::default();
    }
    let url = parse_url(text).map(|url| (url.port_or_known_default(), url));
    let found = url.or_else(|_| parse_endpoint(text).map(|found| (found.port, found.url)));
    match found {
        Ok((port, url)) => {
            (url.scheme().to_owned(), url.host_str().unwrap_or_default().to_owned(), port)
        }
        Err(_) => (String::new(), text.to_owned(), None),
    }
}
