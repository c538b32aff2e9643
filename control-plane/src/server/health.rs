//! Health check and metrics endpoints.
//!
//! | Path | Reports |
//! |---|---|
//! | `/health`, `/live` | Whether the process needs a restart (see `server/stuck.rs`) |
//! | `/ready` | Whether the database accepts writes |
//! | `/metrics` | Prometheus metrics |
//!
//! The readiness check performs a real write, because reads still succeed on a full disk or a
//! standby. The result is cached for one second, so that frequent requests don't load the database.

use super::stuck::StuckDetector;
use crate::limits::{READY_BULK_WRITE_TIMEOUT, READY_PROBE_TIMEOUT};
use axum::Json;
use axum::extract::State;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};
use hyperverge_control_base::one_host::SingleHostSetup;
use hyperverge_control_base::roles::Roles;
use hyperverge_control_base::{clock, telemetry};
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::{BulkWrites, Store, leases};
use serde_json::json;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};
use tokio::sync::Mutex;
use tracing::{error, warn};

const PROBE_CACHE_TTL: Duration = Duration::from_secs(1);
/// Tells `healthcheck` that the local agent can't start. `/ready` itself still succeeds, because
/// load balancers must keep routing users and other agents to the control plane.
pub(super) const AGENT_FAILING_HEADER: &str = "hyperverge-local-agent-failing";

/// Tracks whether this process is ready to serve requests.
#[derive(Debug)]
pub struct Readiness {
    roles: Vec<&'static str>,
    stopping: AtomicBool,
    last_probe: Mutex<Option<(Instant, bool)>>,
    pub(crate) bulk_writes: Arc<BulkWrites>,
    /// Detects failures that only a restart can fix.
    pub stuck_detector: StuckDetector,
}

impl Readiness {
    /// Creates a tracker that reports ready whenever the database is writable.
    pub fn new(roles: &Roles) -> Self {
        let stopping = AtomicBool::new(false);
        let last_probe = Mutex::new(None);
        let stuck_detector = StuckDetector::default();
        Self {
            roles: roles.names(),
            stopping,
            last_probe,
            bulk_writes: Arc::default(),
            stuck_detector,
        }
    }

    /// Makes `/ready` fail from now on, so that load balancers route traffic elsewhere.
    pub fn mark_stopping(&self) {
        self.stopping.store(true, Ordering::Relaxed);
    }

    async fn is_database_writable(&self, store: &Store) -> bool {
        let mut last_probe = self.last_probe.lock().await;
        if let Some((probed_at, writable)) = *last_probe
            && probed_at.elapsed() < PROBE_CACHE_TTL
        {
            return writable;
        }

        let blocked_by_bulk_write = async {
            tokio::time::sleep(READY_BULK_WRITE_TIMEOUT).await;
            self.bulk_writes.wait_for_bulk_writer().await;
        };
        let result = tokio::select! {
            biased;
            written = leases::check_writable(store) => Some(Ok(written)),
            () = blocked_by_bulk_write => None,
            () = probe_timeout() => Some(Err(())),
        };

        let writable = match result {
            None => last_probe.is_none_or(|(_, writable)| writable),
            Some(Ok(Ok(()))) => true,
            Some(Ok(Err(error))) => {
                warn!(
                    error = telemetry::error_chain(&error),
                    "the database is not accepting writes"
                );
                false
            }
            Some(Err(())) => {
                warn!(waited = ?READY_PROBE_TIMEOUT, "the database is not responding");
                false
            }
        };
        *last_probe = Some((clock::monotonic(), writable));
        writable
    }
}

/// Sleeps for [`READY_PROBE_TIMEOUT`] in small steps. The steps stretch when the process is
/// overloaded, so that a busy process isn't mistaken for a slow database.
async fn probe_timeout() {
    const STEPS: u32 = 20;
    for _ in 0..STEPS {
        tokio::time::sleep(READY_PROBE_TIMEOUT / STEPS).await;
    }
}

#[derive(Clone)]
pub(super) struct HealthState {
    pub(super) shared: Arc<Shared>,
    pub(super) readiness: Arc<Readiness>,
}

pub(super) async fn live(State(health): State<HealthState>) -> Response {
    let (code, status) = if health.readiness.stuck_detector.is_stuck() {
        (StatusCode::SERVICE_UNAVAILABLE, "needs a restart")
    } else {
        (StatusCode::OK, "ok")
    };
    (code, Json(json!({ "status": status, "version": env!("CARGO_PKG_VERSION") }))).into_response()
}

pub(super) async fn ready(State(health): State<HealthState>) -> Response {
    let readiness = &health.readiness;
    let stopping = readiness.stopping.load(Ordering::Relaxed);
    let is_writable = readiness.is_database_writable(&health.shared.store).await;
    let (code, status) = match (stopping, is_writable) {
        (false, true) => (StatusCode::OK, "ready"),
        (true, _) => (StatusCode::SERVICE_UNAVAILABLE, "stopping"),
        (false, false) => (StatusCode::SERVICE_UNAVAILABLE, "not ready"),
    };
    let database = if is_writable { "ok" } else { "takes no write" };
    let body = json!({ "status": status, "database": database, "roles": readiness.roles });

    let mut response = (code, Json(body)).into_response();
    if SingleHostSetup::detect(&health.shared.settings())
        .is_some_and(|host| host.is_agent_failing())
    {
        response.headers_mut().insert(AGENT_FAILING_HEADER, HeaderValue::from_static("true"));
    }
    response
}

pub(super) async fn metrics(State(shared): State<Arc<Shared>>) -> Response {
    match shared.metrics.render() {
        Ok(text) => {
            let content_type = [(header::CONTENT_TYPE, "text/plain; version=0.0.4; charset=utf-8")];
            (content_type, text).into_response()
        }
        Err(error) => {
            error!(error = telemetry::error_chain(&error), "failed to encode metrics");
            StatusCode::INTERNAL_SERVER_ERROR.into_response()
        }
    }
}
