//! The REST API, along with the console and public pages, which share its state and middleware.
//!
//! Start with `routes`. Each resource has a module in `v1/`, and gets its standard operations from
//! `resource`. Any other endpoint declares its path and documentation with `#[utoipa::path]`.
//! `docs/openapi.json` is generated from both.
//!
//! To add an endpoint:
//!
//! 1. Write the handler and add it to its resource's `router()`. If the CLI calls it, put the
//!    request and response types in `control-plane/api-types/`.
//! 2. Add a row to the matrix in `control-plane/tests/support/operations.rs`.
//! 3. Run `hyperverge-control-plane openapi > docs/openapi.json`.
//!
//! Handlers are built from these modules:
//!
//! | Module | Provides |
//! |---|---|
//! | [`caller`] | Authentication and role checks |
//! | [`input`] | Extractors for JSON bodies, path IDs and query parameters |
//! | [`client`] | The client's IP address, including behind a proxy |
//! | [`page`] | Pagination |
//! | [`precondition`] | `ETag` and `If-Match` |
//! | [`idempotency`] | `Idempotency-Key` |
//! | [`problem`] | Error responses |
//! | `resource` | The list, create, read, update and delete handlers of every resource |
//!
//! Before reaching its handler, a request passes through `front` (trailing slashes and
//! compression), `exchange` (request IDs, errors, headers, logging and `caching`), `cors`,
//! `plain_http`, `admission` (rate and memory limits), `idempotency` and `dry_run`, in that order.

mod admission;
mod base_path;
mod body;
mod caching;
pub mod caller;
pub mod client;
mod console;
mod cors;
mod credentials;
mod documentation;
mod dry_run;
mod exchange;
mod from_stored;
mod front;
mod id;
pub mod idempotency;
pub mod input;
mod install;
pub mod limits;
mod metrics_access;
pub mod page;
mod pages;
mod ping;
mod plain_http;
pub mod precondition;
pub mod problem;
mod resource;
mod teams;
mod timeout;
mod token_usage;
mod v1;
mod weight;

pub(crate) use base_path::base_path;
pub use console::ConsoleFiles;
pub use documentation::{openapi, openapi_text};
pub use front::with_outer_middleware;
pub use hyperverge_api_types::Timestamp;
pub use metrics_access::with_metrics_access;
pub use problem::Problem;
pub use v1::{convert_upload, issue_local_agent_token, resume_bulk_edits};

use axum::Router;
use axum::middleware::{from_fn, from_fn_with_state};
use axum::response::{IntoResponse, Response};
use http::StatusCode;
use hyperverge_control_services::auth::access::AccessTokens;
use hyperverge_control_services::auth::page_guard::PageGuard;
use hyperverge_control_services::auth::password::Passwords;
use hyperverge_control_services::auth::recent::RecentPasswords;
use hyperverge_control_services::auth::throttle::Throttle;
use hyperverge_control_services::shared::Shared;
use hyperverge_control_store::BulkWrites;
use std::any::Any;
use std::sync::Arc;
use std::time::Duration;
use tower_http::catch_panic::CatchPanicLayer;

/// State shared by all handlers.
#[derive(Debug, Clone)]
pub struct Api {
    pub shared: Arc<Shared>,
    pub(crate) access_tokens: Arc<AccessTokens>,
    pub(crate) passwords: Arc<Passwords>,
    pub(crate) sign_in_throttle: Arc<Throttle>,
    /// Throttles clients that send a password with every request. It is separate so that a client
    /// with an outdated password does not slow down interactive sign-ins.
    pub(crate) scrape_throttle: Arc<Throttle>,
    /// Throttles emails requested by unauthenticated users.
    pub(crate) email_throttle: Arc<Throttle>,
    pub(crate) recent_passwords: Arc<RecentPasswords>,
    page_guard: Arc<PageGuard>,
    agent_packages: Arc<install::PackageCache>,
    dashboard_cache: Arc<v1::BoardCache>,
    converters: Arc<v1::ConverterPool>,
    region_difference_cache: Arc<v1::DifferenceCache>,
    comparison_orders: Arc<v1::OrderCache>,
    admission: Arc<admission::Admission>,
    bulk_writes: Arc<BulkWrites>,
    token_usage: Arc<token_usage::PendingWrites>,
}

impl Api {
    fn new(shared: Arc<Shared>) -> Self {
        let token_service = AccessTokens::new(shared.keys.clone());
        Self {
            shared,
            access_tokens: Arc::new(token_service),
            passwords: Arc::default(),
            sign_in_throttle: Arc::default(),
            scrape_throttle: Arc::default(),
            email_throttle: Arc::default(),
            recent_passwords: Arc::default(),
            page_guard: Arc::default(),
            agent_packages: Arc::default(),
            dashboard_cache: Arc::default(),
            converters: Arc::default(),
            region_difference_cache: Arc::default(),
            comparison_orders: Arc::default(),
            admission: Arc::default(),
            bulk_writes: Arc::default(),
            token_usage: Arc::default(),
        }
    }

    fn is_https(&self) -> bool {
        self.shared.settings().server.has_trusted_https()
    }
}

/// Builds the router for the API, the console and the public pages.
///
/// The caller must apply [`with_outer_middleware`] after adding any further routes. Sign-in throttling requires
/// `ConnectInfo<SocketAddr>` on each request.
pub fn routes(shared: Arc<Shared>, bulk_writes: Arc<BulkWrites>, console: ConsoleFiles) -> Router {
    let (routes, document) = v1::routes().split_for_parts();
    let dry_run_guard =
        from_fn_with_state(dry_run::WriteOperations::new(&document), dry_run::reject_unsupported);
    let web_routes = console::router(console).merge(pages::router()).merge(install::router());
    with_middleware(
        Api { bulk_writes, ..Api::new(shared) },
        routes.merge(web_routes).merge(ping::router()).route_layer(dry_run_guard),
        limits::REQUEST_TIMEOUT,
    )
}

/// Wraps `routes` in the common middleware, innermost first.
fn with_middleware(api: Api, routes: Router<Api>, request_timeout: Duration) -> Router {
    routes
        .fallback(|| async { StatusCode::NOT_FOUND })
        .layer(from_fn_with_state(api.clone(), idempotency::deduplicate))
        .layer(from_fn_with_state(api.clone(), admission::admit))
        .layer(from_fn_with_state(request_timeout, timeout::enforce))
        .layer(CatchPanicLayer::custom(handle_panic))
        .layer(from_fn(plain_http::enforce))
        .layer(from_fn_with_state(api.clone(), cors::cors))
        .layer(from_fn_with_state(api.clone(), exchange::handle_request))
        .with_state(api)
}

/// A panic caught in a handler, with its message.
#[derive(Debug, thiserror::Error)]
#[error("a handler panicked: {0}")]
struct HandlerPanic(String);

fn handle_panic(payload: Box<dyn Any + Send + 'static>) -> Response {
    let message = payload
        .downcast_ref::<&str>()
        .map(|text| (*text).to_owned())
        .or_else(|| payload.downcast_ref::<String>().cloned())
        .unwrap_or_default();
    Problem::internal(HandlerPanic(message)).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::body::Body;
    use axum::routing::get;
    use http::Request;
    use http_body_util::BodyExt;
    use hyperverge_control_base::keys::Keys;
    use hyperverge_control_base::settings::Settings;
    use hyperverge_control_store::Store;
    use tower::ServiceExt;

    /// Sends `GET /` through the middleware to `routes`, and returns the status, headers and body.
    async fn get_root(
        public_url: &str,
        routes: Router<Api>,
    ) -> (StatusCode, http::HeaderMap, String) {
        let dir = tempfile::tempdir().expect("a folder");
        let url = format!("sqlite://{}", dir.path().join("api.db").display());
        let store = Store::open(&url).await.expect("a database");
        let mut settings = Settings::default();
        settings.server.public_url = public_url.to_owned();
        let shared = Shared::new(
            store,
            Keys::generate(&mut hyperverge_control_base::clock::rng()),
            settings,
        );

        let request_timeout = Duration::from_millis(200);
        let router = with_middleware(Api::new(Arc::new(shared)), routes, request_timeout);

        let request = Request::get("/").body(Body::empty()).expect("a request");
        let response = router.oneshot(request).await.expect("infallible");
        let (parts, body) = response.into_parts();
        let bytes = body.collect().await.expect("a body").to_bytes();
        (parts.status, parts.headers, String::from_utf8_lossy(&bytes).into_owned())
    }

    fn panicking_handler() -> StatusCode {
        panic!("the secret is hunter2")
    }

    #[tokio::test]
    async fn handler_panic_returns_500_without_leaking_message() {
        let routes = Router::new().route("/", get(async || panicking_handler()));
        let (status, headers, text) = get_root("http://a.example", routes).await;
        assert_eq!(status, StatusCode::INTERNAL_SERVER_ERROR);
        assert_eq!(headers["content-type"], "application/problem+json");
        assert!(text.contains("urn:hyperverge:problem:internal") && !text.contains("hunter2"));
    }

    #[tokio::test]
    async fn hanging_request_times_out_with_503() {
        let routes = Router::new().route("/", get(std::future::pending::<StatusCode>));
        let (status, _, text) = get_root("http://a.example", routes).await;
        assert_eq!(status, StatusCode::SERVICE_UNAVAILABLE);
        assert!(text.contains("took too long"), "{text}");
    }

    #[tokio::test]
    async fn hsts_is_sent_only_for_https_public_url() {
        let routes = || Router::new().route("/", get(async || "hello"));
        let (_, headers, _) = get_root("https://a.example", routes()).await;
        assert!(headers.contains_key("strict-transport-security"));
        let (_, headers, _) = get_root("http://a.example", routes()).await;
        assert!(!headers.contains_key("strict-transport-security"));
    }
}
