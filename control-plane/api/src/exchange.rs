//! Middleware that handles request IDs, common response headers, error bodies, metrics and logging.

use super::caching::ConditionalRequest;
use super::cors::AllowedOrigins;
use super::page::NextCursor;
use super::{Api, Problem, client};
use axum::body::Body;
use axum::extract::{MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http::header::{CACHE_CONTROL, CONTENT_LENGTH, CONTENT_TYPE, HeaderName, LINK};
use http::{HeaderMap, HeaderValue, Method, StatusCode};
use hyperverge_control_services::spans::RequestSpan;
use hyperverge_control_services::status::{BADGE_CONTENT_TYPE, PagePolicy};
use tracing::{Instrument, debug, error, info_span, warn};
use uuid::Uuid;

const REQUEST_ID: HeaderName = HeaderName::from_static("x-request-id");
const MAX_REQUEST_ID_BYTES: usize = 64;

const CROSS_SITE_MESSAGE: &str =
    "cross-origin request blocked; to allow it, add the origin to `[server] cors_origins`";
const CROSS_ORIGIN_RESOURCE_POLICY: HeaderName =
    HeaderName::from_static("cross-origin-resource-policy");

const CONTENT_SECURITY_POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
    img-src 'self' data:; font-src 'self'; connect-src 'self'; frame-ancestors 'none'; base-uri 'none'; \
    form-action 'self'";
const SECURITY_HEADERS: [(&str, &str); 7] = [
    ("content-security-policy", CONTENT_SECURITY_POLICY),
    ("x-content-type-options", "nosniff"),
    ("x-frame-options", "DENY"),
    ("referrer-policy", "no-referrer"),
    ("cross-origin-opener-policy", "same-origin"),
    ("cross-origin-resource-policy", "same-origin"),
    ("permissions-policy", "camera=(), geolocation=(), microphone=(), payment=(), usb=()"),
];
/// The HSTS policy, valid for two years. It is sent only if `public_url` has a trusted certificate.
const HSTS: &str = "max-age=63072000; includeSubDomains";
/// Automatic HTTPS has no certificate for subdomains, which old links may use.
const ACME_HSTS: &str = "max-age=63072000";

/// The API's outermost middleware.
pub(super) async fn handle_request(
    State(api): State<Api>,
    request: Request,
    next: Next,
) -> Response {
    let started_at = hyperverge_control_base::clock::monotonic();
    let id = request_id(request.headers());
    let method = request.method().clone();
    let uri = request.uri().clone();
    let route = request
        .extensions()
        .get::<MatchedPath>()
        .map_or("unmatched", MatchedPath::as_str)
        .to_owned();

    let request_span = RequestSpan::start(api.shared.span_exporter.get(), request.headers());
    let trace_id = request_span.as_ref().map(|span| span.context.trace_id_hex());
    let span =
        info_span!("request", request_id = %id, method = method_label(&method), route, trace_id);

    let settings = api.shared.settings();
    client::warn_if_forwarding_headers_ignored(&settings.server, request.headers());
    let is_origin_allowed =
        AllowedOrigins::from_settings(&settings.server).allows(request.headers());
    let conditional_request = ConditionalRequest::new(&method, request.headers());

    async {
        let mut response = if is_cross_site_write(&request) && !is_origin_allowed {
            Problem::forbidden(CROSS_SITE_MESSAGE).into_response()
        } else {
            // A write may create work at any point, up to its commit.
            let is_write = !method.is_safe() && !route.starts_with("/ping/");
            let wake = || is_write.then(|| api.shared.idle.wake());
            wake();
            let response = next.run(request).await;
            wake();
            response
        };
        response = render_problem(response, &id);
        response = conditional_request.apply(response).await;

        let hsts = if settings.acme.is_enabled() { ACME_HSTS } else { HSTS };
        add_common_headers(response.headers_mut(), &id, api.is_https().then_some(hsts));
        if let Some(policy) = response.extensions_mut().remove::<PagePolicy>() {
            policy.apply(CONTENT_SECURITY_POLICY, response.headers_mut());
        }

        // Allow other sites to embed badges.
        let content_type = response.headers().get(CONTENT_TYPE);
        if is_origin_allowed || content_type.is_some_and(|value| value == BADGE_CONTENT_TYPE) {
            let cross_origin = HeaderValue::from_static("cross-origin");
            response.headers_mut().insert(CROSS_ORIGIN_RESOURCE_POLICY, cross_origin);
        }
        if let Some(cursor) = response.extensions_mut().remove::<NextCursor>()
            && let Some(link) = cursor.link_header(&uri)
        {
            response.headers_mut().insert(LINK, link);
        }

        let elapsed = started_at.elapsed();
        let metrics = &api.shared.metrics;
        metrics.http_requests_total.with_label_values(&[response.status().as_str()]).inc();
        metrics.http_request_duration_seconds.observe(elapsed.as_secs_f64());
        if let Some(request_span) = request_span {
            request_span.end(method_label(&method), &route, &id, response.status(), elapsed);
        }
        let status = response.status().as_u16();
        debug!(status, took_ms = elapsed.as_secs_f64() * 1e3, "answered");
        response
    }
    .instrument(span)
    .await
}

/// Returns the method's name for logs and traces, or `other` if it is non-standard.
fn method_label(method: &Method) -> &str {
    const STANDARD_METHODS: [Method; 7] = [
        Method::GET,
        Method::HEAD,
        Method::POST,
        Method::PUT,
        Method::PATCH,
        Method::DELETE,
        Method::OPTIONS,
    ];
    if STANDARD_METHODS.contains(method) { method.as_str() } else { "other" }
}

/// Returns the client's request ID if it is well-formed, so that client and server logs can be
/// correlated. Otherwise, generates a new ID.
pub(super) fn request_id(headers: &HeaderMap) -> String {
    let is_valid = |id: &&str| {
        (1..=MAX_REQUEST_ID_BYTES).contains(&id.len())
            && id.bytes().all(|b| b.is_ascii_alphanumeric() || b"-_.".contains(&b))
    };
    let client_request_id =
        headers.get(REQUEST_ID).and_then(|value| value.to_str().ok()).filter(is_valid);
    client_request_id
        .map_or_else(|| hyperverge_control_base::clock::new_id::<Uuid>().to_string(), str::to_owned)
}

/// Returns `true` if the browser marked this as a state-changing request from another site.
///
/// This is defence in depth: such requests already carry no session, because the cookie is
/// `SameSite=Strict`.
fn is_cross_site_write(request: &Request) -> bool {
    let is_safe_method = matches!(*request.method(), Method::GET | Method::HEAD | Method::OPTIONS);
    let site = request.headers().get("sec-fetch-site").and_then(|value| value.to_str().ok());
    !is_safe_method && matches!(site, Some("cross-site" | "same-site"))
}

/// Gives every error response a problem details body, and logs any internal cause.
pub(super) fn render_problem(mut response: Response, id: &str) -> Response {
    let status = response.status();
    let problem = match response.extensions_mut().remove::<Problem>() {
        Some(problem) => problem,
        // HTML error pages already have a body.
        None if is_html(response.headers()) => return response,
        None if status.is_client_error() || status.is_server_error() => {
            Problem::from_status(status)
        }
        None => return response,
    };

    match (status, problem.error_chain()) {
        (StatusCode::INTERNAL_SERVER_ERROR, causes) => {
            error!(error = causes.unwrap_or_default(), "request failed with an internal error");
        }
        (_, Some(causes)) => warn!(error = causes, "could not serve request"),
        (_, None) => {}
    }

    let (mut parts, _) = response.into_parts();
    parts.headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/problem+json"));
    parts.headers.remove(CONTENT_LENGTH);
    let body = serde_json::to_vec(&problem.to_body(id)).map_or_else(|_| Body::empty(), Body::from);
    Response::from_parts(parts, body)
}

fn is_html(headers: &HeaderMap) -> bool {
    let content_type =
        headers.get(CONTENT_TYPE).and_then(|content_type| content_type.to_str().ok());
    content_type.is_some_and(|value| value.starts_with("text/html"))
}

fn add_common_headers(headers: &mut HeaderMap, id: &str, hsts: Option<&'static str>) {
    let hsts_header = hsts.map(|policy| ("strict-transport-security", policy));
    for (name, value) in SECURITY_HEADERS.into_iter().chain(hsts_header) {
        headers.insert(HeaderName::from_static(name), HeaderValue::from_static(value));
    }
    headers.entry(CACHE_CONTROL).or_insert(HeaderValue::from_static("no-store"));
    if let Ok(value) = HeaderValue::from_str(id) {
        headers.insert(REQUEST_ID, value);
    }
}
