//! Serves the agent's packages, and the scripts that install and upgrade them.
//!
//! Nothing here is secret, and every download is verified, so plain HTTP and proxies are safe:
//!
//! 1. A command contains the checksum of the bootstrap script, and the ID of a signing key. Neither
//!    changes in an upgrade, so saved commands keep working.
//! 2. The bootstrap script verifies the signature of the current install or upgrade script.
//! 3. That script contains the checksums of the current packages.

mod installer;
mod packages;
mod scripts;
mod signing;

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
use scripts::{BOOTSTRAP, Script};
use signing::ScriptKey;
use tokio::fs::File;
use tokio::io::AsyncReadExt;

const BOOTSTRAP_PATH: &str = "/install/bootstrap-v1.sh";
const CHUNK_BYTES: usize = 64 * 1024;

pub(crate) fn router() -> Router<Api> {
    Router::new()
        .route(BOOTSTRAP_PATH, get(|| async { text_response(BOOTSTRAP.to_owned()) }))
        .route("/install/agent.sh", get(serve_install_script))
        .route("/install/signed/{key_id}/{script}", get(serve_signed_script))
        .route("/install/{file}", get(serve_package))
}

fn text_response(text: String) -> Response {
    let headers = [(CONTENT_TYPE, "text/plain; charset=utf-8"), (CACHE_CONTROL, "no-store")];
    (headers, text).into_response()
}

async fn serve_install_script(State(api): State<Api>) -> Response {
    text_response(Installer::load(&api).await.render(Script::Install))
}

async fn serve_signed_script(
    State(api): State<Api>,
    Path((key_id, name)): Path<(String, String)>,
) -> Result<Response, Problem> {
    let script = Script::from_name(&name).ok_or_else(|| Problem::not_found("script"))?;
    let key = ScriptKey::find(&api.shared.keys, &key_id).ok_or_else(|| {
        Problem::gone("the signing key is unknown or has been retired; generate a new command")
    })?;
    let text = Installer::load(&api).await.render(script);
    Ok(text_response(key.sign(script.name(), &text)))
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
