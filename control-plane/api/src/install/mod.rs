//! Serves the agent's install script and packages.
//!
//! Neither is secret. The install command contains the script's checksum, and the script contains
//! the packages' checksums, so they can safely be downloaded over plain HTTP or through a proxy.

mod installer;
mod packages;

pub(crate) use installer::Installer;
pub(crate) use packages::PackageCache;

use crate::{Api, Problem};
use axum::Router;
use axum::body::Body;
use axum::extract::{Path, State};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use bytes::BytesMut;
use http::header::{CACHE_CONTROL, CONTENT_LENGTH, CONTENT_TYPE};
use tokio::fs::File;
use tokio::io::AsyncReadExt;

const SCRIPT_PATH: &str = "/install/agent.sh";
const CHUNK_BYTES: usize = 64 * 1024;

pub(crate) fn router() -> Router<Api> {
    Router::new().route(SCRIPT_PATH, get(serve_script)).route("/install/{file}", get(serve_package))
}

async fn serve_script(State(api): State<Api>) -> Response {
    let headers = [(CONTENT_TYPE, "text/plain; charset=utf-8"), (CACHE_CONTROL, "no-store")];
    (headers, Installer::load(&api).await.script()).into_response()
}

async fn serve_package(
    State(api): State<Api>,
    Path(name): Path<String>,
) -> Result<Response, Problem> {
    let packages = api.agent_packages.list(&api.shared.settings().server.agent_packages).await;
    let package = packages.into_iter().find(|package| package.name == name);
    let package = package.ok_or_else(|| Problem::not_found("package"))?;

    let file = File::open(&package.path).await.map_err(Problem::internal)?;
    let chunks = futures_util::stream::try_unfold(file, |mut file| async move {
        let mut chunk = BytesMut::with_capacity(CHUNK_BYTES);
        let bytes_read = file.read_buf(&mut chunk).await?;
        Ok::<_, std::io::Error>((bytes_read > 0).then(|| (chunk.freeze(), file)))
    });

    let headers = [(CONTENT_TYPE, "application/octet-stream"), (CACHE_CONTROL, "no-store")];
    let length = [(CONTENT_LENGTH, package.size.to_string())];
    Ok((headers, length, Body::from_stream(chunks)).into_response())
}
