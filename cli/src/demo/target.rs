//! The target of the demo: a small HTTP server that you can break.
//!
//! Agents send their region (`X-Hyperverge-Check: <monitor>/<region>/<slot>`), so the target
//! can fail for one region only. Over HTTP, `POST /switch/good`, `/switch/all` or
//! `/switch/<region>` sets for whom it fails, and `GET /switch` shows it.
//!
//! `/` answers at once. `/services/<name>` takes as long as that service of the demo's shop. Of
//! these, the switch breaks only `checkout`.

use super::services::{CHECKOUT, Service};
use crate::clock;
use anyhow::{Context, Result};
use axum::Router;
use axum::extract::{Path, State};
use axum::http::{HeaderMap, StatusCode};
use axum::routing::{get, post};
use hyperverge_control_core::generated::variation;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::sync::{Arc, RwLock};
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

const CHECK_HEADER: &str = "x-hyperverge-check";

/// For which regions the target fails.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum Switch {
    #[default]
    Good,
    BrokenFor(String),
    BrokenForAll,
}

impl Switch {
    /// The position with this name: `good`, `all` or a region.
    pub fn named(name: &str) -> Self {
        match name {
            "good" => Self::Good,
            "all" => Self::BrokenForAll,
            region => Self::BrokenFor(region.to_owned()),
        }
    }

    fn fails(&self, region: Option<&str>) -> bool {
        match self {
            Self::Good => false,
            Self::BrokenFor(broken) => region == Some(broken),
            Self::BrokenForAll => true,
        }
    }
}

impl std::fmt::Display for Switch {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Self::Good => f.write_str("good"),
            Self::BrokenFor(region) => write!(f, "broken for {region}"),
            Self::BrokenForAll => f.write_str("broken for all"),
        }
    }
}

type Shared = Arc<RwLock<Switch>>;

/// A running target. It stops when it is dropped.
#[derive(Debug)]
pub struct Target {
    address: SocketAddr,
    switch: Shared,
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
        let switch = Shared::default();
        let router = Router::new()
            .route("/", get(answer))
            .route("/services/{name}", get(serve))
            .route("/switch", get(show))
            .route("/switch/{position}", post(throw))
            .with_state(Arc::clone(&switch));
        let server = tokio::spawn(async move {
            // The server runs until the task is aborted.
            axum::serve(listener, router).await.ok();
        });
        Ok(Self { address, switch, server })
    }

    /// The URL that a monitor checks.
    pub fn url(&self) -> String {
        format!("http://{}/", self.address)
    }

    /// Sets the switch.
    pub fn set(&self, position: Switch) {
        set(&self.switch, position);
    }

    /// The position of the switch.
    pub fn position(&self) -> Switch {
        read(&self.switch)
    }
}

impl Drop for Target {
    fn drop(&mut self) {
        self.server.abort();
    }
}

async fn answer(State(switch): State<Shared>, headers: HeaderMap) -> (StatusCode, &'static str) {
    reply(read(&switch).fails(region(&headers)))
}

async fn serve(
    State(switch): State<Shared>,
    Path(name): Path<String>,
    headers: HeaderMap,
) -> (StatusCode, &'static str) {
    let Some(service) = Service::named(&name) else {
        return (StatusCode::NOT_FOUND, "no such service\n");
    };
    let ms = service.usual_ms(region(&headers)) * variation(clock::now().0, &mut clock::rng());
    tokio::time::sleep(Duration::from_secs_f64(ms / 1e3)).await;
    reply(name == CHECKOUT && read(&switch).fails(region(&headers)))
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

async fn show(State(switch): State<Shared>) -> String {
    format!("{}\n", read(&switch))
}

async fn throw(State(switch): State<Shared>, Path(position): Path<String>) -> String {
    set(&switch, Switch::named(&position));
    format!("{}\n", read(&switch))
}

// A poisoned lock still holds a valid position, because a position is replaced as a whole.
fn read(switch: &Shared) -> Switch {
    switch.read().unwrap_or_else(std::sync::PoisonError::into_inner).clone()
}

fn set(switch: &Shared, position: Switch) {
    *switch.write().unwrap_or_else(std::sync::PoisonError::into_inner) = position;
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
    async fn the_switch_can_be_thrown_over_http() {
        rustls::crypto::ring::default_provider().install_default().ok();
        let target = Target::start().await.expect("started");
        let http = reqwest::Client::builder().no_proxy().build().expect("a client");
        let throw = http.post(format!("{}switch/us-east", target.url()));
        let said = throw.send().await.expect("an answer").text().await.expect("text");
        assert_eq!(said, "broken for us-east\n");
        assert_eq!(target.position(), Switch::BrokenFor("us-east".into()));
    }
}
