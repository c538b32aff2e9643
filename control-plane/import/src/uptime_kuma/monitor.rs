//! Converts the settings common to all Uptime Kuma monitors, and the simpler monitor types.

use super::entry::Entry;
use super::notification::Channels;
use super::{assertion, connection, http};
use crate::draft::{Draft, host_and_port, unknown_type};
use crate::imported::{slug, title};
use crate::loose;
use hyperverge_protocol::duration::Span;
use hyperverge_protocol::limits::TIMEOUT_MAX;
use hyperverge_protocol::monitor::{Family, Kind, Security, StartTls};

pub(super) fn convert(entry: Entry, channels: &Channels) -> Result<Draft, String> {
    let mut draft = match entry.r#type.trim().to_lowercase().as_str() {
        word @ ("http" | "keyword" | "json-query") => http::convert(&entry, word)?,
        "websocket-upgrade" => http::websocket(&entry),
        "grpc-keyword" => grpc(&entry),
        "port" => port(&entry),
        "ping" => Draft::new(Kind::Icmp, &entry.hostname),
        "ntp" => ntp(&entry),
        "dns" => dns(&entry),
        "smtp" => smtp(&entry),
        "postgres" => connection::convert(Kind::Postgres, &entry)?,
        "mysql" => connection::convert(Kind::Mysql, &entry)?,
        "redis" => connection::convert(Kind::Redis, &entry)?,
        "push" => push(&entry),
        "group" => return Err("a group: its monitors are imported without it".to_owned()),
        other => return Err(unknown_type("type", other)),
    };

    let span = |seconds: f64| (seconds > 0.0).then(|| Span::from_secs(seconds.round() as u64));
    let spec = &mut draft.spec;
    spec.interval = span(entry.interval).unwrap_or(spec.interval);
    spec.enabled &= entry.active.unwrap_or(true);
    for tag in &entry.tags {
        spec.labels.insert(slug(&title(tag, "name", "")), title(tag, "value", "yes"));
    }

    if spec.kind != Kind::Heartbeat {
        // Clamp the timeout, because Uptime Kuma sets it to 80% of the interval, which can exceed
        // our limit.
        spec.timeout = span(entry.timeout).map(|timeout| timeout.min(Span(TIMEOUT_MAX)));
        spec.invert = entry.upside_down;
        spec.network.family = match entry.ip_family.as_str() {
            "ipv4" => Family::Ipv4,
            "ipv6" => Family::Ipv6,
            _ => Family::Any,
        };
        if let Some(retries) = entry.maxretries {
            spec.policy.fail_after = retries.saturating_add(1);
        }
        if entry.maxretries > Some(0) && ![0.0, entry.interval].contains(&entry.retry_interval) {
            draft.leave_out("its interval between retries");
        }
    }

    draft.spec.notify = channels.named(&entry.notifications);
    add_conditions(&entry, &mut draft);
    Ok(draft)
}

/// Converts the conditions of DNS, MySQL and PostgreSQL monitors. Conditions on other monitors are
/// left over from a type change, and are ignored.
fn add_conditions(entry: &Entry, draft: &mut Draft) {
    let kind = draft.spec.kind;
    if loose::is_empty(&entry.conditions)
        || !matches!(kind, Kind::Dns | Kind::Mysql | Kind::Postgres)
    {
        return;
    }
    match assertion::dns_conditions(entry).filter(|_| kind == Kind::Dns) {
        Some(assertion) => draft.spec.assert.push(assertion),
        None => draft.pause("its conditions: write them in `assert`"),
    }
}

/// Converts a `port` monitor. Uptime Kuma only verifies the certificate if expiry notifications are
/// enabled.
fn port(entry: &Entry) -> Draft {
    let target = host_and_port(&entry.hostname, entry.port);
    let security = entry.smtp_security.as_str();
    if !entry.expiry_notification || !matches!(security, "secure" | "starttls") {
        return Draft::new(Kind::Tcp, &target);
    }

    let mut draft = Draft::new(Kind::Tls, &target);
    draft.spec.warn.certificate_days = Some(http::CERTIFICATE_DAYS);
    // Infer the protocol from the port. Uptime Kuma instead detects SMTP, IMAP or XMPP from the
    // server's greeting.
    match (security, entry.port) {
        ("secure", _) => {}
        (_, Some(25 | 587 | 2525)) => draft.spec.tls.starttls = Some(StartTls::Smtp),
        (_, Some(143)) => draft.spec.tls.starttls = Some(StartTls::Imap),
        _ => draft.pause("its STARTTLS: name the protocol in `tls.starttls`"),
    }
    draft
}

fn ntp(entry: &Entry) -> Draft {
    Draft::new(Kind::Ntp, &host_and_port(&entry.hostname, entry.port.filter(|port| *port != 123)))
}

fn dns(entry: &Entry) -> Draft {
    let mut draft = Draft::new(Kind::Dns, &entry.hostname);
    // The field can list several servers, but only the first is needed.
    let server = entry.dns_resolve_server.split(',').map(str::trim).find(|one| !one.is_empty());
    let port = entry.port.filter(|port| *port != 53);
    draft.spec.dns.server = server.map(|server| host_and_port(server, port));
    if server.is_none() && port.is_some() {
        draft.pause("the option `port`, because it names no server");
    }
    draft.spec.dns.record = entry.dns_resolve_type;
    draft
}

fn smtp(entry: &Entry) -> Draft {
    // Uptime Kuma defaults to port 25, even with TLS.
    let port = entry.port.or(Some(25));
    let mut draft = Draft::new(Kind::Smtp, &host_and_port(&entry.hostname, port));
    draft.spec.login.security = match entry.smtp_security.as_str() {
        "secure" => Security::Tls,
        "starttls" => Security::Starttls,
        _ => Security::None,
    };
    draft
}

/// Converts a gRPC monitor. Uptime Kuma can call any method, whereas a `grpc` check only calls the
/// health service.
fn grpc(entry: &Entry) -> Draft {
    let mut draft = Draft::new(Kind::Grpc, &entry.grpc_url);
    draft.spec.grpc.tls = entry.grpc_enable_tls;
    let (service, method) = (entry.grpc_service_name.trim(), entry.grpc_method.trim());
    if service.rsplit('.').next() == Some("Health") && method.eq_ignore_ascii_case("check") {
        let asked = title(&entry.grpc_body, "service", "");
        draft.spec.grpc.service = Some(asked).filter(|asked| !asked.is_empty());
    } else {
        let what = format!("its call of `{service}.{method}`");
        draft.pause(&format!("{what}: a `grpc` check asks the health service instead"));
    }
    draft
}

fn push(entry: &Entry) -> Draft {
    let mut draft = Draft::new(Kind::Heartbeat, &entry.name);
    draft.note_report_address();
    if entry.maxretries > Some(0) {
        draft.leave_out("its retries: `heartbeat.grace` says how late a report may be");
    }
    if entry.upside_down {
        draft.pause("its upside down mode: a `heartbeat` monitor is up while its job reports");
    }
    draft
}
