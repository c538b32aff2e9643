//! Serves the web console built from `control-plane/console/`.
//!
//! The files are embedded by the binary crate, so that rebuilding the console does not recompile
//! this crate. File names under `/assets/` include a content hash, so browsers can cache them for a
//! year. Every path under `/ui/` returns the same page, and is routed on the client.

use crate::{Api, Problem, base_path};
use axum::Router;
use axum::extract::Path;
use axum::response::{IntoResponse, Redirect, Response};
use axum::routing::get;
use http::header::{CACHE_CONTROL, CONTENT_TYPE};

const CONSOLE_MISSING_HTML: &str = "<!doctype html><title>HyperVerge</title><p>This binary was built without the web console. \
    The API and the CLI still work. To add the console, run <code>make console</code> in a clone of the repository and \
    rebuild, or install a package.";
const HTML_CONTENT_TYPE: &str = "text/html; charset=utf-8";

/// The path and contents of each console file. Empty if the console was not built.
pub type ConsoleFiles = &'static [(&'static str, &'static [u8])];

/// Returns the routes that serve the console.
pub(crate) fn router(files: ConsoleFiles) -> Router<Api> {
    let index = get(async move || serve_index(files));
    Router::new()
        // Links in notifications end in `#incident-…`, and browsers preserve that fragment across
        // this redirect.
        .route("/", get(async || Redirect::to("/ui/")))
        .route("/ui", index.clone())
        .route("/ui/", index.clone())
        .route("/ui/{*page}", index)
        .route(
            "/assets/{file}",
            get(async move |Path(name): Path<String>| serve_asset(files, &name)),
        )
}

fn serve_index(files: ConsoleFiles) -> Response {
    let page =
        find_file(files, "index.html").map_or(CONSOLE_MISSING_HTML.into(), String::from_utf8_lossy);
    let page = page.replace("\"./assets/", &format!("\"{}/assets/", base_path()));
    ([(CONTENT_TYPE, HTML_CONTENT_TYPE), (CACHE_CONTROL, "no-cache")], page).into_response()
}

fn serve_asset(files: ConsoleFiles, name: &str) -> Result<Response, Problem> {
    let body =
        find_file(files, &format!("assets/{name}")).ok_or_else(|| Problem::not_found("file"))?;
    let content_type = match name.rsplit('.').next().unwrap_or_default() {
        "js" => "text/javascript; charset=utf-8",
        "css" => "text/css; charset=utf-8",
        "svg" => "image/svg+xml",
        "png" => "image/png",
        "woff2" => "font/woff2",
        _ => "application/octet-stream",
    };

    let headers =
        [(CONTENT_TYPE, content_type), (CACHE_CONTROL, "public, max-age=31536000, immutable")];
    Ok((headers, body).into_response())
}

fn find_file(files: ConsoleFiles, name: &str) -> Option<&'static [u8]> {
    files.iter().find(|(path, _)| *path == name).map(|(_, content)| *content)
}
