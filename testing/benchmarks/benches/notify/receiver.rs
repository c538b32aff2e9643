//! Mock webhook receivers: one that records arrival times, and several that misbehave.

use axum::Router;
use axum::body::{Body, Bytes};
use axum::extract::State;
use axum::response::Response;
use axum::routing::post;
use futures_util::stream;
use hyperverge_control_base::clock;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

/// The prefix that identifies an event number in a request body.
pub(crate) const EVENT_MARKER: &str = "eventnumber";

/// The time at which each event first arrived, indexed by event number.
pub(crate) struct Arrivals {
    times: Mutex<Vec<Option<Instant>>>,
}

impl Arrivals {
    fn record(&self, body: &str) {
        let now = clock::monotonic();
        let mut times = self.times.lock().unwrap();
        for suffix in body.split(EVENT_MARKER).skip(1) {
            let end = suffix.find(|c: char| !c.is_ascii_digit()).unwrap();
            times[suffix[..end].parse::<usize>().unwrap()].get_or_insert(now);
        }
    }

    /// Waits until all events have arrived and returns their arrival times.
    pub(crate) async fn wait_for_all(&self) -> Vec<Instant> {
        loop {
            let arrival_times: Option<Vec<Instant>> =
                self.times.lock().unwrap().iter().copied().collect();
            match arrival_times {
                Some(arrived) => return arrived,
                None => tokio::time::sleep(Duration::from_millis(50)).await,
            }
        }
    }
}

/// Serves `router` on a free port and returns its base URL.
async fn serve(router: Router) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let url = format!("http://{}/", listener.local_addr().unwrap());
    tokio::spawn(async { axum::serve(listener, router).await.unwrap() });
    url
}

pub(crate) async fn start_healthy_receiver(event_count: usize) -> (String, Arc<Arrivals>) {
    let arrivals = Arc::new(Arrivals { times: Mutex::new(vec![None; event_count]) });
    let handler =
        async |State(arrivals): State<Arc<Arrivals>>, body: String| arrivals.record(&body);
    (serve(Router::new().route("/", post(handler)).with_state(arrivals.clone())).await, arrivals)
}

/// Starts receivers that hang, respond very slowly, return 10 MB and rate limit, and returns their
/// URLs.
pub(crate) async fn start_faulty_receivers() -> [String; 4] {
    let error_response = |status: u16| Response::builder().status(status);
    let slow_handler = async move || {
        let body = stream::unfold((), async |()| {
            tokio::time::sleep(Duration::from_millis(500)).await;
            Some((Ok::<_, std::io::Error>(Bytes::from_static(b"x")), ()))
        });
        error_response(500).body(Body::from_stream(body)).unwrap()
    };
    let large_body_handler =
        async move || error_response(500).body(Body::from(vec![b'x'; 10_000_000])).unwrap();
    let rate_limit_handler =
        async move || error_response(429).header("retry-after", "2").body(Body::empty()).unwrap();
    [
        serve(Router::new().route("/", post(std::future::pending::<()>))).await,
        serve(Router::new().route("/", post(slow_handler))).await,
        serve(Router::new().route("/", post(large_body_handler))).await,
        serve(Router::new().route("/", post(rate_limit_handler))).await,
    ]
}
