//! Validates the `http` section.

use super::target::judge_tls_host;
use super::{Problems, auth};
use crate::egress::{AddressRule, EgressPolicy, ProxyScheme, UrlPrefix, parse_proxy};
use crate::limits;
use crate::monitor::{HttpOptions, HttpVersion, Kind, Method, MonitorSpec};
use crate::placeholders::{BUILT_IN, is_built_in};
use crate::problem::shown;
use std::collections::BTreeSet;

pub(crate) fn check(spec: &MonitorSpec, found: &mut Problems) {
    let http = &spec.http;
    found.unless(http.redirects <= limits::REDIRECTS, "http.redirects", "must be at most 10");
    check_node_header(http, found);
    check_headers(http, found);
    check_version(spec, found);
    check_placeholders(spec, found);
    check_graphql(http, found);

    if let Some(body) = &http.body {
        found.unless(
            body.len() <= limits::REQUEST_BODY_BYTES,
            "http.body",
            "must be at most 65536 bytes",
        );
        found.unless(
            !matches!(http.method, Method::Get | Method::Head),
            "http.body",
            "must be absent with GET and HEAD",
        );
    }
}

/// Validates the options shared by all HTTP-based monitor kinds.
pub(super) fn check_shared(spec: &MonitorSpec, found: &mut Problems) {
    let headers = match spec.kind {
        Kind::Http | Kind::Flow => ("http.headers", &spec.http.headers),
        Kind::Websocket => ("websocket.headers", &spec.websocket.headers),
        Kind::Grpc => ("grpc.metadata", &spec.grpc.metadata),
        _ => return,
    };

    found.unless(
        (1..=limits::LARGE_BODY_BYTES).contains(&(spec.http.body_limit as usize)),
        "http.body_limit",
        "must be 1 to 16777216 bytes",
    );

    if let Some(given) = &spec.http.auth {
        auth::check(given, "http.auth", headers, found);
    }
    if let Some(proxy) = &spec.http.proxy {
        check_proxy(spec, proxy, found);
    }
    if let Some(prefix) = &spec.http.redirects_within {
        let field = "http.redirects_within";
        let follows = matches!(spec.kind, Kind::Http | Kind::Flow);
        found.unless(follows, field, "must be absent unless kind is http or flow");
        if let Err(rule) = prefix.parse::<UrlPrefix>() {
            found.unless(false, field, rule);
        }
    }
}

fn check_graphql(http: &HttpOptions, found: &mut Problems) {
    let Some(graphql) = &http.graphql else { return };
    found.unless(!graphql.query.trim().is_empty(), "http.graphql.query", "must not be empty");
    let fits = graphql.body().len() <= limits::REQUEST_BODY_BYTES;
    found.unless(fits, "http.graphql", "must be at most 65536 bytes as JSON");
    found.unless(http.body.is_none(), "http.graphql", "must be absent beside `http.body`");
    let is_post = matches!(http.method, Method::Get | Method::Post);
    found.unless(is_post, "http.method", "must be POST or absent beside `http.graphql`");
}

fn check_placeholders(spec: &MonitorSpec, found: &mut Problems) {
    if !spec.http.placeholders {
        return;
    }
    if let Some(name) = spec.http.placeholders_in(&spec.target).find(|name| !is_built_in(name)) {
        let rule = format!("knows {BUILT_IN}, but the request has {{{{{}}}}}", shown(name));
        found.unless(false, "http.placeholders", rule);
    }
}

fn check_version(spec: &MonitorSpec, found: &mut Problems) {
    found.unless(
        spec.http.version != HttpVersion::Http3 || speaks_tls(spec),
        "http.version",
        "must not be 3 unless the target is https",
    );
}

/// Returns `true` if the target URL uses HTTPS.
pub(super) fn speaks_tls(spec: &MonitorSpec) -> bool {
    spec.target.get(..6).is_some_and(|scheme| scheme.eq_ignore_ascii_case("https:"))
}

fn check_proxy(spec: &MonitorSpec, text: &str, found: &mut Problems) {
    let field = "http.proxy";
    if text.len() > limits::TARGET_BYTES {
        return found.unless(false, field, "must be at most 2048 bytes");
    }
    let proxy = match parse_proxy(text) {
        Err(rule) => return found.unless(false, field, rule.to_string()),
        Ok(proxy) => proxy,
    };

    let metadata = matches!(
        EgressPolicy::default().judge_url_host(&proxy.url),
        Err(AddressRule::Metadata(_) | AddressRule::MetadataName(_))
    );
    found.unless(!metadata, field, "must not be a cloud metadata service");
    if proxy.scheme == ProxyScheme::Https {
        judge_tls_host(&proxy.url, field, found);
    }

    found.unless(
        spec.http.version != HttpVersion::Http3,
        field,
        "must be absent with http.version 3, which no proxy carries",
    );
    let plain_2 = spec.http.version == HttpVersion::Http2 && !speaks_tls(spec);
    found.unless(
        !plain_2 || proxy.scheme == ProxyScheme::Socks5,
        field,
        "must be socks5:// for http.version 2 without TLS",
    );
    found.unless(
        spec.network.addresses.is_empty(),
        "network.addresses",
        "must be absent with http.proxy, which looks the target up itself",
    );
}

/// Headers that control message framing or routing, which only the agent may set.
const FRAMING_HEADERS: [&str; 13] = [
    "connection",
    "content-length",
    "expect",
    "host",
    "http2-settings",
    "keep-alive",
    "proxy-authenticate",
    "proxy-authorization",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

fn check_headers(http: &HttpOptions, found: &mut Problems) {
    let field = "http.headers";
    if http.headers.len() > limits::HEADERS {
        return found.unless(false, field, "must be at most 64 headers");
    }
    let bytes: usize = http.headers.iter().map(|(name, value)| name.len() + value.len()).sum();
    if bytes > limits::HEADER_BYTES {
        return found.unless(false, field, "must be at most 16384 bytes together");
    }

    let mut seen = BTreeSet::new();
    for (name, value) in &http.headers {
        check_header(name, value, found);
        found.unless(
            seen.insert(name.to_ascii_lowercase()),
            &format!("{field}.{name}"),
            "must not repeat a header in other letters",
        );
    }
}

fn check_header(name: &str, value: &str, found: &mut Problems) {
    let field = format!("http.headers.{name}");
    found.unless(is_header_name(name), &field, "must be a header name (RFC 9110 token)");
    found.unless(
        !value.bytes().any(|b| (b < 0x20 && b != b'\t') || b == 0x7f),
        &field,
        "must have a value without control characters",
    );

    let name = name.to_ascii_lowercase();
    let rule = match name.as_str() {
        "host" => "must not be set: put the name in target, and the server in network.addresses",
        _ => "must not be a header that frames or routes the message",
    };
    found.unless(!FRAMING_HEADERS.contains(&name.as_str()), &field, rule);
}

fn check_node_header(http: &HttpOptions, found: &mut Problems) {
    let Some(name) = &http.node_header else { return };
    let fits = is_header_name(name) && name.len() <= limits::NAME_BYTES;
    found.unless(fits, "http.node_header", "must be the name of a header, such as X-Served-By");
    let rule = "must not be Set-Cookie, because notifications would show the cookie";
    found.unless(!name.eq_ignore_ascii_case("set-cookie"), "http.node_header", rule);
}

/// Returns `true` if `name` is a valid token (RFC 9110, section 5.6.2).
pub(crate) fn is_header_name(name: &str) -> bool {
    let token = |b: u8| b.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&b);
    !name.is_empty() && name.bytes().all(token)
}
