//! The demo target, a small HTTP server that can be made to fail on demand.
//!
//! Agents identify their region in `X-Hyperverge-Check: <monitor>/<region>/<slot>`, which lets the
//! target fail for a single region. Set the mode with `POST /switch/good`, `/switch/all`,
//! `/switch/<region>` or `/switch/slow:<region>`, and read it with `GET /switch`.
//!
//! `/` responds immediately, `/services/<name>` simulates that service's response time, and `/api/`
//! is the shop's API. `checkout` is the only service that can be broken. In a slow region, all
//! responses are delayed.

pub use super::switch::Switch;

use super::services::{CHECKOUT, SLOW_MS, Service};
use super::shop_api;
use super::switch::SharedSwitch;
use crate::clock;
use anyhow::{Context, Result};
use axum::Router;
use axum::extract::{Path, Request, State};
use axum::http::{HeaderMap, StatusCode};
use axum::middleware::{Next, from_fn_with_state};
use axum::response::Response;
use axum::routing::{get, post};
use hyperverge_control_core::generated::latency_factor;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

const CHECK_HEADER: &str = "x-hyperverge-check";

/// A running demo target, which stops when dropped.
#[derive(Debug)]
pub struct Target {
    address: SocketAddr,
    switch: SharedSwitch,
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
        let listener = TcpListener::bind((ip, 0)).await.context("opening the target")?;
        let address = listener.local_addr()?;
        let (switch, token) = (SharedSwitch::default(), clock::password());
        let router = Router::new()
            .route("/", get(answer))
            .route("/services/{name}", get(serve))
            .route("/switch", get(show))
            .route("/switch/{position}", post(throw))
            .with_state(switch.clone())
            .merge(shop_api::router(&token))
            .layer(from_fn_with_state(switch.clone(), delay));

        let server = tokio::spawn(async move {
            // The server runs until the task is aborted.
            axum::serve(listener, router).await.ok();
        });
        Ok(Self { address, switch, token, server })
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
    pub fn set(&self, position: Switch) {
        self.switch.set(position);
    }

    /// Returns the current mode.
    pub fn position(&self) -> Switch {
        self.switch.get()
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        self.server.abort();
    }
}

async fn delay(State(switch): State<SharedSwitch>, request: Request, next: Next) -> Response {
    if switch.get().slows(region(request.headers())) {
        tokio::time::sleep(Duration::from_secs_f64(SLOW_MS / 1e3)).await;
    }
    next.run(request).await
}

async fn answer(
    State(switch): State<SharedSwitch>,
    headers: HeaderMap,
) -> (StatusCode, &'static str) {
    reply(switch.get().fails(region(&headers)))
}

async fn serve(
    State(switch): State<SharedSwitch>,
    Path(name): Path<String>,
    headers: HeaderMap,
) -> (StatusCode, &'static str) {
    let Some(service) = Service::named(&name) else {
        return (StatusCode::NOT_FOUND, "no such service\n");
    };
    let ms = service.usual_ms(region(&headers)) * latency_factor(clock::now().into(), &mut clock::rng());
    tokio::time::sleep(Duration::from_secs_f64(ms / 1e3)).await;
    reply(name == CHECKOUT && switch.get().fails(region(&headers)))
}

fn region(headers: &HeaderMap) -> Option<&str> {
    headers.get(CHECK_HEADER)?.to_str().ok()?.rsplit('/').nth(1)
}

fn reply(fails: bool) -> (StatusCode, &'static str) {
    match fails {
        true => (StatusCode::SERVICE_UNAVAILABLE, "broken by its switch\n"),
        false => (StatusCode::OK, "ok\n"),
    }
}

async fn show(State(switch): State<SharedSwitch>) -> String {
    format!("{}\n", switch.get())
}

async fn throw(State(switch): State<SharedSwitch>, Path(position): Path<String>) -> String {
    switch.set(Switch::named(&position));
    format!("{}\n", switch.get())
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn status(target: &Target, check: &str) -> u16 {
        rustls::crypto::ring::default_provider().install_default().ok();
        let http = reqwest::Client::builder().no_proxy().build().expect("a client");
        let request = http.get(target.url()).header("X-Hyperverge-Check", check);
        request.send().await.expect("an answer").status().as_u16()
    }

    #[tokio::test]
    async fn it_fails_whom_the_switch_says() {
        let target = Target::start().await.expect("started");
        let (here, there) = ("shop/eu-west/17", "shop/us-east/17");
        assert_eq!((status(&target, here).await, status(&target, there).await), (200, 200));
        target.set(Switch::BrokenFor("eu-west".into()));
        assert_eq!((status(&target, here).await, status(&target, there).await), (503, 200));
        target.set(Switch::named("all"));
        assert_eq!((status(&target, here).await, status(&target, there).await), (503, 503));
        assert_eq!(target.position(), Switch::BrokenForAll);
    }

    #[tokio::test]
    async fn api_answers_only_with_its_token() {
        rustls::crypto::ring::default_provider().install_default().ok();
        let target = Target::start().await.expect("started");
        let http = reqwest::Client::builder().no_proxy().build().expect("a client");
        for (token, wanted) in [(target.token(), 200), ("another", 401)] {
            let request = http.get(format!("{}api/orders", target.url())).bearer_auth(token);
            assert_eq!(request.send().await.expect("an answer").status().as_u16(), wanted);
        }
    }

    #[tokio::test]
    async fn the_switch_can_be_thrown_over_http() {
        rustls::crypto::ring::default_provider().install_default().ok();
        let target = Target::start().await.expect("started");
        let http = reqwest::Client::builder().no_proxy().build().expect("a client");
        let throw = http.post(format!("{}switch/us-east", target.url()));
        let said = throw.send().await.expect("an answer").text().await.expect("text");
        assert_eq!(said, "broken for us-east\n");
        assert_eq!(target.position(), Switch::BrokenFor("us-east".into()));
        http.post(format!("{}switch/slow:ap-south", target.url())).send().await.expect("an answer");
        assert_eq!(target.position(), Switch::SlowFor("ap-south".into()));
    }
}
