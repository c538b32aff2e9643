//! Public status pages. They are served from memory, so they stay available if the database is
//! down.

mod gate;
mod subscribe;

use super::page;
use crate::{Api, Problem};
use axum::extract::{Path, State};
use axum::middleware::map_response;
use axum::response::{IntoResponse, Redirect, Response};
use axum::{Extension, Router, routing::get};
use gate::Visitor;
use http::header::{
    ACCEPT_ENCODING, CACHE_CONTROL, CONTENT_ENCODING, CONTENT_TYPE, ETAG, IF_NONE_MATCH, VARY,
};
use http::{HeaderValue, StatusCode};
use hyperverge_control_services::status::PageFormat;
use maud::html;

const STYLE: &str = include_str!("status.css");
const SCRIPT: &str = include_str!("status.js");

pub(super) fn router() -> Router<Api> {
    Router::new()
        .route("/status/{file}", get(show).post(gate::enter))
        .merge(subscribe::router())
        .layer(map_response(keep_private))
}

/// Disables caching by default, because forms, errors and redirects are specific to one request.
async fn keep_private(mut response: Response) -> Response {
    let how = HeaderValue::from_static("private, no-store");
    response.headers_mut().entry(CACHE_CONTROL).or_insert(how);
    response
}

/// Returns the 404 page, used both when a page does not exist and when the visitor may not see it.
fn nowhere() -> Response {
    let title = "There is no such page";
    page(StatusCode::NOT_FOUND, title, &html! { h1 { (title) } })
}

async fn show(
    State(api): State<Api>,
    visitor: Visitor,
    Path(file): Path<String>,
) -> Result<Response, Problem> {
    // Cache assets for only a minute, because pages need the matching styles after an upgrade.
    let caching = (CACHE_CONTROL, "public, max-age=60");
    match file.as_str() {
        "status.css" => {
            return Ok(
                ([(CONTENT_TYPE, "text/css; charset=utf-8"), caching], STYLE).into_response()
            );
        }
        "status.js" => {
            let kind = (CONTENT_TYPE, "text/javascript; charset=utf-8");
            return Ok(([kind, caching], SCRIPT).into_response());
        }
        _ => {}
    }

    let (name, ending) = file.find('.').map_or((&*file, ""), |dot| file.split_at(dot));
    let nothing = || Problem::not_found("status page");
    let form = PageFormat::ALL.into_iter().find(|(_, known, _)| *known == ending);
    let (form, _, kind) = form.ok_or_else(nothing)?;

    let (shared, settings) = (&api.shared, api.shared.settings());
    let found = shared.status_pages.get(&shared.store, &settings.server, name).await?;
    let Some(page) = found.filter(|found| found.page.allows_visitor(visitor.address)) else {
        return if form == PageFormat::Html { Ok(nowhere()) } else { Err(nothing()) };
    };
    if let Err(refusal) = visitor.admit(&api, page.id, &page.page).await {
        return Ok(if form == PageFormat::Html {
            gate::form(refusal, name)
        } else {
            gate::challenge(refusal)
        });
    }
    if page.page.name != name {
        return Ok(Redirect::permanent(&format!("{}{ending}", page.page.name)).into_response());
    }

    let accepts = |name, wanted: &str| {
        let value = visitor.headers.get(name).and_then(|value| value.to_str().ok());
        value.is_some_and(|value| value.contains(wanted))
    };
    let caching = match (&page.page.password, page.page.networks.is_empty()) {
        (Some(_), _) => "private, no-cache",
        (None, true) => "public, max-age=15",
        (None, false) => "private, max-age=15",
    };
    let common = [(ETAG, page.etag.as_str()), (CACHE_CONTROL, caching), (VARY, "accept-encoding")];
    let common = (common, (form == PageFormat::Html).then(|| Extension(page.policy.clone())));
    if accepts(IF_NONE_MATCH, &page.etag) {
        return Ok((StatusCode::NOT_MODIFIED, common, ()).into_response());
    }

    let (plain, packed) = page.body(form);
    let kind = [(CONTENT_TYPE, kind)];
    Ok(match accepts(ACCEPT_ENCODING, "gzip") {
        true => (common, kind, [(CONTENT_ENCODING, "gzip")], packed).into_response(),
        false => (common, kind, plain).into_response(),
    })
}
