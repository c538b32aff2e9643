//! The agent's local HTTP server.
//!
//! | Path | Reports |
//! |---|---|
//! | `/health`, `/live` | that the process is running |
//! | `/ready` | whether the agent can run checks |
//! | `/status` | the connection, monitors and pending results |
//! | `/metrics` | Prometheus metrics |
//!
//! The server has no authentication, so by default it listens only on the loopback address.

use crate::config::Config;
use crate::metrics::Metrics;
use crate::status::{Status, StatusReport};
use crate::{clock, limits};
use anyhow::Context;
use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::{IntoResponse, Json, Response};
use axum::routing::get;
use hyperverge_platform::atomic_file;
use serde_json::json;
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio_util::sync::CancellationToken;

const PORT_FILE: &str = "port";

#[derive(Clone)]
struct ServerState {
    status: Arc<Status>,
    metrics: Arc<Metrics>,
}

/// Serves requests until `stop` is cancelled.
pub async fn serve(
    listener: TcpListener,
    status: Arc<Status>,
    metrics: Arc<Metrics>,
    stop: CancellationToken,
) -> io::Result<()> {
    let router = Router::new()
        .route("/health", get(get_liveness))
        .route("/live", get(get_liveness))
        .route("/ready", get(get_readiness))
        .route("/status", get(get_status))
        .route("/metrics", get(get_metrics))
        .with_state(ServerState { status, metrics });
    axum::serve(listener, router).with_graceful_shutdown(stop.cancelled_owned()).await
}

async fn get_liveness() -> Json<serde_json::Value> {
    Json(json!({ "status": "ok", "version": env!("CARGO_PKG_VERSION") }))
}

async fn get_readiness(State(state): State<ServerState>) -> Response {
    let reasons = state.status.readiness_problems(clock::boot_ms());
    if reasons.is_empty() {
        return Json(json!({ "status": "ready" })).into_response();
    }
    let body = Json(json!({ "status": "not ready", "reasons": reasons }));
    (StatusCode::SERVICE_UNAVAILABLE, body).into_response()
}

async fn get_status(State(state): State<ServerState>) -> Json<StatusReport> {
    Json(state.status.report(clock::boot_ms()))
}

async fn get_metrics(State(state): State<ServerState>) -> Response {
    let headers = [(header::CONTENT_TYPE, "text/plain; version=0.0.4")];
    (headers, state.metrics.render()).into_response()
}

/// Binds the listener. An ephemeral port is saved to a file for the `status` and `healthcheck`
/// commands.
pub async fn bind(config: &Config) -> anyhow::Result<TcpListener> {
    let listen_address = config.listen_addr()?;
    let listener = TcpListener::bind(listen_address).await;
    let listener = listener.with_context(|| format!("cannot listen on {listen_address}"))?;
    if listen_address.port() == 0 {
        let port = listener.local_addr()?.port().to_string();
        // Ignore errors, so that a full disk doesn't prevent the agent from starting.
        let _result = atomic_file::replace(&config.state_dir.join(PORT_FILE), port.as_bytes());
    }
    Ok(listener)
}

/// Returns the address at which the agent's server can be reached from the same host.
pub fn local_address(config: &Config) -> anyhow::Result<SocketAddr> {
    let mut address = config.listen_addr()?;
    if address.ip().is_unspecified() {
        address.set_ip(std::net::Ipv4Addr::LOCALHOST.into());
    }
    if address.port() == 0 {
        let saved_port = std::fs::read_to_string(config.state_dir.join(PORT_FILE));
        address.set_port(saved_port.context("the agent has not been started")?.parse()?);
    }
    Ok(address)
}

/// Requests `path` from the agent at `address`, and returns the body if the status is 200.
pub async fn request(address: SocketAddr, path: &str) -> io::Result<String> {
    let mut stream = TcpStream::connect(address).await?;
    let request = format!("GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await?;

    let mut response = String::new();
    stream.take(limits::MAX_STATE_FILE_BYTES).read_to_string(&mut response).await?;
    match response.split_once("\r\n\r\n") {
        Some((head, body)) if head.starts_with("HTTP/1.1 200") => Ok(body.to_owned()),
        _ => Err(io::Error::other(
            "unexpected response; the port may be in use by another process or an older agent",
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::Ordering::Relaxed;

    async fn get(address: SocketAddr, path: &str) -> String {
        let mut stream = TcpStream::connect(address).await.expect("listens");
        let request = format!("GET {path} HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n");
        stream.write_all(request.as_bytes()).await.expect("sent");
        let mut response = String::new();
        stream.read_to_string(&mut response).await.expect("answered");
        response
    }

    #[tokio::test]
    async fn ready_endpoint_reports_missing_assignments() {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let address = listener.local_addr().expect("bound");
        let status = Arc::new(Status::default());
        let metrics = Arc::new(Metrics::new());
        metrics.spool.bytes.set(17);
        let stop = CancellationToken::new();
        let server = tokio::spawn(serve(listener, status.clone(), metrics, stop.clone()));

        assert!(request(address, "/live").await.expect("answers").contains("ok"));
        let response = get(address, "/ready").await;
        assert!(
            response.starts_with("HTTP/1.1 503")
                && response.contains("waiting for monitor assignments")
        );

        status.assignments_version.store(3, Relaxed);
        status.assignments_expiry_boot_ms.store(i64::MAX, Relaxed);
        assert!(get(address, "/ready").await.starts_with("HTTP/1.1 200"));
        assert!(get(address, "/metrics").await.contains("agent_spool_bytes 17"));

        stop.cancel();
        server.await.expect("no panic").expect("no error");
    }
}
