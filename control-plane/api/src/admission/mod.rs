//! Per-process rate limiting. Requests over the limit are rejected with HTTP 429.
//!
//! A request with a valid token is charged to that token, and any other request to its IP address.
//! Fake tokens therefore cannot bypass the limit, and a flood from one address does not block valid
//! tokens used from that address.
//!
//! New routes are rate limited unless [`RateLimitMode::for_route`] exempts them.

mod memory;
mod tokens;

pub(super) use memory::Memory;

use super::client::ClientNetwork;
use super::{Api, Problem};
use crate::limits::{RATE_BURST, RATE_CLIENTS, REQUESTS_MEMORY};
use axum::extract::{MatchedPath, Request, State};
use axum::middleware::Next;
use axum::response::Response;
use http::StatusCode;
use hyperverge_control_base::clock;
use hyperverge_control_core::client_address::Network;
use hyperverge_control_core::ids::OrganisationId;
use hyperverge_control_core::rate_limit::{TokenBuckets, MemoryBudget, Rate};
use hyperverge_control_services::metrics::Metrics;
use hyperverge_control_services::metrics::labels::RequestLimit;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};
use tokens::KnownTokens;
use uuid::Uuid;

/// This process's rate limit and memory accounting.
#[derive(Debug)]
pub(super) struct Admission {
    began: Instant,
    known: KnownTokens,
    tokens: Mutex<TokenBuckets<Uuid>>,
    addresses: Mutex<TokenBuckets<Network>>,
    /// Reserved memory, keyed by organisation. Unauthenticated requests use the key `None`.
    memory: Mutex<MemoryBudget<Option<OrganisationId>>>,
}

impl Default for Admission {
    fn default() -> Self {
        Self {
            began: clock::monotonic(),
            known: KnownTokens::default(),
            tokens: Mutex::new(TokenBuckets::new(RATE_CLIENTS)),
            addresses: Mutex::new(TokenBuckets::new(RATE_CLIENTS)),
            memory: Mutex::new(MemoryBudget::new(REQUESTS_MEMORY)),
        }
    }
}

/// Determines which requests to a route count towards the rate limit.
enum Counting {
    All,
    /// Only pings with an unknown key count, so that real heartbeats are never rejected.
    UnknownKeys,
    /// The route is exempt, because it is served from memory and many visitors may share a caching
    /// proxy's address.
    Never,
}

impl Counting {
    fn of(route: &str) -> Self {
        match route {
            "/" | "/ui" | "/ui/" | "/ui/{*page}" | "/assets/{file}" => Self::Never,
            "/pages.css" | "/status/{file}" => Self::Never,
            _ if route.starts_with("/ping/") => Self::UnknownKeys,
            _ => Self::All,
        }
    }
}

/// Middleware that applies the rate limits and attaches a [`RequestMemory`] to each request.
pub(super) async fn admit(
    State(api): State<Api>,
    ClientNetwork(network): ClientNetwork,
    request: Request,
    next: Next,
) -> Result<Response, Problem> {
    let route = request.extensions().get::<MatchedPath>().map_or("", MatchedPath::as_str);
    let counting = Counting::of(route);
    let (mut parts, body) = request.into_parts();

    let mut organisation = None;
    if let Counting::All = counting {
        match api.admission.known.holder(&api, &mut parts).await? {
            Some(holder) => {
                count_token(&api, holder.id)?;
                organisation = Some(holder.organisation);
            }
            None => count_address(&api, network)?,
        }
    }

    let memory = Memory::new(&api, organisation);
    parts.extensions.insert(memory.clone());
    let response = next.run(Request::from_parts(parts, body)).await;
    drop(memory);

    if matches!(counting, Counting::UnknownKeys) && response.status() == StatusCode::NOT_FOUND {
        count_address(&api, network)?;
    }
    Ok(response)
}

fn count_token(api: &Api, token: Uuid) -> Result<(), Problem> {
    let per_second = api.shared.settings().limits.token_requests_per_second;
    let (rate, now) = (Rate::per_second(per_second, RATE_BURST), api.admission.began.elapsed());
    let taken = lock(&api.admission.tokens).try_acquire(token, rate, now);
    taken.map_err(|wait| refusal(&api.shared.metrics, RequestLimit::Token, wait))
}

fn count_address(api: &Api, network: Network) -> Result<(), Problem> {
    let per_second = api.shared.settings().limits.address_requests_per_second;
    let (rate, now) = (Rate::per_second(per_second, RATE_BURST), api.admission.began.elapsed());
    let taken = lock(&api.admission.addresses).try_acquire(network, rate, now);
    taken.map_err(|wait| refusal(&api.shared.metrics, RequestLimit::Address, wait))
}

/// Records a rejected request in the metrics, and returns its HTTP 429 error.
fn refusal(metrics: &Metrics, limit: RequestLimit, wait: Duration) -> Problem {
    metrics.http_requests_limited_total.with_label_values(&[limit.as_ref()]).inc();
    let cause = match limit {
        RequestLimit::Token => "too many requests with this token",
        RequestLimit::Address => "too many requests without a valid token from this address",
        RequestLimit::Memory => "too many large requests at once",
    };
    Problem::limited(cause, wait)
}

/// Locks `mutex`, ignoring poisoning. No code panics while holding these locks, so the counters are
/// always valid.
fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
