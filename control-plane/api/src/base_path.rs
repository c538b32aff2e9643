//! Serves everything below the path of `public_url` too, such as `/monitoring`.
//!
//! A request may come with or without that path, so a reverse proxy may remove it or not. Links,
//! redirects and cookies always have it.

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

/// The path of `public_url` without a slash at its end, for links in the present answer.
pub(crate) fn base_path() -> String {
    BASE_PATH.try_with(String::clone).unwrap_or_default()
}

pub(super) async fn below_base_path(
    State(shared): State<Arc<Shared>>,
    mut request: Request,
    next: Next,
) -> Response {
    let url = url::Url::parse(&shared.settings().server.public_url);
    let base = url.map(|url| url.path().trim_end_matches('/').to_owned()).unwrap_or_default();
    let is_metrics = |path: &str| path.trim_matches('/') == "metrics";
    let below = without(request.uri(), &base);
    // Proxies hide `/metrics`, so no other path through them may lead there.
    let path = request.uri().path();
    let is_hidden =
        !shared.settings().server.proxied_metrics && super::client::names_client(request.headers());
    if below.as_ref().is_some_and(|uri| is_metrics(uri.path()))
        || (is_metrics(path) && (is_hidden || path.starts_with("//")))
    {
        return StatusCode::NOT_FOUND.into_response();
    }
    if base.is_empty() {
        return next.run(request).await;
    }
    if let Some(uri) = below {
        *request.uri_mut() = uri;
    }
    let mut response = BASE_PATH.scope(base.clone(), next.run(request)).await;
    add_to_headers(response.headers_mut(), &base);
    response
}

/// `None` if the URI is not below `base`.
fn without(uri: &Uri, base: &str) -> Option<Uri> {
    let rest = uri.path().strip_prefix(base).filter(|_| !base.is_empty())?;
    let path = Some(if rest.is_empty() { "/" } else { rest }).filter(|it| it.starts_with('/'))?;
    let query = uri.query().map(|query| format!("?{query}")).unwrap_or_default();
    let mut parts = uri.clone().into_parts();
    parts.path_and_query = Some(format!("{path}{query}").parse().ok()?);
    Uri::from_parts(parts).ok()
}

fn add_to_headers(headers: &mut HeaderMap, base: &str) {
    for (name, value) in headers.iter_mut() {
        let Ok(text) = value.to_str() else { continue };
        let changed = match *name {
            LOCATION if text.starts_with('/') => format!("{base}{text}"),
            LINK => text.replace("</", &format!("<{base}/")),
            SET_COOKIE => text.replacen("; Path=/", &format!("; Path={base}/"), 1),
            _ => continue,
        };
        if let Ok(changed) = HeaderValue::try_from(changed) {
            *value = changed;
        }
    }
}
