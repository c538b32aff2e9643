//! Public status pages. Visitors get them from memory, so they stay available without the database.

mod subscribe;

use super::page;
use crate::client::ClientAddress;
use crate::{Api, Problem};
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::{Extension, Router, routing::get};
use http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, ETAG, IF_NONE_MATCH, VARY,
};
use http::{HeaderMap, StatusCode};
use hyperverge_control_services::status::Form;
use maud::html;

const STYLE: &str = include_str!("status.css");
const SCRIPT: &str = include_str!("status.js");

pub(super) fn router() -> Router<Api> {
    Router::new().route("/status/{file}", get(show)).merge(subscribe::router())
}

/// The answer if there is no page, or the visitor may not see it.
fn nowhere() -> Response {
    let title = "There is no such page";
    page(StatusCode::NOT_FOUND, title, &html! { h1 { (title) } })
}

async fn show(
    State(api): State<Api>,
    ClientAddress(visitor): ClientAddress,
    Path(file): Path<String>,
    headers: HeaderMap,
) -> Result<Response, Problem> {
    let hour = (CACHE_CONTROL, "public, max-age=3600");
    match file.as_str() {
        "status.css" => {
            return Ok(([(CONTENT_TYPE, "text/css; charset=utf-8"), hour], STYLE).into_response());
        }
        "status.js" => {
            let kind = (CONTENT_TYPE, "text/javascript; charset=utf-8");
            return Ok(([kind, hour], SCRIPT).into_response());
        }
        _ => {}
    }
    let (name, ending) = file.find('.').map_or((&*file, ""), |dot| file.split_at(dot));
    let nothing = || Problem::not_found("status page");
    let form = Form::ALL.into_iter().find(|(_, known, _)| *known == ending);
    let (form, _, kind) = form.ok_or_else(nothing)?;
    let (shared, settings) = (&api.shared, api.shared.settings());
    let found = shared.status_pages.get(&shared.store, &settings.server, name).await?;
    let Some(page) = found.filter(|found| found.page.admits(visitor)) else {
        return if form == Form::Html { Ok(nowhere()) } else { Err(nothing()) };
    };
    let accepts = |name, wanted: &str| {
        headers.get(name).and_then(|value| value.to_str().ok()).is_some_and(|v| v.contains(wanted))
    };
    let caching = match page.page.networks.is_empty() {
        true => "public, max-age=15",
        false => "private, max-age=15",
    };
    let common = [(ETAG, page.tag.as_str()), (CACHE_CONTROL, caching), (VARY, "accept-encoding")];
    let common = (common, (form == Form::Html).then(|| Extension(page.policy.clone())));
    if accepts(IF_NONE_MATCH, &page.tag) {
        return Ok((StatusCode::NOT_MODIFIED, common, ()).into_response());
    }
    let (plain, packed) = page.form(form);
    let kind = [(CONTENT_TYPE, kind)];
    Ok(match accepts(ACCEPT_ENCODING, "gzip") {
        true => (common, kind, [(CONTENT_ENCODING, "gzip")], packed).into_response(),
        false => (common, kind, plain).into_response(),
    })
}
