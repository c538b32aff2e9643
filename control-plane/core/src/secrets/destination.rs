//! Detects changes to where a monitor's secrets are sent and how they are protected in transit.

use super::redact;
use hyperverge_protocol::egress::{parse_endpoint, parse_url};
use hyperverge_protocol::monitor::{Auth, Kind, MonitorSpec, TlsOptions};
use hyperverge_protocol::placeholders::expand_template;
use hyperverge_protocol::probes::flow::FlowStep;

/// Returns the first field in `new_spec` that changes the destination or transport security of the
/// secrets in `stored_spec`.
pub(super) fn first_changed_field(
    new_spec: &MonitorSpec,
    stored_spec: &MonitorSpec,
) -> Option<&'static str> {
    let proxy = |spec: &MonitorSpec| redact(spec).http.proxy;
    // Ignore the client key, which doesn't affect who receives the secrets.
    let tls = |spec: &MonitorSpec| TlsOptions { key: None, ..spec.tls.clone() };
    let dns_server = |spec: &MonitorSpec| {
        (spec.dns.transport, spec.dns.server.as_deref().map(|text| origin(Kind::Http, text)))
    };

    [
        ("kind", new_spec.kind != stored_spec.kind),
        (
            "target",
            origin(new_spec.kind, &new_spec.target)
                != origin(stored_spec.kind, &stored_spec.target),
        ),
        ("network", new_spec.network != stored_spec.network),
        ("http.proxy", proxy(new_spec) != proxy(stored_spec)),
        ("http.verify", new_spec.http.verify != stored_spec.http.verify),
        ("tls", tls(new_spec) != tls(stored_spec)),
        ("tcp.tls", new_spec.tcp.tls != stored_spec.tcp.tls),
        ("login.security", new_spec.login.security != stored_spec.login.security),
        ("dns", dns_server(new_spec) != dns_server(stored_spec)),
        (
            "http.auth.oauth2.token_url",
            has_new_token_url(&new_spec.http.auth, &stored_spec.http.auth),
        ),
        ("flow.steps", has_new_flow_destination(new_spec, stored_spec)),
        ("grpc.tls", new_spec.grpc.tls != stored_spec.grpc.tls),
    ]
    .into_iter()
    .find_map(|(field, is_changed)| is_changed.then_some(field))
}

/// Returns `true` if the OAuth token URL changed. The full URL is compared, because one host may
/// serve many tenants.
fn has_new_token_url(new_auth: &Option<Auth>, stored_auth: &Option<Auth>) -> bool {
    matches!((new_auth, stored_auth), (Some(Auth::Oauth2(new)), Some(Auth::Oauth2(stored)))
        if new.token_url != stored.token_url)
}

/// Returns `true` if a flow step moved to another host or a new host was added. That host could
/// receive values that earlier steps obtained with a secret.
fn has_new_flow_destination(new_spec: &MonitorSpec, stored_spec: &MonitorSpec) -> bool {
    let step_origin = |step: &FlowStep| {
        origin(Kind::Http, &expand_template(&step.address(&stored_spec.target), |_| "x".to_owned()))
    };
    let stored_origins: Vec<_> = stored_spec.flow.steps.iter().map(step_origin).collect();
    new_spec.flow.steps.iter().any(|step| {
        match stored_spec.flow.steps.iter().find(|stored_step| stored_step.name == step.name) {
            Some(stored_step) => {
                step_origin(stored_step) != step_origin(step)
                    || has_new_token_url(&step.auth, &stored_step.auth)
            }
            None => {
                step_origin(step) != origin(Kind::Http, &stored_spec.target)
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
