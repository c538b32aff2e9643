//! The demo target, a small HTTP server that can be made to fail on demand.
//!
//! Agents identify their region in `X-Hyperverge-Check: <monitor>/<region>/<slot>`, which lets the
//! target fail for a single region. Set the mode with `POST /switch/good`, `/switch/all`,
//! `/switch/<region>` or `/switch/slow:<region>`, and read it with `GET /switch`.
//!
//! `/` responds immediately, `/services/<name>` simulates that service's response time, and `/api/`
//! is the shop's API. `checkout` is the only service that can be broken. In a slow region, all
//! responses are delayed.

pub use super::switch::TargetMode;

use super::services::{CHECKOUT, SLOWDOWN_DELAY_MS, Service};
use super::shop_api;
use super::switch::SharedMode;
use crate::{clock, times};
use anyhow::{Context, Result};
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use axum::routing::{get, post};
use axum::{Json, Router};
use hyperverge_control_core::generated::latency_factor;
use hyperverge_protocol::duration::Span;
use serde_json::{Value, json};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

const CHECK_HEADER: &str = "x-hyperverge-check";
const REGISTRATION_LEFT: Span = Span::from_secs(25 * 86_400);

/// A running demo target, which stops when dropped.
#[derive(Debug)]
pub struct Target {
    address: SocketAddr,
    mode: SharedMode,
    token: String,
    server: JoinHandle<()>,
}

impl Target {
    /// Starts the target on a free port of 127.0.0.1.
    pub async fn start() -> Result<Self> {
        Self::start_at(Ipv4Addr::LOCALHOST.into()).await
    }

    /// Starts the target on a free port of `ip`.
    pub async fn start_at(ip: IpAddr) -> Result<Self> {
        let listener =
            TcpListener::bind((ip, 0)).await.context("could not start the demo target")?;
        let address = listener.local_addr()?;
        let mode = SharedMode::default();
        let token = clock::generate_password();
        let router = Router::new()
            .route("/", get(handle_root))
            .route("/services/{name}", get(handle_service))
            .route("/rdap/domain/{name}", get(handle_registration))
            .route("/switch", get(handle_get_mode))
            .route("/switch/{position}", post(handle_set_mode))
            .with_state(mode.clone())
            .merge(shop_api::router(&token))
            .layer(from_fn_with_state(mode.clone(), delay_slow_region));

        let server = tokio::spawn(async move {
            // The server runs until the task is aborted.
            axum::serve(listener, router).await.ok();
        });
        Ok(Self { address, mode, token, server })
    }

    /// Returns the URL for monitors to check.
    pub fn url(&self) -> String {
        format!("http://{}/", self.address)
    }

    /// Returns the bearer token for the shop's API.
    pub(super) fn token(&self) -> &str {
        &self.token
    }

    /// Changes which regions see the target as failing or slow.
    pub fn set_mode(&self, mode: TargetMode) {
        self.mode.set(mode);
    }

    /// Returns the current mode.
    pub fn mode(&self) -> TargetMode {
        self.mode.get()
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        self.server.abort();
    }
}

async fn delay_slow_region(
    State(mode): State<SharedMode>,
    request: Request,
    next: Next,
) -> Response {
    if mode.get().is_slow_for(request_region(request.headers())) {
        tokio::time::sleep(Duration::from_secs_f64(SLOWDOWN_DELAY_MS / 1e3)).await;
    }
    next.run(request).await
}

async fn handle_root(
    State(mode): State<SharedMode>,
    headers: HeaderMap,
) -> (StatusCode, &'static str) {
    reply(mode.get().is_broken_for(request_region(&headers)))
}

async fn handle_service(
    State(mode): State<SharedMode>,
    Path(name): Path<String>,
    headers: HeaderMap,
) -> (StatusCode, &'static str) {
    let Some(service) = Service::by_name(&name) else {
        return (StatusCode::NOT_FOUND, "no such service\n");
    };
    let delay_ms = service.baseline_ms(request_region(&headers))
        * latency_factor(clock::now().into(), &mut clock::rng());
    tokio::time::sleep(Duration::from_secs_f64(delay_ms / 1e3)).await;
    reply(name == CHECKOUT && mode.get().is_broken_for(request_region(&headers)))
}

/// Acts as the registry of the shop's domain, so that the demo has something that expires soon.
async fn handle_registration(Path(name): Path<String>) -> Json<Value> {
    let expires_at = times::add_span(clock::now(), REGISTRATION_LEFT);
    Json(json!({
        "objectClassName": "domain",
        "ldhName": name,
        "events": [{ "eventAction": "expiration", "eventDate": expires_at }],
    }))
}

fn request_region(headers: &HeaderMap) -> Option<&str> {
    headers.get(CHECK_HEADER)?.to_str().ok()?.rsplit('/').nth(1)
}

fn reply(is_broken: bool) -> (StatusCode, &'static str) {
    if is_broken {
        (StatusCode::SERVICE_UNAVAILABLE, "Service unavailable (simulated outage)\n")
    } else {
        (StatusCode::OK, "ok\n")
    }
}

async fn handle_get_mode(State(mode): State<SharedMode>) -> String {
    format!("{}\n", mode.get())
}

async fn handle_set_mode(State(mode): State<SharedMode>, Path(name): Path<String>) -> String {
    mode.set(TargetMode::from_name(&name));
    format!("{}\n", mode.get())
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn status(target: &Target, check: &str) -> u16 {
        hyperverge_trust::crypto_provider().install_default().ok();
        let http = reqwest::Client::builder().no_proxy().build().expect("a client");
        let request = http.get(target.url()).header("X-Hyperverge-Check", check);
        request.send().await.expect("an answer").status().as_u16()
    }

    #[tokio::test]
    async fn target_fails_only_for_selected_regions() {
        let target = Target::start().await.expect("started");
        let eu_check = "shop/eu-west/17";
        let us_check = "shop/us-east/17";
        assert_eq!((status(&target, eu_check).await, status(&target, us_check).await), (200, 200));
        target.set_mode(TargetMode::BrokenFor("eu-west".into()));
        assert_eq!((status(&target, eu_check).await, status(&target, us_check).await), (503, 200));
        target.set_mode(TargetMode::from_name("all"));
        assert_eq!((status(&target, eu_check).await, status(&target, us_check).await), (503, 503));
        assert_eq!(target.mode(), TargetMode::BrokenForAll);
    }

    #[tokio::test]
    async fn api_requires_bearer_token() {
        hyperverge_trust::crypto_provider().install_default().ok();
        let target = Target::start().await.expect("started");
        let http = reqwest::Client::builder().no_proxy().build().expect("a client");
        for (token, expected) in [(target.token(), 200), ("another", 401)] {
            let request = http.get(format!("{}api/orders", target.url())).bearer_auth(token);
            assert_eq!(request.send().await.expect("an answer").status().as_u16(), expected);
        }
    }

    #[tokio::test]
    async fn demo_target_failure_mode_can_be_set_over_http() {
        hyperverge_trust::crypto_provider().install_default().ok();
        let target = Target::start().await.expect("started");
        let http = reqwest::Client::builder().no_proxy().build().expect("a client");
        let request = http.post(format!("{}switch/us-east", target.url()));
        let body = request.send().await.expect("an answer").text().await.expect("text");
        assert_eq!(body, "failing in us-east\n");
        assert_eq!(target.mode(), TargetMode::BrokenFor("us-east".into()));
        http.post(format!("{}switch/slow:ap-south", target.url())).send().await.expect("an answer");
        assert_eq!(target.mode(), TargetMode::SlowFor("ap-south".into()));
    }
}
