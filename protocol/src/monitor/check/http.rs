//! Validates the `http` section.

use super::target::check_tls_host;
use super::{Problems, auth};
use crate::egress::{EgressPolicy, EgressViolation, ProxyScheme, UrlPrefix, parse_proxy};
use crate::limits;
use crate::monitor::{HttpOptions, HttpVersion, Kind, Method, MonitorSpec};
use crate::placeholders::{BUILT_IN_NAMES, is_built_in};
use crate::problem::redact_path;
use std::collections::BTreeSet;

pub(crate) fn check(spec: &MonitorSpec, problems: &mut Problems) {
    let http = &spec.http;
    problems.require_range("http.redirects", http.redirects, 0..=limits::MAX_REDIRECTS);
    check_node_header(http, problems);
    check_headers(http, problems);
    check_version(spec, problems);
    check_placeholders(spec, problems);
    check_graphql(http, problems);

    if let Some(body) = &http.body {
        problems.require(
            body.len() <= limits::MAX_REQUEST_BODY_BYTES,
            "http.body",
            "must be at most 65536 bytes",
        );
        problems.require(
            !matches!(http.method, Method::Get | Method::Head),
            "http.body",
            "cannot be used with GET or HEAD requests",
        );
    }
}

/// Validates the options shared by all HTTP-based monitor kinds.
pub(super) fn check_shared(spec: &MonitorSpec, problems: &mut Problems) {
    let headers = match spec.kind {
        Kind::Http | Kind::Flow => ("http.headers", &spec.http.headers),
        Kind::Websocket => ("websocket.headers", &spec.websocket.headers),
        Kind::Grpc => ("grpc.metadata", &spec.grpc.metadata),
        _ => return,
    };

    problems.require(
        (1..=limits::MAX_BODY_LIMIT).contains(&(spec.http.body_limit as usize)),
        "http.body_limit",
        format!("must be 1 to 16777216 bytes, not {}", spec.http.body_limit),
    );

    if let Some(credentials) = &spec.http.auth {
        auth::check(credentials, "http.auth", headers, problems);
    }
    if let Some(proxy) = &spec.http.proxy {
        check_proxy(spec, proxy, problems);
    }
    if let Some(prefix) = &spec.http.redirects_within {
        let field = "http.redirects_within";
        let follows_redirects = matches!(spec.kind, Kind::Http | Kind::Flow);
        problems.require(follows_redirects, field, "is only supported for http and flow checks");
        if let Err(error) = prefix.parse::<UrlPrefix>() {
            problems.require(false, field, error);
        }
    }
}

fn check_graphql(http: &HttpOptions, problems: &mut Problems) {
    let Some(graphql) = &http.graphql else { return };
    problems.require(!graphql.query.trim().is_empty(), "http.graphql.query", "must not be empty");
    let is_name = |name: &str| {
        !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')
    };
    problems.require(
        graphql.operation_name.as_deref().is_none_or(is_name),
        "http.graphql.operation_name",
        "must be the name of an operation in the query, such as GetOrder",
    );
    let is_within_limit = graphql.body().len() <= limits::MAX_REQUEST_BODY_BYTES;
    problems.require(is_within_limit, "http.graphql", "must be at most 65536 bytes as JSON");
    problems.require(http.body.is_none(), "http.graphql", "cannot be combined with `http.body`");
    let is_allowed_method = matches!(http.method, Method::Get | Method::Post);
    problems.require(
        is_allowed_method,
        "http.method",
        "must be POST or omitted when `http.graphql` is set",
    );
}

fn check_placeholders(spec: &MonitorSpec, problems: &mut Problems) {
    if !spec.http.placeholders {
        return;
    }
    if let Some(name) = spec.http.placeholders_in(&spec.target).find(|name| !is_built_in(name)) {
        let message = format!(
            "does not support {{{{{}}}}}; the available placeholders are {BUILT_IN_NAMES}",
            redact_path(name)
        );
        problems.require(false, "http.placeholders", message);
    }
}

fn check_version(spec: &MonitorSpec, problems: &mut Problems) {
    problems.require(
        spec.http.version != HttpVersion::Http3 || is_https_target(spec),
        "http.version",
        "can only be 3 for https targets",
    );
}

/// Returns `true` if the target URL uses HTTPS.
pub(super) fn is_https_target(spec: &MonitorSpec) -> bool {
    spec.target.get(..6).is_some_and(|scheme| scheme.eq_ignore_ascii_case("https:"))
}

fn check_proxy(spec: &MonitorSpec, text: &str, problems: &mut Problems) {
    let field = "http.proxy";
    if text.len() > limits::MAX_TARGET_BYTES {
        return problems.require(false, field, "must be at most 2048 bytes");
    }
    let proxy = match parse_proxy(text) {
        Err(error) => return problems.require(false, field, error.to_string()),
        Ok(proxy) => proxy,
    };

    let is_metadata = matches!(
        EgressPolicy::default().check_url_host(&proxy.url),
        Err(EgressViolation::Metadata(_) | EgressViolation::MetadataName(_))
    );
    problems.require(!is_metadata, field, "must not be a cloud metadata service");
    if proxy.scheme == ProxyScheme::Https {
        check_tls_host(&proxy.url, field, problems);
    }

    problems.require(
        spec.http.version != HttpVersion::Http3,
        field,
        "cannot be used with http.version 3, because HTTP/3 through a proxy is not supported",
    );
    let is_cleartext_http2 = spec.http.version == HttpVersion::Http2 && !is_https_target(spec);
    problems.require(
        !is_cleartext_http2 || proxy.scheme == ProxyScheme::Socks5,
        field,
        "must be socks5:// for http.version 2 without TLS",
    );
    problems.require(
        spec.network.addresses.is_empty(),
        "network.addresses",
        "cannot be combined with http.proxy, because the proxy resolves the target",
    );
}

/// Headers that control message framing or routing, which only the agent may set.
const FRAMING_HEADERS: [&str; 12] = [
    "connection",
    "content-length",
    "expect",
    "host",
    "http2-settings",
    "keep-alive",
    "proxy-authenticate",
    "proxy-connection",
    "te",
    "trailer",
    "transfer-encoding",
    "upgrade",
];

fn check_headers(http: &HttpOptions, problems: &mut Problems) {
    let field = "http.headers";
    if http.headers.len() > limits::MAX_HEADERS {
        return problems.require(false, field, "must contain at most 64 headers");
    }
    let total_bytes: usize =
        http.headers.iter().map(|(name, value)| name.len() + value.len()).sum();
    if total_bytes > limits::MAX_HEADER_BYTES {
        return problems.require(false, field, "must be at most 16384 bytes in total");
    }

    let mut seen_names = BTreeSet::new();
    for (name, value) in &http.headers {
        check_header(name, value, problems);
        problems.require(
            seen_names.insert(name.to_ascii_lowercase()),
            &format!("{field}.{name}"),
            "duplicates another header (header names are case-insensitive)",
        );
    }
}

fn check_header(name: &str, value: &str, problems: &mut Problems) {
    let field = format!("http.headers.{name}");
    problems.require(is_header_name(name), &field, "must be a valid HTTP header name");
    problems.require(
        !value.bytes().any(|b| (b < 0x20 && b != b'\t') || b == 0x7f),
        &field,
        "must have a value without control characters",
    );

    let name = name.to_ascii_lowercase();
    let message = match name.as_str() {
        "host" => {
            "cannot be overridden; put the host name in target and the server's IP address in \
             network.addresses"
        }
        _ => "is a reserved header and cannot be overridden",
    };
    problems.require(!FRAMING_HEADERS.contains(&name.as_str()), &field, message);
}

fn check_node_header(http: &HttpOptions, problems: &mut Problems) {
    let Some(name) = &http.node_header else { return };
    let is_valid = is_header_name(name) && name.len() <= limits::MAX_NAME_BYTES;
    problems.require(is_valid, "http.node_header", "must be a header name, such as X-Served-By");
    let message = "must not be Set-Cookie, because notifications would show the cookie";
    problems.require(!name.eq_ignore_ascii_case("set-cookie"), "http.node_header", message);
}

/// Returns `true` if `name` is a valid token (RFC 9110, section 5.6.2).
pub(crate) fn is_header_name(name: &str) -> bool {
    let is_token_byte = |b: u8| b.is_ascii_alphanumeric() || b"!#$%&'*+-.^_`|~".contains(&b);
    !name.is_empty() && name.bytes().all(is_token_byte)
}
