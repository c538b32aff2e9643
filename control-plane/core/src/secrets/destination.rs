//! Detects changes to where a monitor's secrets are sent and how they are protected in transit.

use super::redact;
use hyperverge_protocol::egress::{parse_endpoint, parse_url};
use hyperverge_protocol::monitor::{Auth, Kind, MonitorSpec, TlsOptions};
use hyperverge_protocol::placeholders::expand_template;
use hyperverge_protocol::probes::flow::FlowStep;

/// Returns the first field in `new_spec` that changes the destination or transport security of the
/// secrets in `stored_spec`.
pub(super) fn first_changed_field(new: &MonitorSpec, stored: &MonitorSpec) -> Option<&'static str> {
    let proxy = |spec: &MonitorSpec| redact(spec).http.proxy;
    // Ignore the client key, which doesn't affect who receives the secrets.
    let tls = |spec: &MonitorSpec| TlsOptions { key: None, ..spec.tls.clone() };
    let dns_server = |spec: &MonitorSpec| {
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
        ("dns", dns_server(new) != dns_server(stored)),
        ("http.auth.oauth2.token_url", has_new_token_url(&new.http.auth, &stored.http.auth)),
        ("flow.steps", has_new_flow_destination(new, stored)),
        ("grpc.tls", new.grpc.tls != stored.grpc.tls),
    ]
    .into_iter()
    .find_map(|(field, is_changed)| is_changed.then_some(field))
}

/// Returns `true` if the OAuth token URL changed. The full URL is compared, because one host may
/// serve many tenants.
fn has_new_token_url(new: &Option<Auth>, stored: &Option<Auth>) -> bool {
    matches!((new, stored), (Some(Auth::Oauth2(new)), Some(Auth::Oauth2(stored)))
        if new.token_url != stored.token_url)
}

/// Returns `true` if a flow step moved to another host or a new host was added. That host could
/// receive values that earlier steps obtained with a secret.
fn has_new_flow_destination(new: &MonitorSpec, stored: &MonitorSpec) -> bool {
    let step_origin = |step: &FlowStep| {
        origin(Kind::Http, &expand_template(&step.address(&stored.target), |_| "x".to_owned()))
    };
    let stored_origins: Vec<_> = stored.flow.steps.iter().map(step_origin).collect();
    new.flow.steps.iter().any(|step| {
        match stored.flow.steps.iter().find(|stored_step| stored_step.name == step.name) {
            Some(stored_step) => {
                step_origin(stored_step) != step_origin(step)
                    || has_new_token_url(&step.auth, &stored_step.auth)
            }
            None => {
                step_origin(step) != origin(Kind::Http, &stored.target)
                    && !stored_origins.contains(&step_origin(step))
            }
        }
    })
}

/// Returns the scheme, host and port of `text`. If parsing fails, the whole string is treated as
/// the host.
fn origin(kind: Kind, text: &str) -> (String, String, Option<u16>) {
    if kind == Kind::Dns {
        // A DNS monitor's target is only the name being queried, so it never receives a secret.
        return Default::default();
    }
    let url = parse_url(text).map(|url| (url.port_or_known_default(), url));
    let parsed = url.or_else(|_| parse_endpoint(text).map(|parsed| (parsed.port, parsed.url)));
    match parsed {
        Ok((port, url)) => {
            (url.scheme().to_owned(), url.host_str().unwrap_or_default().to_owned(), port)
        }
        Err(_) => (String::new(), text.to_owned(), None),
    }
}
