//! Supports a path prefix in `public_url`, such as `/monitoring`.
//!
//! Requests are accepted with or without the prefix, so it does not matter whether a reverse proxy
//! strips it. Links, redirects and cookies always include it.

use axum::extract::{Request, State};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use http::header::{LINK, LOCATION, SET_COOKIE};
use http::{HeaderMap, HeaderValue, StatusCode, Uri};
use hyperverge_control_services::shared::Shared;
use std::sync::Arc;

tokio::task_local! {
    static BASE_PATH: String;
}

/// Returns the path of `public_url` without a trailing slash, for building links in the current
/// response.
pub(crate) fn base_path() -> String {
    BASE_PATH.try_with(String::clone).unwrap_or_default()
}

pub(super) async fn handle_base_path(
    State(shared): State<Arc<Shared>>,
    mut request: Request,
    next: Next,
) -> Response {
    let url = url::Url::parse(&shared.settings().server.public_url);
    let base = url.map(|url| url.path().trim_end_matches('/').to_owned()).unwrap_or_default();
    let is_metrics = |path: &str| path.trim_matches('/') == "metrics";
    let stripped_uri = strip_base_path(request.uri(), &base);

    // A reverse proxy may block `/metrics`, so reject alternative paths that would
    // bypass that rule.
    let path = request.uri().path();
    let hide_metrics = !shared.settings().server.proxied_metrics
        && super::client::has_forwarding_headers(request.headers());
    if stripped_uri.as_ref().is_some_and(|uri| is_metrics(uri.path()))
        || (is_metrics(path) && (hide_metrics || path.starts_with("//")))
    {
        return StatusCode::NOT_FOUND.into_response();
    }

    if base.is_empty() {
        return next.run(request).await;
    }
    if let Some(uri) = stripped_uri {
        *request.uri_mut() = uri;
    }
    let mut response = BASE_PATH.scope(base.clone(), next.run(request)).await;
    prefix_header_paths(response.headers_mut(), &base);
    response
}

/// Removes the prefix `base` from the URI's path. Returns `None` if the path is not under `base`.
fn strip_base_path(uri: &Uri, base: &str) -> Option<Uri> {
    if base.is_empty() {
        return None;
    }
    let rest = uri.path().strip_prefix(base)?;
    let path = if rest.is_empty() { "/" } else { rest };
    if !path.starts_with('/') {
        return None;
    }

    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = Some(format!("{path}{query}").parse().ok()?);
    Uri::from_parts(parts).ok()
}

fn prefix_header_paths(headers: &mut HeaderMap, base: &str) {
    for (name, value) in headers.iter_mut() {
        let Ok(text) = value.to_str() else { continue };
        let prefixed_text = match *name {
            LOCATION if text.starts_with('/') => format!("{base}{text}"),
            LINK => text.replace("</", &format!("<{base}/")),
            SET_COOKIE => text.replacen("; Path=/", &format!("; Path={base}/"), 1),
            _ => continue,
        };
        if let Ok(prefixed_value) = HeaderValue::try_from(prefixed_text) {
            *value = prefixed_value;
        }
    }
}
